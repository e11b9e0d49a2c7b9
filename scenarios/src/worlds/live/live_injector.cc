#include "scenarios/src/worlds/live/live_injector.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <variant>

#include "scenarios/src/faults/administrator.h"
#include "scenarios/src/faults/fault_recorder.h"
#include "scenarios/src/model/fault_kinds.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {

using faults::Injection;
using faults::LinkType;
using faults::Outcome;
using faults::ResolvedFault;
using namespace std::chrono_literals;

// Has an inject() and a heal() overload for every fault kind.
struct LiveInjector::Mechanism {
  LiveInjector& injector;
  const ResolvedFault& fault;
  TestCluster& cluster = injector.cluster_;
  Backend& backend =
      fault.involves(injector.scenario_.guarded_server.name) ? cluster : injector.locks_;
  bool on_redis = &backend == &cluster;
  const faults::ActiveFaults& active = injector.active();
  faults::FaultRecorder& recorder = injector.recorder();
  bool on_client = fault.target_client != 0;

  ServerProcess& server() { return backend.server(fault.target); }
  RedisProcess& redis() { return cluster.server(fault.target); }
  ClientProcess& client() { return injector.hooks_.client(fault.target); }

  // Records that the fault began at `at`, and returns it as verified by `evidence`.
  Injection began(const os::FaultEvidence& evidence, Instant at) {
    recorder.began(fault, {.at = at});
    return {Outcome::verified, evidence.observation};
  }
  Injection began(const os::FaultEvidence& evidence) { return began(evidence, evidence.verified); }

  // Returns the proxies that carry the fault's link. Cluster nodes and Sentinels connect to each
  // other, so their links have several. Throws if the link has no proxy.
  std::vector<ProxyLink*> proxies() {
    if (on_client) {
      if (backend.is_address(fault.peer)) return {&backend.link(fault.target, fault.peer)};
      throw os::EnvironmentFailure(
          "a live link from a client to a replica supports only a permanent partition with "
          "\"mode\": \"refuse\", not: " +
          fault.describe());
    }

    if (fault.link == LinkType::cluster) {
      return cluster.mesh()->links_between(fault.target, fault.peer);
    }

    // The target of a replication link is the master, but the replica opens the connection.
    if (cluster.sentinels() == nullptr) return {&backend.replication_link(fault.peer)};
    if (fault.link == LinkType::replication) {
      return {&cluster.mesh()->link(fault.peer, fault.target)};
    }

    std::vector<ProxyLink*> links{&cluster.mesh()->link(fault.target, fault.peer)};
    if (cluster.is_sentinel(fault.peer)) {
      links.push_back(&cluster.mesh()->link(fault.peer, fault.target));
    }
    return links;
  }

  Injection inject(const model::OneOf<model::ErrorReply, model::SlowFsync, model::Cancel> auto&) {
    HOLDFAST_UNREACHABLE();  // supports() rejects the first two, and the FaultHost cancels.
  }
  void heal(const model::OneOf<model::Crash, model::Restart, model::Reset, model::DropReply,
                               model::Promote, model::Failover, model::Evict, model::Flush,
                               model::ErrorReply, model::SlowFsync, model::Cancel> auto&) {}

  Injection inject(const model::Pause&) {
    if (on_client) return began(client().process().stop());
    const os::FaultEvidence evidence = server().stop();
    return began(evidence, evidence.begun);
  }
  void heal(const model::Pause&) {
    if (!injector.is_running(fault)) return;
    recorder.ended(fault);  // Record first, so that the process's next event comes later.
    on_client ? client().process().cont() : server().cont();
  }

  Injection inject(const model::Crash&) {
    if (on_client) client().expect_kill();
    const os::FaultEvidence evidence =
        on_client ? client().process().kill_hard() : server().kill_hard();
    if (!on_client && on_redis && !cluster.is_sentinel(fault.target)) {
      cluster.stop_monitor(fault.target);
    }
    return began(evidence, evidence.begun);
  }

  // Restarts a client or server. A Redis lock server stays closed to clients until MONITOR is
  // attached again and the keys that it loaded are recorded.
  Injection inject(const model::Restart& restart) {
    if (on_client) {
      injector.hooks_.restart_client(fault.target);
      return {};
    }

    // Sentinels, the guarded resources' server and other backends have no lock keys to observe.
    const model::ServerSpec* const spec = find_server(injector.scenario_, fault.target);
    if (spec == nullptr || !on_redis) return began(server().restart());

    std::optional<MasterAddress> master;
    if (!restart.replica_of.empty()) {
      // The new replica connects directly, so it would bypass a partition.
      if (active.partition({.target = fault.target, .peer = restart.replica_of}).any()) {
        throw os::EnvironmentFailure("a live run cannot restart " + fault.target +
                                     " as a replica of " + restart.replica_of +
                                     " while they are partitioned; end the partition first");
      }
      master = MasterAddress{"127.0.0.1", cluster.server(restart.replica_of).port()};
    }

    cluster.close_to_clients(fault.target);
    const os::FaultEvidence evidence =
        redis().restart(restart.persistence.value_or(spec->persistence), master);
    Injection result = began(evidence);
    if (master) recorder.demoted(fault.target_node, restart.replica_of, {.at = evidence.verified});

    cluster.start_monitor(fault.target);
    cluster.snapshot_keys(fault.target, history::DropCause::restart);
    injector.hooks_.server_restarted(fault.target);
    return result;
  }

  void update_clock(model::ClockChange::Mode mode, Duration step) {
    if (mode == model::ClockChange::Mode::step) return cluster.step_clock(fault.target, step);
    cluster.set_clock_rate(fault.target, active.effective_drift_ppm(fault));
  }
  Injection inject(const model::ClockChange& clock) {
    recorder.began(fault);
    update_clock(clock.mode, clock.step);
    return {Outcome::verified, "the server's TIME reply confirmed the change"};
  }
  void heal(const model::ClockChange& clock) {
    recorder.ended(fault);
    update_clock(clock.mode, -clock.step);
  }

  // Returns true for a link between two shards. The history does not describe the cluster bus.
  bool is_bus_only() {
    return fault.link == LinkType::cluster && first_master(injector.scenario_, fault.target) !=
                                                  first_master(injector.scenario_, fault.peer);
  }

  // Stalls the link's open connections, holds its traffic, or refuses its connections, depending on
  // the mode. A stall of a link without connections is unverified.
  Injection inject(const model::Partition& partition) {
    if (partition.mode == model::PartitionMode::stall) {
      ProxyLink& link = *proxies().front();
      if (link.counters().open == 0) return {Outcome::unverified};
      return began(link.stall(true));
    }

    // A client's refused link is handled by the backend, which keeps it closed across restarts and
    // failovers.
    const bool holds = partition.mode == model::PartitionMode::hold;
    if (on_client && !holds) {
      return began(backend.is_address(fault.peer) ? backend.refuse(fault.target, fault.peer)
                                                  : backend.block(fault.target, fault.peer));
    }

    os::FaultEvidence evidence;
    for (ProxyLink* link : proxies()) {
      evidence = holds ? link->hold(partition.direction) : link->refuse();
    }
    return is_bus_only() ? Injection{Outcome::verified, evidence.observation} : began(evidence);
  }

  // Lifts the effects that no other active partition of the link still needs.
  void heal(const model::Partition&) {
    const sim::LinkPartition remaining = active.partition(fault);
    if (!is_bus_only()) recorder.ended(fault);
    for (ProxyLink* link : proxies()) {
      if (!remaining.stalls) link->stall(false);
      if (!remaining.holds_to_server) link->release(Direction::to_server);
      if (!remaining.holds_to_client) link->release(Direction::to_client);
      if (!remaining.refuses) on_client ? backend.accept(fault.target, fault.peer) : link->accept();
    }
  }

  // Resets the link's connections. The fault is unverified if none was open.
  Injection inject(const model::Reset&) {
    Injection result{Outcome::unverified};
    for (ProxyLink* link : proxies()) {
      if (link->counters().open > 0) result = began(link->reset());
    }
    return result;
  }

  os::FaultEvidence update_delay() {
    os::FaultEvidence evidence;
    for (ProxyLink* link : proxies()) {
      link->delay(Direction::to_server, active.delay(fault, Direction::to_server));
      evidence = link->delay(Direction::to_client, active.delay(fault, Direction::to_client));
    }
    return evidence;
  }
  Injection inject(const model::Delay&) {
    recorder.began(fault);
    return {Outcome::verified, update_delay().observation};
  }
  void heal(const model::Delay&) { update_delay(); }

  // Tells the proxies to drop replies. LiveInjector::poll() verifies the fault once one is dropped.
  Injection inject(const model::DropReply& drop) {
    const std::vector<ProxyLink*> links = proxies();
    injector.pending_drops_.push_back({&fault, links.front(), links.front()->counters().dropped});
    recorder.began(fault);
    for (ProxyLink* link : links) link->drop_replies(drop.count, drop.then_reset);
    return {Outcome::unverified};
  }

  Injection inject(const model::Promote&) {
    const std::string& address = first_master(injector.scenario_, fault.target);
    Injection result = began(server().promote());
    backend.redirect(address, fault.target);
    recorder.redirected(address, fault.target_node);
    return result;
  }

  faults::Administrator administrator() {
    const auto call = [this](const std::string& node, const Command& command) {
      RedisProcess& process = cluster.server(node);
      return process.is_responsive() ? process.call(command)
                                     : Reply::error("the server does not respond");
    };
    return {injector.scenario_, fault, active, recorder, call};
  }
  Injection inject(const model::Failover& failover) { return administrator().inject(failover); }
  // Migrates the slot while the clients' commands are held back, so that the keys move atomically.
  Injection inject(const model::MigrateSlot& migration) {
    std::vector<ProxyLink*> held;
    for (const auto& from : injector.scenario_.clients) {
      for (const auto& to : injector.scenario_.servers) {
        // A partition already holds this link, and must keep holding it afterwards.
        if (active.partition({.target = from.name, .peer = to.name}).holds_to_server) continue;
        held.emplace_back(&cluster.link(from.name, to.name))->hold(Direction::to_server);
      }
    }

    Injection result = administrator().inject(migration);
    for (ProxyLink* link : held) link->release(Direction::to_server);
    return result;
  }
  void heal(const model::MigrateSlot& migration) { administrator().heal(migration); }

  // Runs DEL or FLUSHALL on the target. A replica is made writable for that one command.
  Injection delete_keys(const Command& command) {
    Reply reply = redis().call(command);
    if (reply.text.starts_with("READONLY")) {
      redis().call({"CONFIG", "SET", "replica-read-only", "no"});
      reply = redis().call(command);
      redis().call({"CONFIG", "SET", "replica-read-only", "yes"});
    }

    if (reply.is_error() || reply.is_integer(0)) return {Outcome::no_effect, "no key was deleted"};
    return {Outcome::verified, "the server executed " + std::string(command[0])};
  }
  Injection inject(const model::Evict& evict) { return delete_keys({"DEL", evict.key}); }
  Injection inject(const model::Flush&) {
    const std::string databases = redis().call({"INFO", "keyspace"}).text;
    if (databases.find("keys=") == std::string::npos) return {Outcome::unverified};
    return delete_keys({"FLUSHALL"});
  }
};

faults::Support LiveInjector::supports(const model::FaultSpec& fault) const {
  if (fault.target.empty()) return {"a link fault must name its client in a live run"};
  return {live_limitation(scenario_, fault)};
}

// A partition or delay of a client's link is unverified until verify() finds that it met traffic.
Injection LiveInjector::inject(const ResolvedFault& fault) {
  const bool tracked = fault.is<model::Partition, model::Delay>() && coverage_.track(fault.number);
  Mechanism mechanism{*this, fault};
  Injection result =
      std::visit([&](const auto& kind) { return mechanism.inject(kind); }, fault.effect);

  // A fault on a server to which nothing connects cannot have affected the run.
  const bool unused = fault.target_client == 0 && !is_used(scenario_, fault.target);
  if ((unused || tracked) && result.outcome == Outcome::verified) {
    result.outcome = Outcome::unverified;
  }
  return result;
}

void LiveInjector::verify(const ResolvedFault& fault) {
  for (const std::size_t number : coverage_.finish(fault.number)) {
    recorder().verified(number, "the fault met the client's traffic");
  }
}

bool LiveInjector::is_client(const std::string& name) const {
  return std::ranges::count(scenario_.clients, name, &model::ClientSpec::name) > 0;
}

// Returns the messages that were held or delayed on a client's link, or its reset connections. The
// kernel refuses a new connection without the proxy's knowledge, so any action of the client
// counts as an attempt.
std::uint64_t LiveInjector::activity(const model::FaultSpec& fault) const {
  Backend& backend = fault.involves(scenario_.guarded_server.name) ? cluster_ : locks_;
  LinkCounters link;
  if (backend.is_address(fault.peer)) link = backend.link(fault.target, fault.peer).counters();

  const auto* const partition = fault.as<model::Partition>();
  if (partition == nullptr || partition->mode != model::PartitionMode::refuse) return link.impeded;
  const auto actions = actions_.find(fault.target);
  return link.resets + (actions == actions_.end() ? 0 : actions->second);
}

void LiveInjector::heal(const ResolvedFault& fault) {
  Mechanism mechanism{*this, fault};
  std::visit([&](const auto& kind) { mechanism.heal(kind); }, fault.effect);
}

bool LiveInjector::is_running(const ResolvedFault& fault) {
  if (fault.target_client == 0) return Mechanism{*this, fault}.server().running();
  return hooks_.client(fault.target).process().running();
}

// Waits until a client has killed or stopped itself at a failpoint, and records the fault. `at` is
// the time of the hit. Throws EnvironmentFailure if the client keeps running.
void LiveInjector::await_self_injection(const ResolvedFault& fault, Instant at) {
  ClientProcess& client = hooks_.client(fault.target);
  os::ChildProcess& process = client.process();
  const bool crashes = fault.is<model::Crash>();
  if (crashes) client.expect_kill();
  if (crashes ? !process.wait_for_exit(2s) : !process.wait_for_stop(2s)) {
    throw os::EnvironmentFailure("client " + fault.target + " still runs 2 s after its failpoint");
  }

  recorder().began(fault, {.at = crashes ? at : os::host_now()});
  recorder().verified(fault.number,
                      crashes ? process.exit_description() : "every thread is stopped");
}

void LiveInjector::poll() {
  for (auto drop = pending_drops_.begin(); drop != pending_drops_.end();) {
    const LinkCounters link = drop->link->counters();
    if (link.dropped > drop->dropped_before && !std::exchange(drop->verified, true)) {
      recorder().verified(drop->fault->number, "the proxy dropped a reply");
    }

    const bool ended = drop->verified && link.to_drop == 0 && link.muted == 0;
    if (ended) recorder().ended(*drop->fault);
    drop = ended ? pending_drops_.erase(drop) : drop + 1;
  }
}

}  // namespace holdfast::live
