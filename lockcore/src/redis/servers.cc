#include "lockcore/src/redis/servers.h"

#include <algorithm>
#include <utility>

#include "lockcore/src/redis/info_text.h"

namespace holdfast {

namespace {

std::string in_seconds(Duration duration) {
  return std::to_string(std::chrono::floor<std::chrono::seconds>(duration).count()) + " s";
}

}  // namespace

bool same_server(const Endpoint& one, const Endpoint& other) {
  const bool same_address =
      one.host == other.host && one.port == other.port && one.unix_path == other.unix_path;
  const bool by_name = one.host.empty() && one.unix_path.empty();
  if (!same_address || (by_name && one.name != other.name)) return false;
  if (one.sentinels.empty() && other.sentinels.empty()) return true;
  const auto shared = std::ranges::find_first_of(one.sentinels, other.sentinels, same_server);
  return shared != one.sentinels.end();
}

std::string find_duplicate_endpoint(const std::vector<Endpoint>& nodes) {
  for (auto node = nodes.begin(); node != nodes.end(); ++node) {
    const auto first = std::find_if(
        nodes.begin(), node, [&](const Endpoint& other) { return same_server(other, *node); });
    if (first == node) continue;
    return "nodes '" + first->name + "' and '" + node->name +
           "' are the same server, which must not vote twice; remove one of them";
  }
  return {};
}

Endpoint discovered_endpoint(Endpoint origin, const std::string& host, std::uint16_t port) {
  // Whoever has the certificate of that name could have sent the client anywhere, so it is trusted.
  if (origin.tls_alias.empty()) {
    origin.tls_alias = origin.sentinels.empty() ? origin.host : origin.sentinels.front().host;
  }
  origin.name = origin.host = host;
  origin.port = port;
  origin.unix_path.clear();
  origin.sentinels.clear();
  origin.cluster_seeds.clear();
  return origin;
}

std::string eviction_warning(std::string_view server_name, std::string_view memory) {
  // Lock keys have a TTL, so the volatile-* policies evict them too. Some managed services hide
  // maxmemory, but they still enforce a limit.
  const auto policy = info_field(memory, "maxmemory_policy");
  if (!policy || *policy == "noeviction" || info_field(memory, "maxmemory") == "0") return {};
  return std::string(server_name) + " has maxmemory-policy " + std::string(*policy) +
         ", so it can evict a held lock and grant it to a second client; use noeviction";
}

std::optional<ServerInfo> parse_server_info(std::string_view server, std::string_view replication) {
  const auto run_id = info_field(server, "run_id");
  const auto uptime = info_seconds(server, "uptime_in_seconds");
  const auto role = info_field(replication, "role");
  if (!run_id || run_id->empty() || !uptime || !role) return std::nullopt;
  // Valkey renamed redis_mode to server_mode.
  const bool cluster = server.find("_mode:cluster") != server.npos;
  return ServerInfo{std::string(*run_id), *role == "master", *uptime, cluster};
}

bool is_master_reply(const CallResult& role) {
  return role.answered() && !role.reply.elements.empty() && role.reply.elements[0].text == "master";
}

bool Servers::update(std::size_t node, ServerInfo info, Instant now) {
  Server& server = servers_[node];
  const bool changed = server.run_id != info.run_id;
  server.run_id = std::move(info.run_id);
  if (changed) {
    ++server.incarnation;
    server.seen = ++changes_;
    find_duplicates();
    // Use only the first uptime reported. A wall clock jump could distort later ones.
    server.up_since = now - (info.uptime - kUptimeError);
  }
  server.info_error.clear();
  server.master = info.master;
  server.cluster = info.cluster;
  return changed;
}

void Servers::find_duplicates() {
  for (std::size_t node = 0; node < servers_.size(); ++node) {
    std::size_t first = node;
    for (std::size_t other = 0; other < servers_.size(); ++other) {
      const bool same = servers_[other].run_id == servers_[node].run_id;
      if (same && servers_[other].seen < servers_[first].seen) first = other;
    }
    servers_[node].first_seen_at = first;
  }
}

void Servers::mark_unidentified(std::size_t node, std::string text) {
  servers_[node].master = true;  // Assumed, because the role cannot be read.
  servers_[node].info_error = text.empty() ? std::string("no reason given") : std::move(text);
}

IneligibleReason Servers::ineligible_reason(std::size_t node, std::optional<Duration> longest_lease,
                                            Instant now) const {
  const Server& server = servers_[node];
  if (server.cluster) {  // Its role does not matter, because a replica redirects writes.
    return servers_.size() > 1 || longest_lease ? IneligibleReason::cluster_node
                                                : IneligibleReason::none;
  }
  if (server.incarnation > 0 && server.first_seen_at != node) return IneligibleReason::same_server;
  if (!server.master) return IneligibleReason::not_a_master;
  if (!longest_lease) return IneligibleReason::none;
  if (!server.info_error.empty()) return IneligibleReason::unidentified;
  if (server.incarnation > 0 && now - server.up_since < *longest_lease) {
    return IneligibleReason::recently_started;
  }
  return IneligibleReason::none;
}

std::string Servers::describe(std::size_t node, IneligibleReason reason, Duration longest_lease,
                              Instant now, std::string_view first_name) const {
  switch (reason) {
    case IneligibleReason::same_server:
      return std::string("is the same server as ").append(first_name);
    case IneligibleReason::cluster_node:
      return std::string(servers_.size() > 1 ? kClusterInQuorum : kClusterNotDurable);
    case IneligibleReason::may_be_proxy:
      return std::string(kMayBeProxy);
    case IneligibleReason::not_a_master:
      return "is not a master";
    case IneligibleReason::recently_started:
      return "has been up for " +
             in_seconds(std::max(now - servers_[node].up_since, Duration::zero())) +
             ", and is excluded from the quorum for its first " + in_seconds(longest_lease) +
             " because a restart may have erased valid leases. Wait, or set durable_nodes if the "
             "server keeps every write across restarts";
    case IneligibleReason::unidentified:
      return "excluded from the quorum: cannot read its uptime. Allow INFO, or set durable_nodes "
             "if the server keeps every write across restarts. INFO failed with: " +
             servers_[node].info_error;
    default:
      return {};
  }
}

}  // namespace holdfast
