// Parsing and resolution of server addresses.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <holdfast/env.h>

namespace holdfast::live {

// Parses a comma-separated list of "host:port" addresses and redis:// or rediss:// URLs. Each
// endpoint is named by its host and port. Returns an error message, without secrets, on failure.
std::variant<std::vector<Endpoint>, std::string> parse_server_addresses(std::string_view text);

// Formats `server` for parse_server_addresses(), including its password.
std::string to_url(const Endpoint& server);

// An address for connect(2).
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  // Returns the address in a form that can be compared.
  std::string bytes() const { return {reinterpret_cast<const char*>(&storage), length}; }
  static SocketAddress loopback(std::uint16_t port);
  static SocketAddress unix_socket(const std::string& path);  // `path` must fit in sockaddr_un.
};

// Returns the port to which the socket `fd` is bound, or nothing if getsockname() fails.
std::optional<std::uint16_t> local_port(int fd);

// Resolves `address` with getaddrinfo(). Throws EnvironmentFailure if that fails.
SocketAddress resolve(const Endpoint& address);

// Returns true if `a` and `b` are equal or resolve to the same IP address and port.
bool same_address(const Endpoint& a, const Endpoint& b);

}  // namespace holdfast::live
