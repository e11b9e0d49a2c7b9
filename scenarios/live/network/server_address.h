// Parsing and resolution of host:port addresses.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace holdfast::live {

struct ServerAddress {
  std::string host;  // A host name, or an IPv4 or IPv6 address.
  std::uint16_t port = 0;

  std::string text() const {
    const bool ipv6 = host.find(':') != std::string::npos;
    return (ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
  }
  friend bool operator==(const ServerAddress&, const ServerAddress&) = default;
};

// Parses "host:port,host:port" (IPv6: "[::1]:6379"). Returns the addresses or an error message.
std::variant<std::vector<ServerAddress>, std::string> parse_server_addresses(std::string_view text);

// An IPv4 or IPv6 address for connect(2).
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  static SocketAddress loopback(std::uint16_t port);
};

// Resolves `address` with getaddrinfo(). Throws EnvironmentFailure if that fails.
SocketAddress resolve(const ServerAddress& address);

// Returns true if `a` and `b` are equal or resolve to the same IP address and port.
bool same_server(const ServerAddress& a, const ServerAddress& b);

}  // namespace holdfast::live
