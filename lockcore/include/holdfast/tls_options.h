// TlsOptions: how a client reaches Redis by TLS, and whom it takes for the server.
//
// The files are those that hiredis' own TLS takes (hiredis_ssl.h of hiredis 1.x); that the
// certificate must be the server's, hiredis leaves to its callers, and OpenSSL does it here. What a
// server and a Sentinel need for it (tls-port, tls-auth-clients, tls-replication):
// https://redis.io/docs/latest/operate/oss_and_stack/management/security/encryption/
#pragma once

#include <cstdint>
#include <string>

namespace holdfast {

// What a server must show before anything is sent to it.
enum class TlsCheck : std::uint8_t {
  name,         // a certificate by an authority of ours, valid today, for the name we asked for
  certificate,  // one for whatever name: any holder of such a certificate may be the server
  nothing,      // any: nobody can listen in, but anybody can be the server
};

// All files are read when the client is made, not again: a certificate that is renewed on the disk
// needs a new client. TLS 1.2 at least.
struct TlsOptions {
  // The authorities: a PEM file, a folder as `openssl rehash` makes it, or both. Neither: those of
  // the system.
  std::string ca_file = {};
  std::string ca_folder = {};
  // Our own certificate, followed by those between it and its authority, and its key, without a
  // password: PEM, both or neither. Redis wants one unless it says "tls-auth-clients no" or
  // "optional".
  std::string certificate_file = {};
  std::string key_file = {};
  // Who the servers are, for all of them: sent as SNI, and looked for among the certificate's
  // subject alternative names (a host name also as its common name). Empty: the host of each node
  // as it stands in the options, or as a Sentinel says it, which mostly is an address. An address
  // is never sent as SNI (RFC 6066, 3).
  std::string server_name = {};
  TlsCheck check = TlsCheck::name;
  // The Sentinels are asked by TLS, too. The masters that they name are reached by TLS either way.
  bool sentinels = true;
};

// Whether this build of the library can: hiredis_ssl and OpenSSL were there.
bool tls_is_built_in() noexcept;

}  // namespace holdfast
