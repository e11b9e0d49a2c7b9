// The measurements of many runs of one scenario. No result depends on the order of the runs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/engine/runner.h"
#include "scenarios/src/sweep/statistics.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::sweep {

struct Samples {
  struct Run {
    std::uint64_t seed = 0;
    std::uint64_t violations = 0;
    std::uint64_t checked = 0;  // 1 if the run checked the check, otherwise 0.
    std::uint64_t acquisitions = 0;
    std::uint64_t failed_calls = 0;  // Acquire calls that returned without the lock.
    std::uint64_t commands = 0;
    std::uint64_t nanoseconds = 0;  // Until the last client finished, or else the whole run.
  };
  std::vector<Run> runs;
  Durations waits;  // The length of each acquire call.
  // The time from a crash of a lock's holder, or of its master, to the next acquisition of the
  // lock.
  Durations holder_recovery, server_recovery;
  // What else a reader must know, such as "progress was violated", with the number of runs.
  std::map<std::string, std::uint64_t> remarks;
  std::map<std::int64_t, std::uint64_t> firings;  // By the number of the fault, from 1.
  // In some run, a client gave up or finished while others ran to the time limit, or the event
  // budget ran out.
  bool cut_short = false;

  // Adds the simulator's latest run, which had this result, and counts its violations of `check`.
  void measure(const simulated::SimRun& simulator, const check::CheckResult& result,
               check::Check check);
  void add(const Samples& other);

  double total(std::uint64_t Run::* counter) const;
  // These return nullopt if no run evaluated the check, or if estimate_rate() returns nullopt.
  std::optional<Rate> violations_per_million() const;
  std::optional<Rate> violations_per_day() const;
};

// Measures the seeds. The runs of the result are sorted by seed.
Samples measure_seeds(const model::Scenario& scenario, engine::Seeds seeds, check::Check check,
                      const engine::RunnerOptions& options);

}  // namespace holdfast::sweep
