// Tracks which server is behind each endpoint and whether it is eligible to vote in a quorum.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/time.h>

namespace holdfast {

// Returns true if both have the same address, or the same master name and a Sentinel in common.
bool same_server(const Endpoint& one, const Endpoint& other);
// Returns an error message if two of `nodes` are the same server, and "" otherwise.
std::string find_duplicate_endpoint(const std::vector<Endpoint>& nodes);

// Returns the endpoint of a server that was discovered through `origin`, with the same settings.
Endpoint discovered_endpoint(Endpoint origin, const std::string& host, std::uint16_t port);

// Returns a warning if the INFO memory reply shows that the server may evict keys, or else "".
std::string eviction_warning(std::string_view server_name, std::string_view memory);

struct ServerInfo {
  std::string run_id;  // Changes with every restart.
  bool master = false;
  Duration uptime{};  // See kUptimeError.
  bool cluster = false;
};

// Parses the replies to INFO server and INFO replication. Returns nullopt if a field is unusable.
std::optional<ServerInfo> parse_server_info(std::string_view server, std::string_view replication);

// Returns true if `role` is a ROLE reply from a master.
bool is_master_reply(const CallResult& role);

// Why a server is excluded from the quorum.
enum class IneligibleReason : std::uint8_t {
  none,
  may_be_proxy,      // A script with several keys was meant for a server that is not identified.
  same_server,       // The server already votes through another endpoint.
  not_a_master,      // A replica's data may be stale.
  recently_started,  // The restart may have erased leases that are still valid.
  unidentified,      // INFO is unavailable, so the uptime is unknown.
  cluster_node,      // It shares its keys with other nodes, and its uptime says nothing about them.
};

inline constexpr std::string_view kClusterInQuorum =
    "is a Redis Cluster node and cannot be part of a Redlock quorum, because a key lives on only "
    "one master; list one node, or use cluster://host:port,host:port";
inline constexpr std::string_view kClusterNotDurable =
    "is a Redis Cluster node, where keys move between servers, so durable_nodes = false cannot "
    "protect them; leave it unset";
inline constexpr std::string_view kMayBeProxy =
    "may be a proxy that keeps the keys on different servers";

class Servers {
 public:
  explicit Servers(std::size_t endpoints) : servers_(endpoints) {}

  // Records an INFO reply received at `now`. Returns true if the node's run_id is new.
  bool update(std::size_t node, ServerInfo info, Instant now);
  // Records that the node rejected INFO with the error `text`.
  void mark_unidentified(std::size_t node, std::string text);

  // Returns why `node` cannot vote at `now`, or `none`. The server must have been up for
  // `longest_lease`. Pass nullopt to skip the uptime check.
  IneligibleReason ineligible_reason(std::size_t node, std::optional<Duration> longest_lease,
                                     Instant now) const;
  // Formats `reason` for an error message. `first_name` is the name of first_seen_at(node).
  std::string describe(std::size_t node, IneligibleReason reason, Duration longest_lease,
                       Instant now, std::string_view first_name) const;
  // Returns true if `node` was last identified as a master with this incarnation.
  bool is_master(std::size_t node, std::uint64_t incarnation) const {
    const Server& server = servers_[node];
    return incarnation != 0 && server.incarnation == incarnation && server.master &&
           server.info_error.empty();
  }
  bool is_cluster_node(std::size_t node) const { return servers_[node].cluster; }
  // Returns the endpoint through which the server behind `node` votes: the first to reach it.
  std::size_t first_seen_at(std::size_t node) const { return servers_[node].first_seen_at; }
  // Returns the error with which the node rejected INFO, or "".
  const std::string& info_error(std::size_t node) const { return servers_[node].info_error; }
  // Returns a counter that increases with each new run_id at `node`. It is 0 before the first.
  std::uint64_t incarnation(std::size_t node) const { return servers_[node].incarnation; }

 private:
  void find_duplicates();

  struct Server {
    std::string run_id = {};
    std::string info_error = {};
    Instant up_since{};
    std::uint64_t incarnation = 0;
    std::uint64_t seen = 0;  // The value of changes_ when this run_id appeared.
    std::size_t first_seen_at = 0;
    bool master = true;
    bool cluster = false;
  };
  std::vector<Server> servers_;
  std::uint64_t changes_ = 0;
};

}  // namespace holdfast
