#include "scenarios/src/sweep/samples.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/core/wide_integer.h"

namespace holdfast::sweep {
namespace {

using history::Event;
using history::Kind;
using history::Nanos;

// Measures the waits, recoveries and length of one run.
class HistoryScanner {
 public:
  HistoryScanner(const history::Setup& setup, Samples& measurement, Samples::Run& run)
      : measurement_(measurement), run_(run) {
    for (const history::LockSetup& lock : setup.locks) {
      for (const history::NodeId address : lock.nodes) {
        locks_[lock.resource].masters[address] = address;
      }
    }
  }

  void scan(const Event& event) {
    switch (event.kind) {
      case Kind::acquire_called:
        calls_[event.grant] = {event.actor, event.at, INT64_MAX};  // A driver reports no attempts.
        return;
      case Kind::attempt_sent:
        if (calls_.contains(event.grant)) calls_[event.grant].attempted = event.at;
        return;
      case Kind::acquire_returned:
        return on_returned(event);
      case Kind::section_left:
        if (locks_[event.resource].holder == event.actor) locks_[event.resource].holder = 0;
        return;
      case Kind::client_done:
        last_client_end_ = event.at;
        any_client_done_ = true;
        measurement_.cut_short |= last_call_failed_[event.actor];
        return;
      case Kind::fault_fired:
        ++measurement_.firings[event.fault_number()];
        return;
      case Kind::process_crashed:
        return on_client_crash(event);
      case Kind::node_crashed:
      case Kind::master_changed:
        return on_server_change(event);
      case Kind::slot_moved:
        locks_[event.resource].masters = {{event.address(), event.node}};
        return;
      case Kind::run_ended:
        return on_end(event);
      default:
        return;
    }
  }

 private:
  static constexpr Nanos kNever = -1;
  struct Call {
    history::ActorId client = 0;
    Nanos began = 0, attempted = 0;
  };
  struct LockState {
    std::map<history::NodeId, history::NodeId> masters;  // By address.
    history::ActorId holder = 0;
    Nanos holder_crashed = kNever, server_crashed = kNever;
  };

  // Records the wait of an acquire call. If it succeeded, it also ends the lock's recovery from a
  // crash.
  void on_returned(const Event& event) {
    const auto call = calls_.extract(event.grant);
    if (call.empty()) return;
    measurement_.waits.add(event.at - call.mapped().began);
    ++(event.acquired() ? run_.acquisitions : run_.failed_calls);
    last_call_failed_[event.actor] = !event.acquired();
    if (!event.acquired()) return;

    LockState& lock = locks_[event.resource];
    lock.holder = event.actor;
    if (lock.holder_crashed != kNever) {
      measurement_.holder_recovery.add(event.at - std::exchange(lock.holder_crashed, kNever));
    }
    // A reply that the server sent before its crash is no recovery.
    if (lock.server_crashed != kNever && call.mapped().attempted >= lock.server_crashed) {
      measurement_.server_recovery.add(event.at - std::exchange(lock.server_crashed, kNever));
    }
  }

  // Cuts off the waits of the crashed client, and starts the recovery of the locks that it held.
  void on_client_crash(const Event& event) {
    last_client_end_ = event.at;
    for (const auto& [grant, call] : calls_) {
      if (call.client == event.actor) measurement_.waits.add_censored(event.at - call.began);
    }
    std::erase_if(calls_, [&](const auto& call) { return call.second.client == event.actor; });

    for (auto& [key, lock] : locks_) {
      if (lock.holder != event.actor) continue;
      lock.holder = 0;
      lock.holder_crashed = event.at;
    }
  }

  // Follows a failover, or starts the recovery of the locks whose current master has crashed.
  void on_server_change(const Event& event) {
    for (auto& [key, lock] : locks_) {
      for (auto& [address, master] : lock.masters) {
        if (event.kind == Kind::master_changed) {
          if (address == event.address()) master = event.node;
        } else if (master == event.node && lock.server_crashed == kNever) {
          lock.server_crashed = event.at;
        }
      }
    }
  }

  // Sets the length of the run. Unfinished waits and recoveries count as lower bounds.
  void on_end(const Event& event) {
    const bool finished = event.run_end() == history::RunEnd::clients_done;
    const Nanos end = finished ? last_client_end_ : event.at;
    run_.nanoseconds = static_cast<std::uint64_t>(end);
    measurement_.cut_short |= any_client_done_ && !finished;

    const auto censor = [end](Durations& durations, Nanos since) {
      if (since != kNever && since < end) durations.add_censored(end - since);
    };
    for (const auto& [grant, call] : calls_) censor(measurement_.waits, call.began);
    for (const auto& [key, lock] : locks_) {
      censor(measurement_.holder_recovery, lock.holder_crashed);
      censor(measurement_.server_recovery, lock.server_crashed);
    }

    if (event.run_end() == history::RunEnd::out_of_budget) {
      ++measurement_.remarks["the event budget (--max-events) ended the run early"];
      measurement_.cut_short = true;
    }
  }

  Samples& measurement_;
  Samples::Run& run_;
  std::map<history::GrantId, Call> calls_;  // The acquire calls that have not returned.
  std::map<history::ResourceId, LockState> locks_;
  std::map<history::ActorId, bool> last_call_failed_;
  Nanos last_client_end_ = 0;
  bool any_client_done_ = false;
};

// Estimates the violations per `unit` of a run's counter `exposure`. Runs that could not reveal a
// violation stay in the exposure, because omitting them would inflate the rate.
std::optional<Rate> violations_per(const Samples& measurement, double unit,
                                   std::uint64_t Samples::Run::* exposure) {
  if (measurement.total(&Samples::Run::checked) == 0) return std::nullopt;
  std::vector<EventCount> observations;
  observations.reserve(measurement.runs.size());
  for (const Samples::Run& run : measurement.runs) {
    observations.push_back(
        {static_cast<double>(run.violations), static_cast<double>(run.*exposure) / unit});
  }
  return estimate_rate(std::move(observations));
}

}  // namespace

void Samples::measure(const simulated::SimRun& simulator, const check::CheckResult& result,
                      check::Check check) {
  const check::Status& status = result[check];
  Run run{.seed = simulator.history().setup.seed,
          .violations = status.violations,
          .checked = status.state == check::State::not_checked ? 0U : 1U,
          .commands = simulator.client_commands()};
  HistoryScanner scanner(simulator.history().setup, *this, run);
  for (const Event& event : simulator.history().events) scanner.scan(event);
  runs.push_back(run);

  // Note what the numbers alone would hide.
  if (run.checked == 0) {
    ++remarks[fmt::format("{} was not checked ({})", name(check), status.why)];
  }
  if (!result.vacuous_reason.empty()) {
    ++remarks["a fault had no effect or a required fact did not occur"];
  }
  for (const check::Check other : check::kBySeverity) {
    if (other == check || result[other].state != check::State::violated) continue;
    ++remarks[fmt::format("{} was violated", name(other))];
  }
}

void Samples::add(const Samples& other) {
  runs.insert(runs.end(), other.runs.begin(), other.runs.end());
  waits.add(other.waits);
  holder_recovery.add(other.holder_recovery);
  server_recovery.add(other.server_recovery);
  for (const auto& [remark, count] : other.remarks) remarks[remark] += count;
  for (const auto& [fault, count] : other.firings) firings[fault] += count;
  cut_short |= other.cut_short;
}

double Samples::total(std::uint64_t Run::* counter) const {
  sim::Unsigned128 sum = 0;
  for (const Run& run : runs) sum += run.*counter;
  return static_cast<double>(sum);
}

std::optional<Rate> Samples::violations_per_million() const {
  return violations_per(*this, 1e6, &Run::acquisitions);
}

std::optional<Rate> Samples::violations_per_day() const {
  return violations_per(*this, 86'400e9, &Run::nanoseconds);
}

Samples measure_seeds(const model::Scenario& scenario, engine::Seeds seeds, check::Check check,
                      const engine::RunnerOptions& options) {
  Samples all;
  const auto observe = [check](const simulated::SimRun& run, const check::CheckResult& result) {
    Samples one;
    one.measure(run, result, check);
    return one;
  };
  engine::run_seeds(scenario, seeds, options, observe, [&](std::uint64_t, const Samples& one) {
    all.add(one);
    return engine::Next::go_on;
  });
  return all;
}

}  // namespace holdfast::sweep
