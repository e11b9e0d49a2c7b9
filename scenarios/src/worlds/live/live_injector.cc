#include "scenarios/src/worlds/live/live_injector.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "scenarios/src/faults/administrator.h"
#include "scenarios/src/faults/fault_recorder.h"
#include "scenarios/src/model/fault_kinds.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {

using faults::Injection;
using faults::Outcome;
using faults::ResolvedFault;
using namespace std::chrono_literals;

namespace {

// Returns true if some fault makes the runner send a command to the server, even during a pause.
bool gets_commands(const model::Scenario& scenario, const std::string& server) {
  return std::ranges::any_of(scenario.faults, [&](const model::FaultSpec& fault) {
    return fault.is<model::Promote, model::Evict, model::Flush>() && fault.involves(server);
  });
}

}  // namespace

// Has an inject() and a heal() overload for every fault kind.
struct LiveInjector::Mechanism {
  LiveInjector& injector;
  const ResolvedFault& fault;
  TestCluster& cluster = injector.cluster_;
  Backend& backend = injector.backend_of(fault);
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

  os::FaultEvidence update_link() { return injector.update_link(fault.target, fault.peer); }

  // Calls `act`, and resumes a paused server for the duration. See LiveInjector::is_sealed().
  auto while_awake(auto act) {
    const bool is_paused = injector.is_sealed(fault.target);
    if (is_paused) server().cont();
    auto result = act();
    if (is_paused) server().stop();
    return result;
  }
  void update_seal() {
    if (gets_commands(injector.scenario_, fault.target)) injector.update_links_of(fault.target);
  }

  Injection inject(const model::OneOf<model::ErrorReply, model::SlowFsync, model::Cancel> auto&) {
    HOLDFAST_UNREACHABLE();  // supports() rejects the first two, and the FaultHost cancels.
  }
  void heal(const model::OneOf<model::Crash, model::Restart, model::Reset, model::DropReply,
                               model::Promote, model::Failover, model::Evict, model::Flush,
                               model::ErrorReply, model::SlowFsync, model::Cancel> auto&) {}

  Injection inject(const model::Pause&) {
    if (on_client) return began(client().process().stop());
    const Instant begun = os::host_now();
    update_seal();
    return began(server().stop(), begun);
  }
  void heal(const model::Pause&) {
    if (!injector.is_running(fault)) return;
    recorder.ended(fault);  // Record first, so that the process's next event comes later.
    on_client ? client().process().cont() : server().cont();
    update_seal();
  }

  Injection inject(const model::Crash&) {
    if (on_client) client().expect_kill();
    const os::FaultEvidence evidence =
        on_client ? client().process().kill_hard() : server().kill_hard();
    if (!on_client && on_redis && !cluster.is_sentinel(fault.target)) {
      cluster.stop_monitor(fault.target);
    }

    // A dead server refuses connections, but an idle proxy would accept one more and then reset it.
    if (!on_client) backend.close_to_clients(fault.target);
    update_seal();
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
    if (spec == nullptr || !on_redis) {
      Injection result = began(server().restart());
      backend.open_to_clients(fault.target);
      return result;
    }

    const os::FaultEvidence evidence = cluster.restart(
        fault.target, restart.persistence.value_or(spec->persistence), restart.replica_of);
    Injection result = began(evidence);
    if (!restart.replica_of.empty()) {
      recorder.demoted(fault.target_node, restart.replica_of, {.at = evidence.verified});
    }

    // Only this setting guarantees that a real server has every write that it has acknowledged.
    constexpr auto kAlways = model::Persistence::aof_always;
    if (spec->persistence == kAlways && restart.persistence.value_or(kAlways) == kAlways) {
      recorder.restored(fault.target_node);
    }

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
    if (!server().is_responsive()) return {};
    return {Outcome::verified, "the server's TIME reply confirmed the change"};
  }
  void heal(const model::ClockChange& clock) {
    recorder.ended(fault);
    update_clock(clock.mode, -clock.step);
  }

  // Stalls the link's open connections, holds its traffic, or refuses its connections, depending on
  // the mode. A stall of a link without connections is unverified.
  Injection inject(const model::Partition& partition) {
    if (partition.mode == model::PartitionMode::stall) {
      Injection result{Outcome::unverified};
      for (ProxyLink* link : injector.proxies(fault)) {
        if (link->counters().open > 0) result = began(link->stall(true));
      }
      return result;
    }

    const os::FaultEvidence evidence = update_link();
    faults::Observation seen{.at = evidence.begun};
    if (const std::string replica = injector.replica_on(fault); !replica.empty()) {
      seen.replica = replica == fault.target ? fault.target_node : fault.peer_node;
    }
    recorder.began(fault, seen);
    return {Outcome::verified, evidence.observation};
  }
  void heal(const model::Partition&) {
    recorder.ended(fault);
    update_link();
  }

  // Resets the link's connections. The fault is unverified if none was open.
  Injection inject(const model::Reset&) {
    Injection result{Outcome::unverified};
    for (ProxyLink* link : injector.proxies(fault)) {
      if (link->counters().open > 0) result = began(link->reset());
    }
    return result;
  }

  Injection inject(const model::Delay&) {
    recorder.began(fault);
    return {Outcome::verified, update_link().observation};
  }
  void heal(const model::Delay&) { update_link(); }

  // Tells the proxies to drop replies. LiveInjector::poll() verifies the fault once one is dropped.
  Injection inject(const model::DropReply&) {
    recorder.began(fault);
    injector.start_dropping(injector.pending_drops_.emplace_back(PendingDrop{&fault}));
    return {Outcome::unverified};
  }

  Injection inject(const model::Promote&) {
    const std::string& address = first_master(injector.scenario_, fault.target);
    Injection result = while_awake([this] {
      if (!on_redis || redis().replica_of()) return began(server().promote());
      return Injection{Outcome::no_effect, fault.target + " is already a master"};
    });
    if (result.outcome == Outcome::no_effect) return result;

    recorder.redirected(address, fault.target_node);  // Before any grant by the new master.
    injector.redirect(address, fault.target);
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
        if (injector.rules(from.name, to.name).partition.holds_to_server) continue;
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
  Injection inject(const model::Evict& evict) {
    return while_awake([&] { return delete_keys({"DEL", evict.key}); });
  }
  Injection inject(const model::Flush&) {
    return while_awake([this]() -> Injection {
      const std::string databases = redis().call({"INFO", "keyspace"}).text;
      if (databases.find("keys=") == std::string::npos) return {Outcome::unverified};
      return delete_keys({"FLUSHALL"});
    });
  }
};

Backend& LiveInjector::backend_of(const model::FaultSpec& fault) const {
  return fault.involves(scenario_.guarded_server.name) ? cluster_ : locks_;
}

std::vector<ProxyLink*> LiveInjector::proxies(const model::FaultSpec& fault) const {
  Backend& backend = backend_of(fault);
  std::vector<ProxyLink*> links = backend.routes(fault.target, fault.peer);
  for (ProxyLink* back : backend.routes(fault.peer, fault.target)) links.push_back(back);
  return links;
}

// Returns true if the host is paused, but may have to be resumed briefly for a command of the
// runner. Its other input then waits in the proxies instead of its sockets, so that it executes
// nothing else meanwhile.
bool LiveInjector::is_sealed(const std::string& host) const {
  const auto pauses = [&](const ResolvedFault* fault) {
    return fault->is<model::Pause>() && fault->target == host;
  };
  return std::ranges::any_of(active().all(), pauses) && gets_commands(scenario_, host);
}

// Returns what the active faults do to the connections that `from` opens to `to`. As in the
// simulator, a partition that holds traffic also holds TCP handshakes, except those of clients.
LinkRules LiveInjector::rules(const std::string& from, const std::string& to) const {
  const model::FaultSpec ends{.target = from, .peer = to};
  LinkRules result{active().partition(ends), active().delay(ends, Direction::to_server),
                   active().delay(ends, Direction::to_client)};
  result.holds_handshakes = result.partition.holds() && !is_client(from);
  result.partition.holds_to_server |= is_sealed(to);
  result.partition.holds_to_client |= is_sealed(from);
  return result;
}

// Applies the active faults to every proxy between two hosts.
os::FaultEvidence LiveInjector::update_link(const std::string& one, const std::string& other) {
  const Instant begun = os::host_now();
  Backend& backend = backend_of({.target = one, .peer = other});
  std::string observation;
  for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
    for (ProxyLink* link : backend.routes(from, to)) {
      observation = link->set_rules(rules(from, to)).observation;
    }
  }
  return {begun, os::host_now(), observation};
}

void LiveInjector::update_links_of(const std::string& server) {
  for (const auto& hosts :
       {client_names(scenario_), server_names(scenario_), scenario_.sentinels}) {
    for (const std::string& host : hosts) update_link(host, server);
  }
}

void LiveInjector::start_dropping(PendingDrop& drop) {
  const std::vector<ProxyLink*> links = proxies(*drop.fault);
  if (links.empty()) return;
  drop.link = links.front();
  drop.dropped_before = drop.link->counters().dropped;
  const auto& options = std::get<model::DropReply>(drop.fault->effect);
  for (ProxyLink* link : links) link->drop_replies(options.count, options.then_reset);
}

// Moves the clients' proxies to `replica`. Faults and counts stay with the hosts that they name.
void LiveInjector::redirect(const std::string& address, const std::string& replica) {
  const auto for_each_count = [this](auto visit) {
    for (const std::string& client : client_names(scenario_)) {
      for (const std::string& server : server_names(scenario_)) {
        for (const ProxyLink* link : locks_.routes(client, server)) {
          visit(impeded_offsets_[{client, server}], link);
        }
      }
    }
  };
  std::map<const ProxyLink*, std::uint64_t> counts;
  for_each_count([&](std::uint64_t& offset, const ProxyLink* link) {
    counts[link] = link->counters().impeded;
    offset += counts[link];
  });

  poll();
  for (PendingDrop& drop : pending_drops_) {
    const std::string& server = drop.fault->peer;
    const bool moves = server != replica && first_master(scenario_, server) == address;
    if (moves && drop.link != nullptr) std::exchange(drop.link, nullptr)->drop_replies(0, false);
  }

  locks_.redirect(address, replica,
                  [&](const std::string& client) { return rules(client, replica); });
  for (PendingDrop& drop : pending_drops_) {
    if (drop.link == nullptr) start_dropping(drop);
  }
  for_each_count([&](std::uint64_t& offset, const ProxyLink* link) { offset -= counts[link]; });
}

std::string LiveInjector::replica_on(const model::FaultSpec& link) const {
  if (!scenario_.is_redis() || find_server(scenario_, link.target) == nullptr) return "";
  if (scenario_.cluster &&
      first_master(scenario_, link.target) != first_master(scenario_, link.peer)) {
    return "";
  }

  for (const std::string& end : {link.peer, link.target}) {
    if (cluster_.server(end).is_responsive() && link.has_ends(end, cluster_.master_of(end))) {
      return end;
    }
  }
  return "";
}

faults::Support LiveInjector::supports(const model::FaultSpec& fault) const {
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

// Returns the number of messages that were held or delayed on a link or, for a refusing partition,
// of its reset connections. The proxy does not see the connections that the kernel refuses. So any
// action of the client also counts as an attempt to connect, and so does being a replica on this
// link.
std::uint64_t LiveInjector::activity(const model::FaultSpec& fault) const {
  const auto* const partition = fault.as<model::Partition>();
  const bool is_refused = partition != nullptr && partition->mode == model::PartitionMode::refuse;
  std::uint64_t count = 0;
  if (!is_refused) {
    for (const ProxyLink* link : proxies(fault)) count += link->counters().impeded;
    const auto offset = impeded_offsets_.find({fault.target, fault.peer});
    return count + (offset == impeded_offsets_.end() ? 0 : offset->second);
  }

  for (const ProxyLink* link : proxies(fault)) count += link->counters().resets;
  if (!replica_on(fault).empty()) ++count;
  const auto actions = actions_.find(fault.target);
  return count + (actions == actions_.end() ? 0 : actions->second);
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
    const LinkCounters link = drop->link != nullptr ? drop->link->counters() : LinkCounters();
    if (link.dropped > drop->dropped_before && !std::exchange(drop->verified, true)) {
      recorder().verified(drop->fault->number, "the proxy dropped a reply");
    }

    const bool ended = drop->verified && link.to_drop == 0 && link.muted == 0;
    if (ended) recorder().ended(*drop->fault);
    drop = ended ? pending_drops_.erase(drop) : drop + 1;
  }
}

}  // namespace holdfast::live
