#include "scenarios/src/worlds/live/backends/redis/role_watcher.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "scenarios/src/worlds/live/backends/redis/cluster_nodes.h"

namespace holdfast::live {

using history::DropCause;
using history::Event;
using history::Kind;
using namespace std::chrono_literals;

namespace {

constexpr Duration kRolePollInterval = 5ms;
constexpr Duration kOutagePollInterval = 10ms;

// Returns true if the server is a master that rejects writes because of min-replicas-to-write.
bool lacks_replicas(RedisProcess& server, int min_replicas) {
  if (min_replicas == 0) return false;
  const std::string info = server.call({"INFO", "replication"}).text;
  const std::string good = info_field(info, "min_slaves_good_slaves");
  return info_field(info, "role") == "master" && std::atoi(good.c_str()) < min_replicas;
}

// A manual failover pauses the master's writes for up to five seconds. In Redis 7, the only
// sign of this is a blocked client whose command is not WAIT.
bool has_paused_writes(RedisProcess& server) {
  std::istringstream clients(server.call({"CLIENT", "LIST"}).text);
  for (std::string line; std::getline(clients, line);) {
    if (line.find(" flags=b") != line.npos && line.find(" cmd=wait") == line.npos) return true;
  }
  return false;
}

}  // namespace

RoleWatcher::RoleWatcher(const model::Scenario& scenario, TestCluster& cluster,
                         LiveHistory& history, const history::History& names)
    : scenario_(scenario), cluster_(cluster), history_(history), names_(names) {
  for (const auto& server : scenario.servers) {
    if (scenario.is_redis() && !server.replica_of.empty()) {
      syncs_[server.name] = read_sync_state(server.name).value_or(SyncState());
      syncs_.try_emplace(server.replica_of);
    }
  }

  // Watch each master that can fail over, together with its replicas and Sentinels.
  for (const auto& master : scenario.servers) {
    const auto& sentinels = master.monitor.sentinels;
    const bool can_fail_over = scenario_.cluster ? master.replica_of.empty() : !sentinels.empty();
    if (!can_fail_over) continue;

    masters_.emplace(master.name, master.name);
    servers_.push_back({master.name, master.name, {}});
    for (const auto& replica : scenario.servers) {
      if (replica.replica_of != master.name) continue;
      servers_.push_back({replica.name, master.name, master.name});
    }
    for (const auto& sentinel : sentinels) {
      views_.push_back({sentinel, master.name, master.name});
    }
  }
}

RoleWatcher::Watched* RoleWatcher::find(const std::string& server) {
  const auto found = std::ranges::find(servers_, server, &Watched::name);
  return found == servers_.end() ? nullptr : &*found;
}

void RoleWatcher::poll() {
  const Instant now = os::host_now();
  if (now - last_poll_ < kRolePollInterval) return;
  last_poll_ = now;

  for (Watched& server : servers_) {
    if (cluster_.server(server.name).is_responsive()) poll_server(server);
  }
  for (auto& [server, state] : syncs_) poll_sync(server, state);
  if (cluster_.sentinels() == nullptr) return;
  for (SentinelView& view : views_) {
    if (cluster_.server(view.sentinel).is_responsive()) poll_sentinel(view);
  }
}

void RoleWatcher::poll_write_outages() {
  if (os::host_now() - last_outage_poll_ < kOutagePollInterval) return;
  last_outage_poll_ = os::host_now();

  for (const model::ServerSpec& spec : scenario_.servers) {
    if (spec.min_replicas_to_write == 0 && !scenario_.cluster) continue;
    RedisProcess& server = cluster_.server(spec.name);
    if (!server.is_responsive()) continue;
    const bool rejects =
        lacks_replicas(server, spec.min_replicas_to_write) ||
        (scenario_.cluster && (!is_cluster_up(server) || has_paused_writes(server)));
    if (std::exchange(rejects_writes_[spec.name], rejects) != rejects) {
      node_event(Kind::node_impaired, os::host_now(), spec.name, {});
    }
  }
}

// Records a change of the server's role.
void RoleWatcher::poll_server(Watched& server) {
  if (scenario_.cluster) {
    update_cluster_role(server);
  } else if (const auto ended = cluster_.monitor_ended_at(server.name)) {
    // A Sentinel closes all connections when it changes a server's role.
    cluster_.stop_monitor(server.name);
    cluster_.start_monitor(server.name);
    const std::string master = cluster_.master_of(server.name);
    // A server that was a master all along may have executed writes while MONITOR was detached.
    if (master.empty() && server.master.empty()) cluster_.mark_commands_missed();
    update_role(server, master, *ended);
  }
}

// Returns nothing if the server does not respond, is a master, or is in the middle of a full sync.
std::optional<RoleWatcher::SyncState> RoleWatcher::read_sync_state(const std::string& server) {
  RedisProcess& process = cluster_.server(server);
  if (!process.is_responsive()) return std::nullopt;
  const std::string info =
      process.commands().try_call({"INFO", "replication"}, 1s).value_or(Reply()).text;
  if (info_field(info, "master_sync_in_progress") != "0") return std::nullopt;
  return SyncState{info_field(info, "master_replid"),
                   info_field(info, "master_link_status") == "up"};
}

// Reads a replica's keys if it may have had a full sync, because MONITOR does not show those keys.
// The signs are a new replication id, and a link that has come up.
void RoleWatcher::poll_sync(const std::string& server, SyncState& known) {
  const std::optional<SyncState> now = read_sync_state(server);
  if (!now) {
    if (cluster_.server(server).is_responsive()) known.is_link_up = false;
    return;
  }

  const bool has_new_id = !known.replid.empty() && now->replid != known.replid;
  if (has_new_id || (now->is_link_up && !known.is_link_up)) {
    cluster_.snapshot_keys(server, DropCause::resync);
  }
  known = *now;
}

// Records that a server under Sentinel has replicated `master` from `since` on, or is a master if
// that is empty. Closes a replica to clients.
void RoleWatcher::update_role(Watched& server, const std::string& master, Instant since) {
  const bool changed = server.master != master;
  server.master = master;

  if (!master.empty()) {
    cluster_.close_to_clients(server.name);
    if (changed) node_event(Kind::node_demoted, since, server.name, master);
    return;
  }

  // The last commands from the old master may have been missed when MONITOR was disconnected.
  cluster_.snapshot_keys(server.name, DropCause::resync);
  if (changed) node_event(Kind::node_promoted, since, server.name, {});

  // A newly promoted server stays closed until a Sentinel announces it (see poll_sentinel()).
  if (!changed || masters_.at(server.address) == server.name) cluster_.open_to_clients(server.name);
}

// Records a promotion or demotion of a Redis Cluster node, if its role or master has changed.
void RoleWatcher::update_cluster_role(Watched& server) {
  const std::string master = cluster_.master_of(server.name);
  // A restarted replica reports the master role until its first cron run.
  if (master.empty() && !server.master.empty() &&
      cluster_.server(server.name).call({"CLUSTER", "NODES"}).text.find("myself,slave") !=
          std::string::npos) {
    return;
  }

  if (std::exchange(server.master, master) == master) return;
  const Instant now = os::host_now();
  if (!master.empty()) return node_event(Kind::node_demoted, now, server.name, master);
  node_event(Kind::node_promoted, now, server.name, {});
  node_event(Kind::master_changed, now, server.name, server.address);
}

void RoleWatcher::restarted(const std::string& server) {
  Watched* const watched = find(server);
  if (syncs_.contains(server) || cluster_.server(server).replica_of()) syncs_[server] = {};
  if (watched == nullptr || scenario_.cluster) return cluster_.open_to_clients(server);
  update_role(*watched, cluster_.master_of(server), os::host_now());
}

// Records a master change as soon as any one Sentinel reports it, since clients may then learn it.
void RoleWatcher::poll_sentinel(SentinelView& view) {
  const std::string reported_master =
      cluster_.sentinels()->reported_master(view.sentinel, view.address);
  if (reported_master == view.reported_master) return;

  const Watched* const server = find(reported_master);
  // Wait until the promotion has been observed on the server itself.
  if (server == nullptr || !server->master.empty()) return;

  view.reported_master = reported_master;
  if (masters_.at(view.address) == reported_master) return;
  masters_.at(view.address) = reported_master;
  node_event(Kind::master_changed, os::host_now(), reported_master, view.address);
  cluster_.open_to_clients(reported_master);
}

void RoleWatcher::node_event(Kind kind, Instant at, const std::string& server,
                             const std::string& other) {
  Event event{.kind = kind, .node = static_cast<history::NodeId>(names_.nodes.find(server))};
  const auto other_id = static_cast<history::NodeId>(names_.nodes.find(other));
  if (kind == Kind::node_demoted) event.set_master(other_id);
  if (kind == Kind::master_changed) event.set_address(other_id);
  if (kind == Kind::node_impaired) event.set_impaired(rejects_writes_[server]);
  history_.add(at, event);
}

}  // namespace holdfast::live
