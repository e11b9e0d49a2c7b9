#include "scenarios/live/live_faults.h"

#include <algorithm>

#include "scenarios/live/environment_failure.h"
#include "sim/core/random.h"

namespace holdfast::live {

using history::Event;
using history::Kind;
using scenario::FaultSpec;
using namespace std::chrono_literals;

LiveFaults::LiveFaults(const scenario::Scenario& scenario, TestCluster& cluster,
                       LiveHistory& history, const history::History& names, Clients clients)
    : scenario_(scenario),
      cluster_(cluster),
      history_(history),
      names_(names),
      clients_(std::move(clients)),
      incarnations_(names.nodes.size(), 1),
      standing_(scenario) {}

void LiveFaults::begin(Instant start, std::uint64_t seed) {
  sim::Random random(seed, sim::Purpose::faults);
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) {
    const auto& when = scenario_.faults[i].when;
    if (!when.at) continue;
    Duration at = *when.at + when.after;
    if (when.sometimes_ppm) {
      const bool strikes = random.chance(*when.sometimes_ppm);
      const auto within =
          static_cast<std::uint64_t>(std::max<std::int64_t>(when.within.count(), 1));
      at += Duration(static_cast<std::int64_t>(random.below(within)));
      if (!strikes) continue;
    }
    schedule(i, Phase::strike, start + at);
  }
}

void LiveFaults::schedule(std::size_t index, Phase phase, Instant at) {
  const auto place = std::upper_bound(due_.begin(), due_.end(), at,
                                      [](Instant one, const Due& due) { return one < due.at; });
  due_.insert(place, {at, index, phase});
}

std::optional<Instant> LiveFaults::next() const {
  if (due_.empty()) return std::nullopt;
  return due_.front().at;
}

void LiveFaults::look_for_proofs() {
  std::erase_if(dropping_, [this](Dropping& one) {
    const FaultSpec& fault = scenario_.faults[one.fault];
    const LinkCounters link = dropping_link(fault).counters();
    if (link.dropped <= one.before) return false;
    if (!std::exchange(one.is_proved, true)) {
      fault_event(Kind::fault_verified, host_now(), one.fault, "the link has dropped a reply");
    }
    if (link.to_drop > 0 || link.muted > 0) return false;
    if (is_client(fault.target)) impaired(fault, false);
    return true;
  });
}

bool LiveFaults::comes_too_late(const FaultSpec& fault) const {
  return fault.kind != FaultSpec::Kind::restart && is_client(fault.target) &&
         clients_.over(fault.target);
}

bool LiveFaults::is_running(const std::string& target) {
  if (is_client(target)) return clients_.find(target) != nullptr;
  return cluster_.server(target).running();
}

void LiveFaults::run_due(Instant now) {
  look_for_proofs();
  while (!due_.empty() && due_.front().at <= now) {
    const Due due = due_.front();
    due_.erase(due_.begin());
    if (due.phase == Phase::strike) strike(due.fault);
    if (due.phase == Phase::end) end(due.fault);
    if (due.phase == Phase::restart && !is_running(scenario_.faults[due.fault].target)) {
      restart_target(scenario_.faults[due.fault]);
    }
    const bool of_client = is_client(scenario_.faults[due.fault].target);
    if (due.phase == Phase::clear && of_client) impaired(scenario_.faults[due.fault], false);
  }
}

void LiveFaults::schedule_aftermath(std::size_t index, Instant struck) {
  const FaultSpec& fault = scenario_.faults[index];
  if (fault.restart_after) schedule(index, Phase::restart, struck + *fault.restart_after);
  if (fault.duration) schedule(index, Phase::end, struck + *fault.duration);
}

void LiveFaults::on_point(ClientProcess& client, Failpoint point, std::uint64_t nth, Instant at) {
  bool waits = false;
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) {
    const FaultSpec& fault = scenario_.faults[i];
    const auto& on = fault.when.on;
    if (!on || on->client != client.name() || on->point != point || on->nth != nth) continue;
    const bool own = fault.target == client.name() && fault.when.after == Duration::zero();
    if (own && (fault.kind == FaultSpec::Kind::pause || fault.kind == FaultSpec::Kind::crash)) {
      own_signal(i, client, at);
      continue;
    }
    waits = true;
    if (fault.when.after == Duration::zero()) {
      strike(i);
    } else {
      schedule(i, Phase::strike, at + fault.when.after);
    }
  }
  if (waits) client.acknowledge();
}

// The client stops or kills itself at the point; its line came just before.
void LiveFaults::own_signal(std::size_t index, ClientProcess& client, Instant at) {
  const FaultSpec& fault = scenario_.faults[index];
  fault_event(Kind::fault_fired, at, index, "");
  standing_.begins(fault);
  if (fault.kind == FaultSpec::Kind::crash) {
    standing_.died(fault.target);
    client.expect_kill();
    if (!client.process().wait_for_exit(2s)) {
      throw EnvironmentFailure("client " + client.name() + " did not die at its point");
    }
    actor_event(Kind::process_crashed, at, client.name());
    fault_event(Kind::fault_verified, host_now(), index, client.process().exit_description());
  } else {
    if (!client.process().wait_for_stop(2s)) {
      throw EnvironmentFailure("client " + client.name() + " did not stop at its point");
    }
    actor_event(Kind::process_paused, host_now(), client.name());
    fault_event(Kind::fault_verified, host_now(), index, "every thread is stopped");
  }
  schedule_aftermath(index, at);
}

void LiveFaults::strike(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  const Instant now = host_now();
  fault_event(Kind::fault_fired, now, index, "");
  if (comes_too_late(fault)) return;
  if (fault.kind == FaultSpec::Kind::drop_reply) {
    dropping_.push_back({index, dropping_link(fault).counters().dropped});
  }
  standing_.begins(fault);
  const auto proof = take_effect(fault);
  if (!proof && fault.kind == FaultSpec::Kind::pause) standing_.ends(fault);
  const bool may_matter = is_client(fault.target) || is_used(scenario_, fault.target);
  if (proof && may_matter) fault_event(Kind::fault_verified, host_now(), index, proof->seen);
  schedule_aftermath(index, now);
}

std::optional<Proof> LiveFaults::take_effect(const FaultSpec& fault) {
  switch (fault.kind) {
    case FaultSpec::Kind::pause:
      return pause(fault);
    case FaultSpec::Kind::crash:
      return crash(fault);
    case FaultSpec::Kind::restart:
      return restart_target(fault);
    case FaultSpec::Kind::clock:
      return bend_clock(fault, false);
    case FaultSpec::Kind::partition:
    case FaultSpec::Kind::reset:
    case FaultSpec::Kind::delay:
    case FaultSpec::Kind::drop_reply:
      return take_link_effect(fault);
    default:
      return take_server_effect(fault);
  }
}

std::optional<Proof> LiveFaults::pause(const FaultSpec& fault) {
  if (!is_client(fault.target)) {
    if (!cluster_.server(fault.target).running()) return std::nullopt;
    Proof proof = cluster_.server(fault.target).stop();
    node_event(Kind::node_paused, proof.begun, fault.target);
    return proof;
  }
  ClientProcess* client = clients_.find(fault.target);
  if (client == nullptr) return std::nullopt;
  Proof proof = client->process().stop();
  actor_event(Kind::process_paused, proof.proved, fault.target);
  return proof;
}

std::optional<Proof> LiveFaults::crash(const FaultSpec& fault) {
  standing_.died(fault.target);
  if (is_client(fault.target)) {
    ClientProcess* client = clients_.find(fault.target);
    if (client == nullptr) return std::nullopt;
    client->expect_kill();
    Proof proof = client->process().kill_hard();
    actor_event(Kind::process_crashed, proof.begun, fault.target);
    return proof;
  }
  Proof proof = cluster_.server(fault.target).kill_hard();
  node_event(Kind::node_crashed, proof.begun, fault.target);
  if (!cluster_.is_sentinel(fault.target)) cluster_.stop_monitor(fault.target);
  return proof;
}

std::optional<Proof> LiveFaults::restart_target(const FaultSpec& fault) {
  if (is_client(fault.target)) {
    crash(fault);  // when it runs
    clients_.start_again(fault.target);
    return Proof{host_now(), host_now(), "started again"};
  }
  standing_.died(fault.target);
  if (!cluster_.is_sentinel(fault.target)) return restart_server(fault);
  Proof proof = cluster_.server(fault.target).restart(scenario::Persistence::none, std::nullopt);
  node_event(Kind::node_started, proof.proved, fault.target, 0,
             ++incarnations_[node(fault.target)]);
  return proof;
}

Proof LiveFaults::restart_server(const FaultSpec& fault) {
  const scenario::ServerSpec* const spec = find_server(scenario_, fault.target);
  std::optional<MasterAddress> master;
  if (!fault.replica_of.empty()) {
    if (standing_.cut_between(fault.target, fault.replica_of).any()) {
      throw EnvironmentFailure("the link by which " + fault.target + " is to follow " +
                               fault.replica_of + " is cut, which live it would not be");
    }
    master = MasterAddress{"127.0.0.1", cluster_.port(fault.replica_of)};
  }
  auto& server = cluster_.server(fault.target);
  cluster_.close_to_clients(fault.target);
  Proof proof = server.restart(fault.persistence.value_or(spec->persistence), master);
  if (master) cluster_.server(fault.replica_of).wait_for_replicas(1, 10s);
  node_event(Kind::node_started, proof.proved, fault.target, 0,
             ++incarnations_[node(fault.target)]);
  if (master) {
    node_event(Kind::node_demoted, proof.proved, fault.target, node(fault.replica_of));
  }
  cluster_.snapshot_keys(fault.target,
                         master ? history::DropCause::resync : history::DropCause::restart);
  cluster_.start_monitor(fault.target);
  if (cluster_.sentinels() == nullptr) {
    cluster_.open_to_clients(fault.target);
  } else {
    clients_.restarted(fault.target);
  }
  return proof;
}

std::optional<Proof> LiveFaults::bend_clock(const FaultSpec& fault, bool back) {
  if (is_client(fault.target)) {
    throw EnvironmentFailure("the clock of a live client cannot be bent");
  }
  const Instant now = host_now();
  if (fault.step) {
    const Duration by = back ? -*fault.step : *fault.step;
    cluster_.step_clock(fault.target, by);
    node_event(Kind::clock_stepped, now, fault.target, by.count());
  }
  if (fault.rate_ppm || fault.freeze) {
    const bool stands_still = standing_.clock_stands_still(fault.target);
    const std::int64_t ppm = stands_still ? -1'000'000 : standing_.clock_rate(fault.target);
    cluster_.set_clock_rate(fault.target, ppm);
    node_event(Kind::clock_rate, now, fault.target, ppm);
  }
  return Proof{now, host_now(), "the server's TIME was read back"};
}

std::optional<Proof> LiveFaults::promote(const FaultSpec& fault) {
  const scenario::ServerSpec* const spec = find_server(scenario_, fault.target);
  Proof proof = cluster_.server(fault.target).promote();
  node_event(Kind::node_promoted, proof.proved, fault.target);
  cluster_.redirect(spec->replica_of, fault.target);
  node_event(Kind::master_changed, host_now(), fault.target, node(spec->replica_of));
  return proof;
}

std::optional<Proof> LiveFaults::take_server_effect(const FaultSpec& fault) {
  Command command;
  switch (fault.kind) {
    case FaultSpec::Kind::promote:
      return promote(fault);
    case FaultSpec::Kind::evict:
      command.add("DEL").add(fault.key);
      break;
    case FaultSpec::Kind::flush:
      command.add("FLUSHALL");
      break;
    default:
      throw EnvironmentFailure("this fault cannot be injected into a real server: " +
                               fault.describe());
  }
  const Instant now = host_now();
  auto& server = cluster_.server(fault.target);
  if (fault.kind == FaultSpec::Kind::flush && server.call({"DBSIZE"}).is_integer(0)) {
    return std::nullopt;
  }
  Reply reply = server.call(command);
  if (reply.text.starts_with("READONLY")) {  // a replica: from others than its master when told to
    server.call({"CONFIG", "SET", "replica-read-only", "no"});
    reply = server.call(command);
    server.call({"CONFIG", "SET", "replica-read-only", "yes"});
  }
  if (reply.is_error() || reply.is_integer(0)) return std::nullopt;
  return Proof{now, host_now(), "the server answered " + reply.text};
}

void LiveFaults::end(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  if (standing_.ends(fault)) end_effect(fault);
  // What a slow link was sent before keeps its order: until then it is as slow as it was.
  if (fault.kind == FaultSpec::Kind::delay) schedule(index, Phase::clear, host_now() + fault.by);
  fault_event(Kind::fault_ended, host_now(), index, "");
}

void LiveFaults::end_effect(const FaultSpec& fault) {
  switch (fault.kind) {
    case FaultSpec::Kind::pause:
      return resume(fault);
    case FaultSpec::Kind::clock:
      bend_clock(fault, true);
      return;
    case FaultSpec::Kind::partition:
      return end_cut(fault);
    case FaultSpec::Kind::delay:
      if (!cluster_.is_sentinel(fault.target)) {
        delay(cluster_.link(fault.target, fault.peer), fault);
        return;
      }
      for (ProxyLink* link : sentinel_links(fault)) delay(*link, fault);
      return;
    default:
      return;
  }
}

void LiveFaults::resume(const FaultSpec& fault) {
  if (standing_.pauses_beside(fault)) return;
  if (!is_client(fault.target)) {
    node_event(Kind::node_resumed, cluster_.server(fault.target).cont().begun, fault.target);
    return;
  }
  ClientProcess* client = clients_.find(fault.target);
  if (client == nullptr) return;
  // Before the signal: the client's own next event must come after this one.
  actor_event(Kind::process_resumed, host_now(), fault.target);
  client->process().cont();
}

void LiveFaults::node_event(Kind kind, Instant at, const std::string& name, std::int64_t a,
                            std::int64_t b) {
  Event event;
  event.kind = kind;
  event.node = node(name);
  event.a = a;
  event.b = b;
  history_.add(at, event);
}

void LiveFaults::actor_event(Kind kind, Instant at, const std::string& name, std::int64_t a) {
  Event event;
  event.kind = kind;
  event.actor = static_cast<history::ActorId>(names_.actors.find(name));
  event.a = a;
  history_.add(at, event);
}

void LiveFaults::fault_event(Kind kind, Instant at, std::size_t index, const std::string& note) {
  Event event;
  event.kind = kind;
  event.a = static_cast<std::int64_t>(index) + 1;
  if (note.empty()) return history_.add(at, event);
  history_.add(at, event, note);
}

}  // namespace holdfast::live
