#include "scenarios/runner/fault_schedule.h"

#include <algorithm>

#include "sim/core/network.h"

namespace holdfast::runner {

using history::Event;
using history::Kind;
using scenario::FaultSpec;

namespace {

// Enters the fingerprint as the kind of each fault event.
constexpr std::uint32_t kFaultAction = 0x0fa17;

}  // namespace

FaultSchedule::FaultSchedule(const scenario::Scenario& scenario, const history::History& names,
                             sim::World& world, FaultLog& log)
    : scenario_(scenario),
      names_(names),
      world_(world),
      log_(log),
      standing_(scenario),
      met_(scenario, names, world) {}

void FaultSchedule::begin(std::uint64_t seed, const std::vector<std::size_t>& without) {
  without_ = without;
  random_ = sim::Random(seed, sim::Purpose::faults);
  incarnations_.assign(names_.nodes.size(), 1);
  standing_.clear();
  met_.clear();
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) {
    const auto& when = scenario_.faults[i].when;
    if (!when.at) continue;
    sim::Duration at = *when.at;
    if (when.sometimes_ppm) {
      // Both draws are made in every run, so that one fault does not reshuffle another.
      const bool strikes = random_.chance(*when.sometimes_ppm);
      const auto within =
          static_cast<std::uint64_t>(std::max<std::int64_t>(when.within.count(), 1));
      at += sim::Duration(static_cast<std::int64_t>(random_.below(within)));
      if (!strikes) continue;
    }
    if (is_left_out(i)) continue;
    log_.fault_opened();
    schedule(i, Phase::strike, at + when.after);
  }
}

bool FaultSchedule::is_left_out(std::size_t index) const {
  return std::find(without_.begin(), without_.end(), index) != without_.end();
}

sim::Action FaultSchedule::action(std::size_t index, Phase phase) {
  const std::uint64_t argument = index << 8 | static_cast<std::uint64_t>(phase);
  return {&FaultSchedule::run_phase, this, argument, kFaultAction};
}

void FaultSchedule::schedule(std::size_t index, Phase phase, sim::Duration delay) {
  world_.kernel().after(delay, action(index, phase));
}

void FaultSchedule::run_phase(void* self, std::uint64_t argument) {
  auto& schedule = *static_cast<FaultSchedule*>(self);
  const auto index = static_cast<std::size_t>(argument >> 8);
  switch (static_cast<Phase>(argument & 0xFF)) {
    case Phase::strike:
      return schedule.strike(index);
    case Phase::prove:
      return schedule.proved(index);
    case Phase::end:
      return schedule.end(index);
    case Phase::restart:
      return schedule.restart(index);
    case Phase::clear:
      return schedule.clear(index);
  }
}

void FaultSchedule::fired(std::size_t index) {
  log_.record({.kind = Kind::fault_fired, .a = static_cast<std::int64_t>(index) + 1});
}

void FaultSchedule::proved(std::size_t index) {
  log_.record({.kind = Kind::fault_verified, .a = static_cast<std::int64_t>(index) + 1});
}

void FaultSchedule::strike(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  fired(index);
  if (comes_too_late(fault)) return log_.fault_closed();
  standing_.begins(fault);
  const bool may_be_idle = met_.may_be_idle(fault);
  if (may_be_idle) met_.begins(index);
  if (!take_effect(index)) {
    met_.fails(index);
  } else if (!may_be_idle) {
    proved(index);
  }
  if (fault.restart_after) schedule(index, Phase::restart, *fault.restart_after);
  if (fault.duration) schedule(index, Phase::end, *fault.duration);
  if (!fault.duration && !fault.restart_after) log_.fault_closed();
}

void FaultSchedule::finish() {
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) is_over(i);
}

void FaultSchedule::is_over(std::size_t index) {
  for (const std::size_t met : met_.ends(index)) proved(met);
}

bool FaultSchedule::comes_too_late(const FaultSpec& fault) const {
  return fault.kind != FaultSpec::Kind::restart && is_client(fault.target) &&
         log_.is_over(actor(fault.target));
}

sim::FailpointAction FaultSchedule::at_failpoint(history::ActorId actor_id, Failpoint point,
                                                 std::uint64_t nth) {
  sim::FailpointAction answer = sim::FailpointAction::proceed;
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) {
    const auto& when = scenario_.faults[i].when;
    if (!when.on || when.on->point != point || when.on->nth != nth) continue;
    if (actor(when.on->client) != actor_id) continue;
    if (when.sometimes_ppm && !random_.chance(*when.sometimes_ppm)) continue;
    if (is_left_out(i)) continue;
    log_.record({.kind = Kind::failpoint_hit,
                 .actor = actor_id,
                 .a = static_cast<std::int64_t>(point),
                 .b = static_cast<std::int64_t>(nth)});
    log_.fault_opened();
    if (!strike_at_point(i, answer)) schedule(i, Phase::strike, when.after);
  }
  return answer;
}

// A client that is stopped or killed at its own point: the process does it itself, so that nothing
// of it runs in between.
bool FaultSchedule::strike_at_point(std::size_t index, sim::FailpointAction& answer) {
  const FaultSpec& fault = scenario_.faults[index];
  const bool at_once = fault.when.after == Duration::zero();
  const bool own = at_once && fault.target == fault.when.on->client;
  // What the client sends next is late already; a thread that stops sends nothing more.
  if ((at_once && fault.kind == FaultSpec::Kind::delay) || (own && fault.lane)) {
    strike(index);
    return true;
  }
  if (!own) return false;
  if (fault.kind == FaultSpec::Kind::pause) {
    answer = sim::FailpointAction::pause;
    standing_.begins(fault);
  } else if (fault.kind == FaultSpec::Kind::crash) {
    answer = sim::FailpointAction::crash;
    standing_.died(fault.target);
  } else {
    return false;
  }
  fired(index);
  schedule(index, Phase::prove, sim::Duration(1));
  if (fault.duration) schedule(index, Phase::end, *fault.duration);
  if (fault.restart_after) schedule(index, Phase::restart, *fault.restart_after);
  if (!fault.duration && !fault.restart_after) log_.fault_closed();
  return true;
}

bool FaultSchedule::take_effect(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  switch (fault.kind) {
    case FaultSpec::Kind::pause:
      return pause_target(fault);
    case FaultSpec::Kind::crash:
      return crash_target(index);
    case FaultSpec::Kind::restart:
      return restart_target(index);
    case FaultSpec::Kind::clock:
      return bend_clock(index, false);
    case FaultSpec::Kind::partition:
    case FaultSpec::Kind::reset:
    case FaultSpec::Kind::delay:
    case FaultSpec::Kind::drop_reply:
      return take_link_effect(index);
    default:
      return take_server_effect(index);
  }
}

bool FaultSchedule::pause_target(const FaultSpec& fault) {
  const bool of_client = is_client(fault.target);
  const bool running =
      of_client ? world_.process(actor(fault.target)).running() : server(fault.target).running();
  if (!running) {
    standing_.ends(fault);
  } else if (of_client) {
    world_.process(actor(fault.target)).pause(fault.lane);
  } else if (!server(fault.target).paused()) {
    server(fault.target).pause();
    node_event(Kind::node_paused, node(fault.target));
  }
  return running;
}

bool FaultSchedule::crash_target(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  standing_.died(fault.target);
  if (is_client(fault.target)) {
    auto& process = world_.process(actor(fault.target));
    if (!process.running()) return false;
    process.crash();
    return true;
  }
  if (!server(fault.target).running()) return false;
  node_event(Kind::node_crashed, node(fault.target));
  server(fault.target).crash(fault.power_loss ? sim::CrashKind::power_loss : sim::CrashKind::kill);
  return true;
}

bool FaultSchedule::restart_target(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  standing_.died(fault.target);
  if (is_client(fault.target)) {
    world_.process(actor(fault.target)).restart();
    return true;
  }
  auto& node_server = server(fault.target);
  if (node_server.running()) {
    node_event(Kind::node_crashed, node(fault.target));
    node_server.crash(sim::CrashKind::kill);
  }
  const scenario::ServerSpec* const spec = find_server(scenario_, fault.target);
  const auto persistence =
      fault.persistence.value_or(spec == nullptr ? scenario::Persistence::none : spec->persistence);
  node_event(Kind::node_started, node(fault.target), 0, ++incarnations_[node(fault.target)]);
  node_server.restart(static_cast<sim::Persistence>(persistence));
  if (!fault.replica_of.empty()) {
    node_server.replicate_from(server(fault.replica_of));
    node_event(Kind::node_demoted, node(fault.target), node(fault.replica_of));
  }
  return node_server.running();
}

// Unless something else has started it meanwhile.
void FaultSchedule::restart(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  const bool runs = is_client(fault.target) ? world_.process(actor(fault.target)).running()
                                            : server(fault.target).running();
  if (!runs) restart_target(index);
  if (!scenario_.faults[index].duration) log_.fault_closed();
}

bool FaultSchedule::bend_clock(std::size_t index, bool back) {
  const FaultSpec& fault = scenario_.faults[index];
  const Duration step = back ? -fault.step.value_or(Duration()) : fault.step.value_or(Duration());
  const std::int64_t ppm = standing_.clock_rate(fault.target);
  const bool stands_still = standing_.clock_stands_still(fault.target);
  Event event;
  if (is_client(fault.target)) {
    event.actor = actor(fault.target);
    auto& process = world_.process(event.actor);
    if (fault.step) process.step_wall(step);
    if (fault.rate_ppm) process.set_rate(ppm);
    if (fault.freeze) process.freeze_monotonic(stands_still);
  } else {
    event.node = node(fault.target);
    auto& node_server = server(fault.target);
    if (fault.step) node_server.step_wall(step);
    if (fault.rate_ppm) node_server.set_wall_rate(ppm);
    if (fault.freeze) node_server.freeze_wall(stands_still);
  }
  event.kind = fault.step ? Kind::clock_stepped : Kind::clock_rate;
  event.a = fault.step ? step.count() : stands_still ? -1'000'000 : ppm;
  log_.record(event);
  return fault.freeze || fault.rate_ppm || step != Duration::zero();
}

bool FaultSchedule::promote_target(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  auto& replica = server(fault.target);
  if (!replica.running() || replica.is_master()) return false;
  const auto address = node(first_master(scenario_, fault.target));
  node_event(Kind::node_promoted, node(fault.target));
  replica.promote();
  node_event(Kind::master_changed, node(fault.target), address);
  world_.redirect(address, node(fault.target));
  return replica.is_master();
}

bool FaultSchedule::take_server_effect(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  switch (fault.kind) {
    case FaultSpec::Kind::promote:
      return promote_target(index);
    case FaultSpec::Kind::evict: {
      const std::size_t before = server(fault.target).unexpired_keys();
      server(fault.target).evict(fault.key);
      return server(fault.target).unexpired_keys() < before;
    }
    case FaultSpec::Kind::flush: {
      const std::size_t before = server(fault.target).unexpired_keys();
      server(fault.target).flush();
      return before > 0 && server(fault.target).unexpired_keys() == 0;
    }
    case FaultSpec::Kind::error: {
      const auto client = fault.peer.empty() ? history::ActorId{0} : actor(fault.peer);
      impaired(client, node(fault.target), true, Impairment::loses);
      server(fault.target).inject_error(client, fault.text, fault.writes_only);
      return true;
    }
    default:  // slow_fsync: what waits for the disk is answered late
      impaired(0, node(fault.target), true, Impairment::is_late);
      server(fault.target).set_fsync_latency(standing_.fsync_time(fault.target));
      return server(fault.target).options().persistence >= sim::Persistence::aof_everysec;
  }
}

void FaultSchedule::resume(const FaultSpec& fault) {
  if (standing_.pauses_beside(fault)) return;
  if (is_client(fault.target)) return world_.process(actor(fault.target)).resume(fault.lane);
  node_event(Kind::node_resumed, node(fault.target));
  server(fault.target).resume();
}

void FaultSchedule::end(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  is_over(index);
  const bool stood = standing_.ends(fault);
  switch (fault.kind) {
    case FaultSpec::Kind::pause:
      if (stood) resume(fault);
      break;
    case FaultSpec::Kind::clock:
      bend_clock(index, true);
      break;
    case FaultSpec::Kind::partition:
      heal(fault);
      if (ways(fault).empty() && !standing_.cut(fault).any()) clear(index);
      break;
    case FaultSpec::Kind::delay:
      for (const Way& way : ways(fault)) delay(way, fault);
      schedule(index, Phase::clear, fault.by);  // what was sent before keeps its order
      break;
    case FaultSpec::Kind::error: {
      const auto client = fault.peer.empty() ? history::ActorId{0} : actor(fault.peer);
      impaired(client, node(fault.target), false, Impairment::loses);
      const FaultSpec* other = standing_.beside(fault);
      server(fault.target)
          .inject_error(client, other == nullptr ? "" : other->text,
                        other != nullptr && other->writes_only);
      break;
    }
    case FaultSpec::Kind::slow_fsync:
      server(fault.target).set_fsync_latency(standing_.fsync_time(fault.target));
      schedule(index, Phase::clear, fault.by);  // the last slow one is still under way
      break;
    default:
      break;
  }
  log_.record({.kind = Kind::fault_ended, .a = static_cast<std::int64_t>(index) + 1});
  log_.fault_closed();
}

void FaultSchedule::clear(std::size_t index) {
  const FaultSpec& fault = scenario_.faults[index];
  if (is_client(fault.target)) {
    const bool loses = fault.kind == FaultSpec::Kind::drop_reply;
    return impaired(actor(fault.target), node(fault.peer), false,
                    loses ? Impairment::loses : Impairment::is_late);
  }
  if (fault.kind == FaultSpec::Kind::slow_fsync) {
    return impaired(0, node(fault.target), false, Impairment::is_late);
  }
  if (is_sentinel(fault.target)) return;
  // A replica whose link was refused comes back by itself, up to a second later (FID-R11).
  constexpr sim::Duration kLook = std::chrono::milliseconds(10);
  const bool is_back = !replicates(fault) || server(replica_at(fault)).master_link_up();
  if (is_back) return tell_stream(fault, Kind::replication_resumed);
  schedule(index, Phase::clear, kLook);
}

void FaultSchedule::node_event(Kind kind, history::NodeId node_id, std::int64_t a, std::int64_t b) {
  log_.record({.kind = kind, .node = node_id, .a = a, .b = b});
}

void FaultSchedule::link_event(Kind kind, history::ActorId actor_id, history::NodeId node_id,
                               std::int64_t b) {
  log_.record({.kind = kind, .actor = actor_id, .node = node_id, .b = b});
}

void FaultSchedule::impaired(history::ActorId actor_id, history::NodeId node_id, bool begins,
                             Impairment how) {
  log_.record({.kind = Kind::node_impaired,
               .actor = actor_id,
               .node = node_id,
               .a = begins ? 1 : 0,
               .b = how == Impairment::is_late ? 1 : 0});
}

bool FaultSchedule::is_client(const std::string& name) const {
  return names_.actors.find(name) != 0;
}
bool FaultSchedule::is_sentinel(const std::string& name) const {
  const auto& all = scenario_.sentinels;
  return std::find(all.begin(), all.end(), name) != all.end();
}
history::ActorId FaultSchedule::actor(const std::string& name) const {
  return static_cast<history::ActorId>(names_.actors.find(name));
}
history::NodeId FaultSchedule::node(const std::string& name) const {
  return static_cast<history::NodeId>(names_.nodes.find(name));
}

}  // namespace holdfast::runner
