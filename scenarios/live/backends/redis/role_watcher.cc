#include "scenarios/live/backends/redis/role_watcher.h"

#include <algorithm>
#include <utility>

namespace holdfast::live {

using history::DropCause;
using history::Event;
using history::Kind;
using namespace std::chrono_literals;

namespace {

constexpr Duration kBetweenLooks = 5ms;

}  // namespace

RoleWatcher::RoleWatcher(const scenario::Scenario& scenario, TestCluster& cluster,
                         LiveHistory& history, const history::History& names)
    : cluster_(cluster), history_(history), names_(names) {
  for (const auto& master : scenario.servers) {
    const auto& sentinels = master.monitor.sentinels;
    if (sentinels.empty()) continue;
    behind_.emplace_back(master.name, master.name);
    servers_.push_back({master.name, master.name, {}});
    for (const auto& replica : scenario.servers) {
      if (replica.replica_of != master.name) continue;
      servers_.push_back({replica.name, master.name, master.name});
    }
    for (const auto& sentinel : sentinels) {
      opinions_.push_back({sentinel, master.name, master.name});
    }
  }
}

RoleWatcher::Watched* RoleWatcher::find(const std::string& server) {
  const auto found = std::find_if(servers_.begin(), servers_.end(),
                                  [&](const Watched& one) { return one.name == server; });
  return found == servers_.end() ? nullptr : &*found;
}

std::string& RoleWatcher::behind(const std::string& address) {
  return std::find_if(behind_.begin(), behind_.end(),
                      [&](const auto& one) { return one.first == address; })
      ->second;
}

void RoleWatcher::look() {
  const Instant now = host_now();
  if (now - looked_ < kBetweenLooks) return;
  looked_ = now;
  for (Watched& server : servers_) {
    if (cluster_.server(server.name).is_responsive()) look_at(server);
  }
  if (cluster_.sentinels() == nullptr) return;
  for (Opinion& opinion : opinions_) {
    if (cluster_.server(opinion.sentinel).is_responsive()) call(opinion);
  }
}

void RoleWatcher::look_at(Watched& server) {
  if (const auto ended = cluster_.monitor_ended_at(server.name)) {
    cluster_.stop_monitor(server.name);
    cluster_.start_monitor(server.name);
    const std::string master_of = cluster_.master_of(server.name);
    if (master_of.empty() && server.master_of.empty()) cluster_.mark_commands_missed();
    role_is(server, master_of, *ended);
  }
  if (!server.out_of_step) return;
  // What a replica has from a snapshot no monitor shows.
  auto& process = cluster_.server(server.name);
  if (process.info("replication", "master_link_status") != "up") return;
  cluster_.snapshot_keys(server.name, DropCause::resync);
  server.out_of_step = false;
}

void RoleWatcher::role_is(Watched& server, const std::string& master_of, Instant since) {
  const bool changed = server.master_of != master_of;
  server.master_of = master_of;
  server.out_of_step = !master_of.empty();
  if (!master_of.empty()) {
    cluster_.close_to_clients(server.name);
    if (changed) node_event(Kind::node_demoted, since, server.name, master_of);
    return;
  }
  // The last commands of its old master may have been lost with the monitor.
  cluster_.snapshot_keys(server.name, DropCause::resync);
  if (changed) node_event(Kind::node_promoted, since, server.name, {});
  if (!changed || behind(server.address) == server.name) cluster_.open_to_clients(server.name);
}

void RoleWatcher::restarted(const std::string& server) {
  Watched* const watched = find(server);
  if (watched == nullptr) return cluster_.open_to_clients(server);
  role_is(*watched, cluster_.master_of(server), host_now());
}

// The first sentinel that says so counts: from then on clients are told.
void RoleWatcher::call(Opinion& opinion) {
  const std::string named = cluster_.sentinels()->named(opinion.sentinel, opinion.address);
  if (named == opinion.named) return;
  const Watched* const server = find(named);
  if (server == nullptr || !server->master_of.empty()) return;  // not seen as a master yet
  opinion.named = named;
  if (behind(opinion.address) == named) return;
  behind(opinion.address) = named;
  node_event(Kind::master_changed, host_now(), named, opinion.address);
  cluster_.open_to_clients(named);
}

void RoleWatcher::node_event(Kind kind, Instant at, const std::string& server,
                             const std::string& other) {
  Event event;
  event.kind = kind;
  event.node = static_cast<history::NodeId>(names_.nodes.find(server));
  if (!other.empty()) event.a = static_cast<std::int64_t>(names_.nodes.find(other));
  history_.add(at, event);
}

}  // namespace holdfast::live
