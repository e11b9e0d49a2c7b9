#include "scenarios/src/worlds/live/backends/redis/test_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <random>

#include "scenarios/src/clients/guarded_resource.h"
#include "scenarios/src/clients/recorder.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/worlds/live/backends/redis/cluster_nodes.h"
#include "scenarios/src/worlds/live/backends/redis/key_tracker.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {

using model::ServerSpec;
using namespace std::chrono_literals;

namespace {

constexpr Duration kSyncTimeout = 10s;

std::string random_password() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
}

ClientRights client_rights(const model::Scenario& scenario) {
  if (scenario.lock.protocol() && !model::is_exec_allowed()) return ClientRights::keys;
  return scenario.sentinels.empty() ? ClientRights::any_data : ClientRights::monitored;
}

std::string preferred_program(const model::Scenario& scenario) {
  const auto is_valkey = [](const ServerSpec& spec) {
    return spec.version >= model::RedisVersion::valkey_8;
  };
  return std::ranges::any_of(scenario.servers, is_valkey) ? "valkey-server" : "";
}

// Returns true if the server publishes all keyspace events. Holdfast never reconfigures a user's
// server.
bool has_notifications(CommandConnection& server) {
  const auto reply = server.try_call({"CONFIG", "GET", "notify-keyspace-events"}, kSyncTimeout);
  if (!reply || reply->elements.size() != 2) return false;
  const std::string& classes = reply->elements[1].text;
  return classes.find('K') != classes.npos && classes.find('A') != classes.npos;
}

// Sets `options` so that the server `spec` starts as a member of the scenario's Redis Cluster.
void join_cluster(const model::Scenario& scenario, const ServerSpec& spec, const Mesh& mesh,
                  RedisOptions& options) {
  const auto index = [&](const std::string& name) {
    return static_cast<std::size_t>(find_server(scenario, name) - scenario.servers.data());
  };
  std::vector<ClusterMember> members;
  for (const ServerSpec& server : scenario.servers) {
    members.push_back({mesh.port(server.name), mesh.bus_port(server.name)});
    if (!server.replica_of.empty()) members.back().master = index(server.replica_of);
  }

  mesh.add_to(spec.name, options.environment);
  configure_for_cluster(members, index(spec.name), scenario.cluster->node_timeout, options);
}

}  // namespace

// One server, with its clock and everything that was observed on it.
struct TestCluster::Server {
  std::string name;
  std::optional<ServerClock> clock;
  std::unique_ptr<RedisProcess> process;  // Null for an existing server.
  CommandConnection* commands = nullptr;  // The runner's own connection.
  ClockReading clock_reading;             // The unskewed clock at the start of the run.
  SocketAddress address;
  std::unique_ptr<Monitor> monitor;
  std::optional<ClockTimeline> times;
  sim::RedisVersion version = {};
  bool notifies = true;  // Keyspace notifications are on.

  // The observations form a sequence of segments, each with MONITOR lines and at most one snapshot.
  struct Segment {
    std::vector<MonitorLine> lines;
    std::optional<KeySnapshot> snapshot;
  };
  std::vector<Segment> segments;
};

TestCluster::TestCluster(const model::Scenario& scenario, history::History& names,
                         const ExistingServers& servers)
    : scenario_(scenario), names_(names) {
  for (const auto& one : servers.all()) {
    auto server = std::make_unique<Server>();
    server->name = one.name;
    server->commands = one.commands.get();
    server->address = one.socket;
    server->clock_reading = one.clock;
    server->notifies = has_notifications(*one.commands);
    identify(*server);
    server->times.emplace(one.clock.wall_minus_host);
    server->monitor = std::make_unique<Monitor>(one.address, servers.key_prefix());
    servers_.push_back(std::move(server));
  }

  for (const auto& client : scenario.clients) open_links(client.name);
}

TestCluster::TestCluster(const model::Scenario& scenario, history::History& names,
                         const std::string& program)
    : scenario_(scenario),
      names_(names),
      binary_(find_server_binary(program.empty() ? preferred_program(scenario) : program)) {
  if (scenario.cluster && binary_->major < 7) {
    throw os::EnvironmentFailure("a live cluster requires Redis 7.0 or later, but " +
                                 binary_->path + " is " + binary_->version);
  }
  admin_password_ = random_password();
  if (scenario.cluster || !scenario.sentinels.empty()) make_mesh();
  if (scenario.is_redis()) prepare_host_names(scenario);

  const auto lock_servers = scenario.is_redis() ? scenario.servers : std::vector<ServerSpec>();
  // Start the masters first, because a replica's link needs its master's port.
  for (const bool replicas : {false, true}) {
    for (const ServerSpec& spec : lock_servers) {
      if (spec.replica_of.empty() != replicas) start_server(spec);
    }
  }
  start_server(scenario.guarded_server);

  if (mesh_ == nullptr && scenario.is_redis()) open_later_replication_links();

  // Wait until the cluster is up and the replicas have synchronized.
  for (const ServerSpec& spec : lock_servers) {
    if (scenario.cluster) wait_for_cluster(server(spec.name));
    const auto replicas = std::ranges::count(scenario.servers, spec.name, &ServerSpec::replica_of);
    if (replicas > 0) server(spec.name).wait_for_replicas(static_cast<int>(replicas), kSyncTimeout);
    server(spec.name).set_sync_delay(spec.repl_diskless_sync_delay);
  }

  for (const auto& client : scenario.clients) open_links(client.name);

  // Under Sentinel, a replica is closed to clients until RoleWatcher has seen its promotion.
  if (scenario.sentinels.empty()) return;
  for (const ServerSpec& spec : scenario.servers) {
    if (!spec.replica_of.empty()) close_to_clients(spec.name);
  }
  sentinels_ =
      std::make_unique<Sentinels>(scenario, *mesh_, *binary_, folder_.path(), admin_password_);
}

TestCluster::~TestCluster() {
  proxy_.reset();  // Close the proxied connections before the servers are killed.
}

// Opens the links that a restart or a demotion will need, because a fault can hit them before that.
void TestCluster::open_later_replication_links() {
  for (const model::FaultSpec& fault : scenario_.faults) {
    const auto* const restart = fault.as<model::Restart>();
    if (restart && !restart->replica_of.empty()) {
      replication_link(fault.target, restart->replica_of);
    }

    const auto* const promotion = fault.as<model::Promote>();
    if (promotion == nullptr) continue;
    if (!promotion->old_master_demoted_after && !promotion->replicas_follow_after) continue;
    for (const std::string& server : reachable_servers(scenario_)) {
      if (server != fault.target) replication_link(server, fault.target);
    }
  }
}

void TestCluster::demote(const std::string& name, const std::string& master) {
  server(name).follow({.port = replication_link(name, master).port()});
}

void TestCluster::make_mesh() {
  mesh_ = std::make_unique<Mesh>(*proxy_, folder_.path());
  for (const ServerSpec& spec : scenario_.servers) {
    mesh_->add_server(spec.name, Framing::bytes, scenario_.cluster.has_value());
  }
  for (const auto& name : scenario_.sentinels) mesh_->add_server(name, Framing::commands);
  mesh_->link_all();
}

void TestCluster::identify(Server& server) {
  const auto info = server.commands->try_call({"INFO", "server"}, kSyncTimeout);
  const ServerVersion version = parse_server_version(info.value_or(Reply()).text);
  server.version = version.family;

  // Reports name the versions of the lock servers, each one once.
  if (!scenario_.is_redis()) return;
  std::string& all = names_.setup.server;
  if (all.find(version.text) == all.npos) all += (all.empty() ? "" : ", ") + version.text;

  const ServerSpec* const spec = find_server(scenario_, server.name);
  if (spec == nullptr || !spec->version || *spec->version == version.family) return;
  throw os::EnvironmentFailure(fmt::format(
      R"(the "version" of {} does not fit the real server, {}; remove it, or put a fitting )"
      "redis-server first in PATH",
      server.name, version.text));
}

// Starts one redis-server as `spec` describes, checks its version and attaches MONITOR. Does not
// wait for a replica to synchronize.
void TestCluster::start_server(const ServerSpec& spec) {
  auto one = std::make_unique<Server>();
  one->name = spec.name;
  one->clock_reading = read_host_clock();
  one->times.emplace(one->clock_reading.wall_minus_host);

  RedisOptions options{.name = spec.name, .folder = folder() / spec.name};
  options.persistence = spec.persistence;
  options.save_points = spec.save_points;
  options.admin_password = admin_password_;
  options.client_rights = client_rights(scenario_);
  if (spec.min_replicas_to_write > 0) {
    options.extra = {"--min-replicas-to-write", std::to_string(spec.min_replicas_to_write),
                     "--min-replicas-max-lag", std::to_string(spec.min_replicas_max_lag.count())};
  }
  for (const auto& [name, value] : spec.directives) {
    options.extra.insert(options.extra.end(), {"--" + name, value});
  }

  if (spec.clock_offset != Duration::zero() || spec.clock_ppm != 0 ||
      has_clock_fault(scenario_, spec.name)) {
    one->clock.emplace(folder_.path() / (spec.name + ".clock"), find_clock_shim());
    one->clock->adjust(spec.clock_offset, spec.clock_ppm);
    one->times->record_change(one->clock->setting());
    options.environment = one->clock->environment();
  }

  // Connect the server to its peers. Replication goes through the proxy, where faults can affect
  // it.
  const bool meshed = mesh_ != nullptr && mesh_->port(spec.name) != 0;
  if (meshed && scenario_.cluster) {
    join_cluster(scenario_, spec, *mesh_, options);
  } else if (meshed) {
    configure_for_sentinel(spec, *mesh_, options);
  } else if (!spec.replica_of.empty()) {
    options.replica_of = MasterAddress{.port = replication_link(spec.name, spec.replica_of).port()};
  }

  options.extra.insert(options.extra.end(), {"--notify-keyspace-events", "KA"});
  one->process = std::make_unique<RedisProcess>(binary_.value(), options);
  one->commands = &one->process->commands();
  if (one->clock) one->clock->verify(*one->process);
  identify(*one);
  one->address = SocketAddress::loopback(one->process->port());
  one->monitor = std::make_unique<Monitor>(*one->process);
  servers_.push_back(std::move(one));
}

// Gives `client` a proxied link to each server that it may use. In a mesh, that is every server and
// Sentinel. The server of the guarded resources is never in the mesh.
void TestCluster::open_links(const std::string& client) {
  std::vector<std::string> reached;  // The servers outside the mesh.
  if (mesh_ != nullptr) {
    for (const auto& [name, link] : mesh_->add_client(client)) {
      links_.push_back({client, name, link});
    }
  } else if (scenario_.is_redis()) {
    reached = reachable_servers(scenario_);
  }

  reached.emplace_back(clients::kGuardedServer);
  for (const auto& name : reached) {
    open_client_link(client, name, find(name).address, Framing::commands);
  }

  for (const Link& one : links_) {
    const ServerSpec* const spec = find_server(scenario_, one.server);
    if (one.client == client && spec != nullptr && !spec->disabled_commands.empty()) {
      one.link->disable_commands(spec->disabled_commands);
    }
  }

  // Accept any credentials, so that a driver need not change its own, as in a simulation. This does
  // not apply to the user's own servers (--redis).
  if (!binary_ || !has_driver(scenario_, client)) return;
  for (ProxyLink* const link : links_of(client)) link->accept_any_credentials();
}

TestCluster::Server& TestCluster::find(const std::string& name) {
  for (auto& one : servers_) {
    if (one->name == name) return *one;
  }
  throw os::EnvironmentFailure("there is no server " + name + " in this run");
}

bool TestCluster::is_sentinel(const std::string& name) {
  return sentinels_ != nullptr && sentinels_->find(name) != nullptr;
}

RedisProcess& TestCluster::server(const std::string& name) {
  if (is_sentinel(name)) return *sentinels_->find(name);
  Server& one = find(name);
  if (one.process == nullptr) {
    throw os::EnvironmentFailure(
        name + " is an existing server (--redis) and cannot be the target of a fault");
  }
  return *one.process;
}

std::vector<ProxyLink*> TestCluster::routes(const std::string& from, const std::string& to) {
  const bool is_meshed = mesh_ != nullptr && mesh_->port(from) != 0;
  return is_meshed ? mesh_->links(from, to) : Backend::routes(from, to);
}

os::FaultEvidence TestCluster::restart(const std::string& name, model::Persistence persistence,
                                       const std::string& master) {
  RedisProcess& process = server(name);
  if (mesh_ == nullptr) {
    if (master.empty()) return process.restart(persistence, process.replica_of());
    return process.restart(persistence,
                           MasterAddress{.port = replication_link(name, master).port()});
  }

  // With Sentinel or Cluster, a server keeps its role in a file.
  if (master.empty()) return process.restart(persistence, std::nullopt);
  os::FaultEvidence evidence =
      process.restart(persistence, MasterAddress{.port = mesh_->port(master)});
  process.call({"CONFIG", "REWRITE"});
  return evidence;
}

void TestCluster::stop_monitor(const std::string& name) {
  Server& one = find(name);
  if (!one.monitor) return;
  one.segments.push_back({one.monitor->stop(), {}});
  one.monitor.reset();
}

std::optional<Instant> TestCluster::monitor_ended_at(const std::string& name) {
  Server& one = find(name);
  return one.monitor ? one.monitor->ended() : std::nullopt;
}

std::string TestCluster::master_of(const std::string& server) {
  const Reply role = find(server).process->call({"ROLE"});
  if (role.elements.size() < 3 || role.elements[0].text != "slave") return {};
  const std::int64_t port = role.elements[2].integer;
  if (mesh_ != nullptr) return mesh_->name_at_port(std::to_string(port));

  for (const auto& other : servers_) {
    if (std::ranges::count(routes(server, other->name), port, &ProxyLink::port) > 0) {
      return other->name;
    }
  }
  return {};
}

void TestCluster::start_monitor(const std::string& name) {
  Server& one = find(name);
  one.monitor = std::make_unique<Monitor>(*one.process);
}

void TestCluster::snapshot_keys(const std::string& name, history::DropCause drop_cause) {
  Server& one = find(name);

  // A cluster node refuses reads while the cluster is down, as it is just after a restart.
  const auto allow_reads_when_down = [&](const char* value) {
    if (scenario_.cluster) {
      one.process->call({"CONFIG", "SET", "cluster-allow-reads-when-down", value});
    }
  };
  allow_reads_when_down("yes");
  KeySnapshot snapshot = take_snapshot(*one.process, drop_cause);
  allow_reads_when_down("no");

  one.monitor->catch_up(*one.commands, kSyncTimeout);
  one.segments.push_back({one.monitor->take(), std::move(snapshot)});
}

void TestCluster::step_clock(const std::string& name, Duration by) {
  if (is_sentinel(name)) {
    sentinels_->clock(name).step(by, server(name));
    return;
  }

  Server& one = find(name);
  one.clock->step(by, *one.process);
  one.times->record_change(one.clock->setting());
}

void TestCluster::set_clock_rate(const std::string& name, std::int64_t ppm) {
  if (is_sentinel(name)) {
    sentinels_->clock(name).set_rate(ppm, server(name));
    return;
  }

  Server& one = find(name);
  one.clock->set_rate(ppm, *one.process);
  one.times->record_change(one.clock->setting());
}

std::optional<std::string> TestCluster::unexpected_exit() {
  if (sentinels_ != nullptr) {
    if (auto how = sentinels_->unexpected_exit()) return how;
  }
  for (auto& one : servers_) {
    if (one->process != nullptr) {
      if (auto how = one->process->unexpected_exit()) return how;
    } else if (one->monitor->ended()) {
      return "the Redis server of " + one->name + " closed the MONITOR connection";
    }
  }
  return std::nullopt;
}

void TestCluster::check_nothing_was_denied() {
  if (admin_password_.empty() || !scenario_.lock.protocol()) return;
  for (auto& one : servers_) {
    if (one->process->running()) one->process->cont();  // A pause fault may still be active.
    const std::string& denied = one->process->denied_access();
    if (denied.empty()) continue;

    const char* const advice =
        model::is_exec_allowed()
            ? "no client may administer the servers of a run, so use \"config\", or --redis"
            : "if you trust the protocol, pass --allow-exec";
    const std::string problem =
        fmt::format("{} denied the protocol the use of \"{}\"; {}", one->name, denied, advice);
    throw model::NotPermitted(model::ParseError{scenario_.lock.protocol()->origin, problem}.text());
  }
}

// Records the accesses to guarded resources. The access script logs each one with RPUSH, so MONITOR
// shows them in execution order.
void TestCluster::record_accesses(const std::vector<MonitorLine>& lines, const ClockTimeline& times,
                                  LiveHistory& history) {
  const auto node = static_cast<history::NodeId>(names_.nodes.find(clients::kGuardedServer));
  for (const MonitorLine& line : lines) {
    if (!line.in_script() || line.arguments.size() != 3 || line.arguments[0] != "rpush") continue;
    auto access = clients::parse_logged_access(line.arguments[2]);
    if (!access) continue;

    access->node = node;
    for (const auto resource : names_.setup.guarded) {
      if (clients::log_key(names_.resources[resource]) == line.arguments[1]) {
        access->resource = resource;
      }
    }
    const auto ran = times.host_times(line.server_time, {Instant(), line.arrived});
    history.add(ran ? ran->latest : line.arrived, *access);
  }
}

void TestCluster::record_server_events(LiveHistory& history, worlds::LockKeys& ids, Instant end) {
  // Wait for the rest of each server's MONITOR output. Its timestamps are usable only if its clock
  // has not jumped during the run, except through a fault.
  bool complete = all_seen_, has_clock_jumped = false;
  for (auto& one : servers_) {
    if (!one->monitor) continue;
    if (one->process != nullptr) {
      one->process->cont();                        // A pause fault may still be active.
      one->process->call({"PING"}, kSyncTimeout);  // Reconnects if a fault closed the connection.
    }
    const bool caught_up = one->monitor->catch_up(*one->commands, kSyncTimeout);
    complete = complete && caught_up && one->monitor->malformed().empty();
    if (complete && !one->clock) {
      const ClockReading now = one->process ? read_host_clock() : read_clock(*one->commands);
      has_clock_jumped |= !now.agrees_with(one->clock_reading);
    }
  }

  // The report names only the first gap. These two come first, because they can cause others.
  history::Evidence& evidence = names_.setup.evidence;
  if (!complete) evidence.add_key_gap("MONITOR missed some commands; run again");
  if (has_clock_jumped) evidence.add_key_gap("a server's clock jumped during the run; run again");
  evidence.resource &= complete && !has_clock_jumped;

  // Turn each server's commands into resource accesses or key changes.
  for (auto& one : servers_) {
    if (one->monitor) one->segments.push_back({one->monitor->take(), {}});
    if (one->name == clients::kGuardedServer) {
      for (const auto& segment : one->segments) {
        record_accesses(segment.lines, *one->times, history);
      }
      continue;
    }

    // The server sees the proxy's source port, which identifies the link and so its client.
    ClientConnections connections;
    for (const Link& link : links_) {
      if (link.server != one->name) continue;
      const auto client = static_cast<history::ActorId>(names_.actors.find(link.client));
      for (auto& [id, requests] : link.link->requests()) {
        connections[id] = {client, std::move(requests)};
      }
    }

    // The runner and the Sentinels may get the port of a client's closed connection.
    for (const ConnectionId& id : one->commands->opened()) connections[id] = {};
    for (const std::string& sentinel : scenario_.sentinels) {
      ProxyLink& link = mesh_->link(sentinel, one->name);
      for (const auto& [id, requests] : link.requests()) connections[id] = {};
    }

    const auto node = static_cast<history::NodeId>(names_.nodes.find(one->name));
    KeyTracker keys({node, one->version, one->notifies, *one->times, connections}, ids, evidence,
                    history);
    for (const auto& segment : one->segments) keys.replay(segment.lines, segment.snapshot);
    keys.expire_until(end);
  }
}

}  // namespace holdfast::live
