#include "scenarios/src/worlds/live/network/server_address.h"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/un.h>

#include <cctype>
#include <cstring>
#include <stdexcept>

#include <holdfast/detail/assert.h>

#include "lockcore/src/io/node_list.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {
namespace {

std::string percent_encode(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool unreserved = std::isalnum(byte) != 0 || c == '-' || c == '_' || c == '.';
    encoded += unreserved ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return encoded;
}

}  // namespace

std::variant<std::vector<Endpoint>, std::string> parse_server_addresses(std::string_view text) {
  std::vector<Endpoint> servers;
  for (std::string_view rest = text;;) {
    const auto comma = rest.find(',');
    // Errors name the address by its position, because its text may contain a password.
    const std::string label = fmt::format("address {}", servers.size() + 1);
    try {
      servers.push_back(detail::read_node(rest.substr(0, comma)));
    } catch (const std::invalid_argument& error) {
      return label + ": " + error.what();
    }

    if (servers.back().host.empty()) return label + ": expected host:port, redis:// or rediss://";
    if (servers.back().tls && !tls_is_built_in()) {
      return label +
             ": rediss:// needs a build with hiredis 1.x and OpenSSL; see lockcore/README.md";
    }

    if (comma == std::string_view::npos) return servers;
    rest.remove_prefix(comma + 1);
  }
}

std::string to_url(const Endpoint& server) {
  std::string credentials =
      percent_encode(server.user) + ":" + percent_encode(server.password) + "@";
  if (credentials == ":@") credentials.clear();
  if (credentials.empty() && !server.tls && server.database == 0) return server.name;
  return fmt::format("{}://{}{}/{}", server.tls ? "rediss" : "redis", credentials, server.name,
                     server.database);
}

SocketAddress SocketAddress::loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  SocketAddress result;
  std::memcpy(&result.storage, &address, sizeof address);
  result.length = sizeof address;
  return result;
}

SocketAddress SocketAddress::unix_socket(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  HOLDFAST_CHECK(path.size() < sizeof address.sun_path);
  path.copy(address.sun_path, path.size());
  SocketAddress result;
  std::memcpy(&result.storage, &address, sizeof address);
  result.length = sizeof address;
  return result;
}

std::optional<std::uint16_t> local_port(int fd) {
  sockaddr_in address{};  // An IPv6 address is truncated, but has its port at the same offset.
  socklen_t length = sizeof address;
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length) != 0) return std::nullopt;
  return ntohs(address.sin_port);
}

SocketAddress resolve(const Endpoint& address) {
  addrinfo wanted{};
  wanted.ai_family = AF_UNSPEC;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error =
      getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &wanted, &found);
  if (error != 0) {
    throw os::EnvironmentFailure("cannot resolve " + address.name + ": " + gai_strerror(error));
  }

  SocketAddress result;
  std::memcpy(&result.storage, found->ai_addr, found->ai_addrlen);
  result.length = found->ai_addrlen;
  freeaddrinfo(found);
  return result;
}

bool same_address(const Endpoint& a, const Endpoint& b) {
  if (a.port != b.port) return false;
  if (a.host == b.host) return true;

  try {
    return resolve(a).bytes() == resolve(b).bytes();
  } catch (const os::EnvironmentFailure&) {
    return false;
  }
}

}  // namespace holdfast::live
