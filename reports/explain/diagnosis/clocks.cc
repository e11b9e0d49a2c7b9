#include "reports/explain/diagnosis/clocks.h"

#include <algorithm>
#include <cmath>

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::Nanos;

// Adds up clock errors by the cause that they stand for. They are nanoseconds in floating point,
// because a history file may contain any number.
class ClockErrors {
 public:
  ClockErrors(const Record& record, check::Interval time, EventIndex known_before)
      : record_(record), time_(time), end_(std::min(known_before, index_after(record, time.end))) {}

  // Adds the error that the clock change at `index` caused within the time.
  void add(EventIndex index) {
    const Event& change = record_.event(index);
    HOLDFAST_CHECK(change.changes_clock());
    if (index >= end_) return;

    const double size = std::abs(static_cast<double>(change.clock_change()));
    double error = size;
    if (change.is(Kind::clock_rate)) {
      const EventIndex next = record_.next({Kind::clock_rate, change.actor, change.node}, index);
      const Nanos end = next < end_ ? record_.event(next).at : time_.end;
      error *= static_cast<double>(end - std::max(change.at, time_.begin)) / 1e6;
    } else if (change.at < time_.begin) {
      return;
    }
    if (error <= 0) return;

    total_ppm_ += change.is(Kind::clock_rate) ? size : HUGE_VAL;
    Sum& sum = change.node != 0 ? servers_ : client_sum(change);
    sum.error += error;
    sum.changes.push_back(index);
  }

  // Returns true if the errors are only drift, and their rates add up to at most `ppm`.
  bool is_drift_within(std::int64_t ppm) const { return total_ppm_ <= static_cast<double>(ppm); }

  // Returns the mildest cause that covers `gap`, or nullopt.
  std::optional<Diagnosis> blame(double gap) const {
    constexpr double kLeast = check::kExpiryResolution;
    const double needed =
        std::max(gap - check::kRounding, gap > 0 ? std::min(gap, kLeast) : kLeast);
    const double without_steps = servers_.error + client_drift_.error;
    if (without_steps >= needed) {
      if (servers_.error >= client_drift_.error) return diagnosis(Cause::server_clock, servers_);
      return diagnosis(Cause::client_clock, client_drift_);
    }
    if (without_steps + client_steps_.error < needed) return std::nullopt;

    // A library may measure time with a monotonic clock, which no step affects.
    Diagnosis guess = diagnosis(Cause::wall_clock, client_steps_);
    guess.is_guess = true;
    return guess;
  }

 private:
  struct Sum {
    double error = 0;
    std::vector<EventIndex> changes;
  };

  Sum& client_sum(const Event& change) {
    return change.is(Kind::clock_rate) ? client_drift_ : client_steps_;
  }
  static Diagnosis diagnosis(Cause cause, const Sum& sum) {
    return {.cause = cause, .faults = sum.changes};
  }

  const Record& record_;
  const check::Interval time_;
  const EventIndex end_;  // Later changes do not count.
  Sum servers_, client_drift_, client_steps_;
  double total_ppm_ = 0;  // Infinite after a step.
};

}  // namespace

std::optional<Diagnosis> blame_elapsed_time(const Record& record, const MeasuredTime& measured,
                                            Nanos gap) {
  const history::LockClaims& claims = record.history.setup.claims_of(measured.client);
  ClockErrors errors(record, measured.time, measured.known_before);
  for (const EventIndex index : record.disruptions) {
    const Event& change = record.event(index);
    const bool is_initial_offset = change.is(Kind::clock_stepped) && record.calm.is_initial(change);
    if (!change.changes_clock() || is_initial_offset) continue;

    const bool client_notices = change.is(Kind::clock_rate) || !claims.survives_clock_steps;
    const bool client_fell_behind = change.actor != 0 && change.actor == measured.client &&
                                    change.clock_change() < 0 && client_notices;
    const bool server_ran_ahead =
        change.node != 0 && change.node == measured.server && change.clock_change() > 0;
    if (client_fell_behind || server_ran_ahead) errors.add(index);
  }

  if (measured.client != 0 && errors.is_drift_within(claims.tolerated_drift_ppm)) return {};
  return errors.blame(static_cast<double>(gap));
}

std::optional<Diagnosis> blame_timestamps(const Record& record, Clocks clocks, Nanos at, Nanos gap,
                                          EventIndex known_before) {
  const auto may_store_timestamps = [&](history::ActorId client) {
    return !record.history.setup.claims_of(client).survives_clock_steps &&
           std::ranges::count(record.all_grants(), client, &Grant::actor) > 0;
  };

  ClockErrors errors(record, {0, at}, known_before);
  for (const EventIndex index : record.disruptions) {
    const Event& change = record.event(index);
    if (!change.changes_clock()) continue;
    const bool is_compared = change.node == 0 ? may_store_timestamps(change.actor)
                                              : clocks == Clocks::of_clients_and_servers &&
                                                    record.stores_locks(change.node);
    if (is_compared) errors.add(index);
  }

  std::optional<Diagnosis> blamed = errors.blame(static_cast<double>(gap));
  if (blamed) blamed->is_guess = true;
  return blamed;
}

}  // namespace holdfast::report
