#include "lockcore/src/redis/servers.h"

#include <algorithm>
#include <charconv>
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
  return std::any_of(one.sentinels.begin(), one.sentinels.end(), [&](const Endpoint& sentinel) {
    return std::any_of(other.sentinels.begin(), other.sentinels.end(),
                       [&](const Endpoint& its) { return same_server(sentinel, its); });
  });
}

std::string find_duplicate_endpoint(const std::vector<Endpoint>& nodes) {
  for (auto node = nodes.begin(); node != nodes.end(); ++node) {
    const auto first = std::find_if(
        nodes.begin(), node, [&](const Endpoint& other) { return same_server(other, *node); });
    if (first == node) continue;
    return "nodes '" + first->name + "' and '" + node->name +
           "' are the same: one server must not have two votes";
  }
  return {};
}

std::optional<ServerInfo> read_info(std::string_view server, std::string_view replication) {
  const auto run_id = info_field(server, "run_id");
  const auto uptime = info_field(server, "uptime_in_seconds");
  const auto role = info_field(replication, "role");
  if (!run_id || run_id->empty() || !uptime || !role) return std::nullopt;
  std::int64_t seconds = 0;
  const std::string number(*uptime);
  const char* const end = number.data() + number.size();
  const auto [stop, error] = std::from_chars(number.data(), end, seconds);
  constexpr std::int64_t kLongest = 100LL * 365 * 24 * 3600;  // fits a Duration
  if (error != std::errc() || stop != end || seconds > kLongest) return std::nullopt;
  return ServerInfo{std::string(*run_id), *role == "master", std::chrono::seconds(seconds)};
}

bool is_master_reply(const CallResult& role) {
  return role.answered() && !role.reply.elements.empty() && role.reply.elements[0].text == "master";
}

bool Servers::learn(std::size_t node, ServerInfo info, Instant now) {
  Server& server = servers_[node];
  const bool changed = server.run_id != info.run_id;
  server.run_id = std::move(info.run_id);
  if (changed) {
    ++server.life;
    server.seen = ++changes_;
    find_first();
    // It said so at `now` at the latest. What it says later may be by a clock that was set.
    server.up_since = now - (info.uptime - std::chrono::seconds(1));
  }
  server.refusal.clear();
  server.master = info.master;
  return changed;
}

void Servers::find_first() {
  for (std::size_t node = 0; node < servers_.size(); ++node) {
    std::size_t first = node;
    for (std::size_t other = 0; other < servers_.size(); ++other) {
      const bool same = servers_[other].run_id == servers_[node].run_id;
      if (same && servers_[other].seen < servers_[first].seen) first = other;
    }
    servers_[node].first_seen_at = first;
  }
}

void Servers::refuse(std::size_t node, std::string text) {
  servers_[node].master = true;  // as far as anybody knows
  servers_[node].refusal = text.empty() ? std::string("no reason given") : std::move(text);
}

Objection Servers::objection(std::size_t node, std::optional<Duration> oldest_lease,
                             Instant now) const {
  const Server& server = servers_[node];
  if (server.life > 0 && server.first_seen_at != node) return Objection::same_server;
  if (!server.master) return Objection::not_a_master;
  if (!oldest_lease) return Objection::none;
  if (!server.refusal.empty()) return Objection::unidentified;
  if (server.life > 0 && now - server.up_since < *oldest_lease) return Objection::young;
  return Objection::none;
}

std::string Servers::describe(std::size_t node, Objection objection, Duration oldest_lease,
                              Instant now, std::string_view first_name) const {
  switch (objection) {
    case Objection::same_server:
      return std::string("is the same server as ").append(first_name);
    case Objection::not_a_master:
      return "is not a master";
    case Objection::young:
      return "is up for " + in_seconds(std::max(now - servers_[node].up_since, Duration::zero())) +
             ", and leases of " + in_seconds(oldest_lease) +
             " from before its start may last (durable_nodes is false)";
    case Objection::unidentified:
      return "does not say since when it is up (durable_nodes is false): " + servers_[node].refusal;
    default:
      return {};
  }
}

}  // namespace holdfast
