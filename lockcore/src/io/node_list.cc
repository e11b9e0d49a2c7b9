#include "lockcore/src/io/node_list.h"

#include <sys/un.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string_view>
#include <utility>

#include <holdfast/lock_error.h>

#include "lockcore/src/lock/validity.h"
#include "lockcore/src/redis/servers.h"

namespace holdfast::detail {
namespace {

constexpr std::uint16_t kRedisPort = 6379;
constexpr std::uint16_t kSentinelPort = 26379;
constexpr std::string_view kSentinelScheme = "sentinel://";
constexpr std::string_view kPlain = "redis://";
constexpr std::string_view kTls = "rediss://";
constexpr std::string_view kTlsSentinelScheme = "rediss+sentinel://";

// Which connections use TLS regardless of their URL scheme.
struct ForceTls {
  bool nodes = false;
  bool sentinels = false;
};

[[noreturn]] void throw_invalid(const std::string& text) {
  throw LockError(LockErrc::invalid, text);
}

std::uint16_t read_port(const std::string& digits, const std::string& node) {
  std::uint16_t port = 0;
  const char* const end = digits.c_str() + digits.size();
  const auto read = std::from_chars(digits.c_str(), end, port);
  if (read.ec != std::errc() || read.ptr != end || port == 0) {
    throw_invalid("node '" + node + "': the port must be 1 to 65535");
  }
  return port;
}

// Parses "unix:PATH", "HOST:PORT" or "HOST". `node` is the full entry, for error messages.
Endpoint read_address(const std::string& name, std::uint16_t default_port, bool tls,
                      const std::string& node) {
  constexpr std::string_view kUnix = "unix:";
  Endpoint endpoint{name};
  std::string_view rest = name;
  if (rest.starts_with(kTls) || rest.starts_with(kPlain)) {
    const bool by_name = rest.starts_with(kTls);
    rest.remove_prefix(by_name ? kTls.size() : kPlain.size());
    tls = tls || by_name;
    if (rest.find_first_of("@/?") != rest.npos) {
      throw_invalid(
          "node '" + node +
          "': the URL may contain only the host and port; set credentials in ClientOptions");
    }
  }
  if (rest.starts_with(kUnix)) {
    endpoint.unix_path = rest.substr(kUnix.size());
    if (endpoint.unix_path.empty()) throw_invalid("node '" + node + "': the path is missing");
    // hiredis would silently truncate the path.
    if (endpoint.unix_path.size() >= sizeof(sockaddr_un::sun_path)) {
      throw_invalid("node '" + node + "': a socket path must be at most 107 bytes");
    }
    return endpoint;  // Redis does not support TLS on Unix sockets.
  }
  endpoint.tls = tls;
  const bool bracketed = rest.starts_with('[');
  const std::size_t host_end = bracketed ? rest.find(']') : rest.find(':');
  if (bracketed && host_end == rest.npos) throw_invalid("node '" + node + "': ']' is missing");
  endpoint.host = rest.substr(bracketed ? 1 : 0, bracketed ? host_end - 1 : host_end);
  rest = host_end == rest.npos ? "" : rest.substr(host_end + (bracketed ? 1 : 0));
  if (endpoint.host.empty()) throw_invalid("node '" + node + "': the host is missing");
  if (rest.find(':', 1) != rest.npos) {
    throw_invalid("node '" + node + "': put an IPv6 address in brackets: [::1]:6379");
  }
  if (!rest.empty() && rest[0] != ':') throw_invalid("node '" + node + "': expected host:port");
  endpoint.port = rest.empty() ? default_port : read_port(std::string(rest.substr(1)), node);
  return endpoint;
}

// Parses the "HOST:PORT,HOST:PORT/NAME" part of a Sentinel URL.
Endpoint read_master(std::string_view rest, ForceTls force_tls, const std::string& node) {
  const std::size_t slash = rest.rfind('/');
  if (slash == rest.npos || slash + 1 == rest.size()) {
    throw_invalid("node '" + node +
                  "': the master's name is missing: sentinel://host:port,host:port/name");
  }
  Endpoint master{std::string(rest.substr(slash + 1))};
  master.tls = force_tls.nodes;
  std::string_view addresses = rest.substr(0, slash);
  for (bool more = true; more;) {
    const std::size_t comma = std::min(addresses.find(','), addresses.size());
    const std::string name(addresses.substr(0, comma));
    Endpoint sentinel = read_address(name, kSentinelPort, force_tls.sentinels, node);
    sentinel.is_sentinel = true;
    for (const Endpoint& other : master.sentinels) {
      if (same_server(sentinel, other)) {
        throw_invalid("node '" + node + "': the sentinel '" + name + "' is listed twice");
      }
    }
    master.sentinels.push_back(std::move(sentinel));
    more = comma < addresses.size();
    addresses.remove_prefix(more ? comma + 1 : comma);
  }
  return master;
}

Endpoint read_node(const std::string& node, ForceTls force_tls) {
  const std::string_view text = node;
  if (text.starts_with(kSentinelScheme)) {
    return read_master(text.substr(kSentinelScheme.size()), force_tls, node);
  }
  if (text.starts_with(kTlsSentinelScheme)) {
    return read_master(text.substr(kTlsSentinelScheme.size()), {true, true}, node);
  }
  return read_address(node, kRedisPort, force_tls.nodes, node);
}

}  // namespace

NodeList read_nodes(const std::vector<std::string>& nodes, const std::optional<TlsOptions>& tls) {
  const ForceTls force_tls{tls.has_value(), tls.has_value() && tls->sentinels};
  NodeList list;
  if (nodes.empty()) throw_invalid("a client needs at least one node");
  if (nodes.size() > kMaxNodes) throw_invalid("a client supports at most 16 nodes");
  for (const std::string& node : nodes) {
    Endpoint endpoint = read_node(node, force_tls);
    list.need_tls = list.need_tls || endpoint.tls;
    for (const Endpoint& sentinel : endpoint.sentinels) {
      list.need_tls = list.need_tls || sentinel.tls;
    }
    list.endpoints.push_back(std::move(endpoint));
  }
  if (const std::string twice = find_duplicate_endpoint(list.endpoints); !twice.empty())
    throw_invalid(twice);
  const std::size_t count = list.endpoints.size();
  if (count % 2 == 0) {
    const std::string fewer = std::to_string(count - 1);
    list.warnings.push_back(std::to_string(count) + " nodes tolerate no more failures than " +
                            fewer + " but need a larger quorum; use an odd number");
  }
  const bool replaced = std::any_of(list.endpoints.begin(), list.endpoints.end(),
                                    [](const Endpoint& node) { return !node.sentinels.empty(); });
  if (count > 1 && replaced) {
    list.warnings.push_back(
        "Redlock is unsafe with Sentinel: a promoted replica may be missing a granted lock and "
        "still votes; use standalone servers");
  }
  return list;
}

}  // namespace holdfast::detail
