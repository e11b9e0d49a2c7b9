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
constexpr std::string_view kBySentinels = "sentinel://";
constexpr std::string_view kPlain = "redis://";
constexpr std::string_view kTls = "rediss://";
constexpr std::string_view kTlsBySentinels = "rediss+sentinel://";

// What is reached by TLS, whatever its name says.
struct ByTls {
  bool nodes = false;
  bool sentinels = false;
};

[[noreturn]] void refuse(const std::string& text) { throw LockError(LockErrc::invalid, text); }

std::uint16_t read_port(const std::string& digits, const std::string& node) {
  std::uint16_t port = 0;
  const char* const end = digits.c_str() + digits.size();
  const auto read = std::from_chars(digits.c_str(), end, port);
  if (read.ec != std::errc() || read.ptr != end || port == 0) {
    refuse("node '" + node + "': the port must be 1 to 65535");
  }
  return port;
}

// "unix:PATH", "HOST:PORT" or a host alone. `node` is what stands in the options.
Endpoint read_address(const std::string& name, std::uint16_t usual_port, bool tls,
                      const std::string& node) {
  constexpr std::string_view kUnix = "unix:";
  Endpoint endpoint{name};
  std::string_view rest = name;
  if (rest.starts_with(kTls) || rest.starts_with(kPlain)) {
    const bool by_name = rest.starts_with(kTls);
    rest.remove_prefix(by_name ? kTls.size() : kPlain.size());
    tls = tls || by_name;
    if (rest.find_first_of("@/?") != rest.npos) {
      refuse("node '" + node + "': only the host and port; ClientOptions has the user");
    }
  }
  if (rest.starts_with(kUnix)) {
    endpoint.unix_path = rest.substr(kUnix.size());
    if (endpoint.unix_path.empty()) refuse("node '" + node + "': the path is missing");
    // hiredis would connect to what the first of them name.
    if (endpoint.unix_path.size() >= sizeof(sockaddr_un::sun_path)) {
      refuse("node '" + node + "': a socket's path has at most 107 bytes");
    }
    return endpoint;  // Redis has no TLS there
  }
  endpoint.tls = tls;
  const bool bracketed = rest.starts_with('[');
  const std::size_t host_end = bracketed ? rest.find(']') : rest.find(':');
  if (bracketed && host_end == rest.npos) refuse("node '" + node + "': ']' is missing");
  endpoint.host = rest.substr(bracketed ? 1 : 0, bracketed ? host_end - 1 : host_end);
  rest = host_end == rest.npos ? "" : rest.substr(host_end + (bracketed ? 1 : 0));
  if (endpoint.host.empty()) refuse("node '" + node + "': the host is missing");
  if (rest.find(':', 1) != rest.npos) {
    refuse("node '" + node + "': an IPv6 address stands in brackets: [::1]:6379");
  }
  if (!rest.empty() && rest[0] != ':') refuse("node '" + node + "': expected host:port");
  endpoint.port = rest.empty() ? usual_port : read_port(std::string(rest.substr(1)), node);
  return endpoint;
}

// "HOST:PORT,HOST:PORT/NAME", which `node` ends with
Endpoint read_master(std::string_view rest, ByTls by_tls, const std::string& node) {
  const std::size_t slash = rest.rfind('/');
  if (slash == rest.npos || slash + 1 == rest.size()) {
    refuse("node '" + node +
           "': the master's name is missing: sentinel://host:port,host:port/name");
  }
  Endpoint master{std::string(rest.substr(slash + 1))};
  master.tls = by_tls.nodes;
  std::string_view addresses = rest.substr(0, slash);
  for (bool more = true; more;) {
    const std::size_t comma = std::min(addresses.find(','), addresses.size());
    const std::string name(addresses.substr(0, comma));
    Endpoint sentinel = read_address(name, kSentinelPort, by_tls.sentinels, node);
    sentinel.is_sentinel = true;
    for (const Endpoint& other : master.sentinels) {
      if (same_server(sentinel, other)) {
        refuse("node '" + node + "': the sentinel '" + name + "' stands there twice");
      }
    }
    master.sentinels.push_back(std::move(sentinel));
    more = comma < addresses.size();
    addresses.remove_prefix(more ? comma + 1 : comma);
  }
  return master;
}

Endpoint read_node(const std::string& node, ByTls by_tls) {
  const std::string_view text = node;
  if (text.starts_with(kBySentinels)) {
    return read_master(text.substr(kBySentinels.size()), by_tls, node);
  }
  if (text.starts_with(kTlsBySentinels)) {
    return read_master(text.substr(kTlsBySentinels.size()), {true, true}, node);
  }
  return read_address(node, kRedisPort, by_tls.nodes, node);
}

}  // namespace

NodeList read_nodes(const std::vector<std::string>& nodes, const std::optional<TlsOptions>& tls) {
  const ByTls by_tls{tls.has_value(), tls.has_value() && tls->sentinels};
  NodeList list;
  if (nodes.empty()) refuse("a client needs at least one node");
  if (nodes.size() > kMaxNodes) refuse("a client has at most 16 nodes");
  for (const std::string& node : nodes) {
    Endpoint endpoint = read_node(node, by_tls);
    list.need_tls = list.need_tls || endpoint.tls;
    for (const Endpoint& sentinel : endpoint.sentinels) {
      list.need_tls = list.need_tls || sentinel.tls;
    }
    list.endpoints.push_back(std::move(endpoint));
  }
  if (const std::string twice = named_twice(list.endpoints); !twice.empty()) refuse(twice);
  const std::size_t count = list.endpoints.size();
  if (count % 2 == 0) {
    const std::string fewer = std::to_string(count - 1);
    list.warnings.push_back(std::to_string(count) + " nodes survive no more failures than " +
                            fewer + ", and need one more answer for each lock: use an odd number");
  }
  const bool replaced = std::any_of(list.endpoints.begin(), list.endpoints.end(),
                                    [](const Endpoint& node) { return !node.sentinels.empty(); });
  if (count > 1 && replaced) {
    list.warnings.push_back(
        "a replica that Sentinels make a master may lack a lock that a quorum has given, and votes "
        "at once: use servers that stand alone");
  }
  return list;
}

}  // namespace holdfast::detail
