// Simulates one run for the table, and finds the instants at which a rival, or the end of the
// fault, would be most dangerous.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "reports/check/finding.h"
#include "reports/check/measurement.h"
#include "scenarios/src/suite/measure/experiment.h"
#include "scenarios/src/suite/measure/rows.h"

namespace holdfast::suite {

// A critical section.
struct CriticalSection {
  Duration begin{}, end{};
  bool has_written = false;         // The resource has accepted its write.
  Duration work_begin{};            // When its read of the resource returned, or else `begin`.
  bool is_from_new_master = false;  // A promoted replica has set its key.
};

struct Observation {
  check::Measurement measured = {};
  Duration blocked{};  // That of `measured`, unless longer runs of the meter have corrected it.
  std::vector<check::Finding> bugs = {};
  std::int64_t events = 0;   // Of the simulator's kernel.
  bool is_complete = false;  // False if the run exceeded the event budget, as in a busy loop.
  bool is_exact = true;      // See SimRun::is_exact().
  bool had_effect = false;   // The run has no fault, or a fault took effect.
  std::optional<Duration> promotion = {};  // When the first replica was promoted.
  bool has_ordered_tokens = true;          // The property token-order was not violated.
  std::vector<CriticalSection> holds_of_a = {};
  std::optional<Duration> first_grant = {};  // To any client.

  // If there were two holders: for how long the first had been alone, and for how long it stayed.
  Duration before_overlap{}, after_overlap{};

  // Each comes when a key is lost or a master changes under a holder, and waits while that holds.
  std::vector<Rival> rivals_at_losses = {};
  // Each comes just before a holder leaves, or just before the first command after the fault runs.
  // These need no knowledge of the lock's keys.
  std::vector<Rival> rivals_at_ends = {};
  // If a holder asked its masters in turn, this rival calls without a break from the moment
  // at which the holder had a majority. Its failed attempts can cost the holder its youngest keys.
  std::optional<Rival> rival_for_minority = {};

  // Lengths with which the fault would end just before or just after something that decides who
  // may get the lock: a promotion, its announcement, the expiry of a key, or the end of a hold.
  std::vector<Duration> ends = {};
  // Likewise for a fault that must last until a replica has been promoted. Empty if none was.
  std::vector<Duration> ends_after_promotion = {};

  bool has_recovered() const { return is_complete && blocked < kUntilRepaired; }
  bool has_harm() const {
    return measured.two_holders || measured.data == check::DataState::damaged;
  }
};

// `size` is that of the scenario's fault, or 0. Throws like SimRun::run().
Observation observe(const Stage& stage, const model::Scenario& scenario, std::uint64_t seed,
                    Duration size);

}  // namespace holdfast::suite
