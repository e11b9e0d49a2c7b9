// Runs a scenario with many seeds and accumulates the results.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include "reports/report.h"
#include "scenarios/src/analysis/batch_runner.h"
#include "scenarios/src/analysis/run_statistics.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// The statistics of a set of runs, with sample diagnostics. Each reason comes from the lowest seed
// that had one, so it does not depend on how the seeds were divided among threads.
struct BatchResult {
  RunStatistics statistics;
  std::string vacuous_reason = {};
  std::string unmet_requirement = {};  // Set if `vacuous_reason` is about an entry of `requires`.
  std::array<std::string, check::kChecks> not_checked_reasons = {};
  // Whether the run that supplied each of those reasons lacked evidence about the servers' keys.
  std::array<bool, check::kChecks> had_key_gap = {};
  std::string environment_failure = {};         // Set by the caller of a live run.
  history::Nanos ttl_margin = 0;                // The largest CheckResult::ttl_margin.
  history::Nanos unused = 0;                    // The largest Measurement::unused.
  std::set<std::string> version_warnings = {};  // See history::History.
  double seconds = 0;  // The wall-clock time of the runs. Adding batches adds their times.

  void add(const history::History& history, const check::CheckResult& result,
           const model::Scenario* scenario = nullptr);
  void add(const BatchResult& other);
};

// Simulates `count` seeds from `first` on, or only a `share` of them, on `jobs` threads. Returns
// early if `stop` becomes true.
BatchResult run_seeds(const model::Scenario& scenario, std::uint64_t first, std::uint64_t count,
                      unsigned jobs, const std::atomic<bool>& stop, Share share = {});

// Returns the wall-clock time since `start`.
double seconds_since(std::chrono::steady_clock::time_point start);

// Returns the versions of the simulated servers: "Redis 7.0".
std::string simulated_versions(const model::Scenario& scenario);

// Simulates one seed and returns its full record, without an explanation. `reproduce` is the
// command line that the report shows. Throws external::Failure if a driver does not repeat the run.
report::ViolationRun record_violation(const model::Scenario& scenario, std::uint64_t seed,
                                      std::string reproduce);

// Like record_violation(), but does not verify that the run repeats. That is much faster with a
// driver, whose steps may then come from the step cache. Keeps the messages around the time
// `focus`.
report::ViolationRun record_run(const model::Scenario& scenario, std::uint64_t seed,
                                history::Nanos focus);

}  // namespace holdfast::analysis
