// Options for TLS connections to Redis. TLS requires hiredis 1.x with hiredis_ssl, and OpenSSL.
//
//   holdfast::TlsOptions tls;
//   tls.ca_file = folder / "ca.crt";           // Defaults to the system's CAs.
//   tls.certificate_file = folder / "me.crt";  // Required if tls-auth-clients is yes.
//   tls.key_file = folder / "me.key";
//   holdfast::Client client({.nodes = {address}, .tls = tls});
//
// With Sentinel, configure the Redis servers with `tls-replication yes`.
//
// Unlike plain hiredis, this library verifies the server's host name by default. For the
// server-side settings (tls-port, tls-auth-clients, tls-replication), see
// https://redis.io/docs/latest/operate/oss_and_stack/management/security/encryption/
#pragma once

#include <cstdint>
#include <string>

namespace holdfast {

// How strictly the server's certificate is verified.
enum class TlsCheck : std::uint8_t {
  name,         // It must be unexpired, signed by a trusted CA, and match the server's name.
  certificate,  // Like `name`, but a certificate for any name is accepted.
  nothing,      // No verification. Traffic is encrypted, but the server can be impersonated.
};

// Files are loaded when the client is created, so a rotated certificate needs a new client. The
// minimum protocol version is TLS 1.2.
struct TlsOptions {
  // Trusted CAs: a PEM file, a directory prepared with `openssl rehash`, or both. If both are
  // empty, the system's trust store is used.
  std::string ca_file = {};
  std::string ca_folder = {};
  // The client's certificate chain and unencrypted private key, as PEM files. Set both or neither.
  // Redis requires them unless tls-auth-clients is "no" or "optional".
  std::string certificate_file = {};
  std::string key_file = {};
  // The name to send as SNI and to expect in every server's certificate (subject alternative name
  // or common name). If empty, each node's host is used, as configured or as reported by Sentinel
  // or a Cluster. For a reported IP address, the certificate may instead have the host name that
  // the Cluster announces for that node, or else the name of the first listed node or Sentinel.
  // An IP address is verified but never sent as SNI (RFC 6066, section 3).
  std::string server_name = {};
  TlsCheck check = TlsCheck::name;
  // Whether connections to Sentinels also use TLS. Connections to their masters always do.
  bool sentinels = true;
};

// Returns true if the library was built with TLS support.
bool tls_is_built_in() noexcept;

}  // namespace holdfast
