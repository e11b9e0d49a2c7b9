// A real redis-server with a TLS port for the client under test and a plaintext port for checks.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/client.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/lockcore/io/tls/certificates.h"

namespace holdfast::test {

inline constexpr const char* kJob = "jobs/42";

// Returns the TLS arguments for a server or Sentinel. `auth` is the value of tls-auth-clients.
inline std::vector<std::string> tls_arguments(std::uint16_t port, const Authority& authority,
                                              const Certificate& own, const std::string& auth) {
  return {"--tls-port",         std::to_string(port),
          "--tls-ca-cert-file", authority.file(),
          "--tls-cert-file",    own.file,
          "--tls-key-file",     own.key,
          "--tls-replication",  "yes",
          "--tls-auth-clients", auth};
}

class TlsServer {
 public:
  TlsServer(const Authority& authority, const Certificate& own, const std::string& auth = "no")
      : port_(free_port()), server_(tls_arguments(port_, authority, own, auth)) {}

  std::uint16_t port() const { return port_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  Endpoint endpoint() const {
    Endpoint by_tls{"n1", "127.0.0.1", port_};
    by_tls.tls = true;
    return by_tls;
  }
  // Runs `command` over the plaintext port.
  Reply inspect(Command command) { return query(server_, std::move(command)); }
  LiveServer& process() { return server_; }

 private:
  std::uint16_t port_;
  LiveServer server_;
};

inline TlsOptions trusting(const Authority& authority) {
  TlsOptions options;
  options.ca_file = authority.file();
  return options;
}

}  // namespace holdfast::test
