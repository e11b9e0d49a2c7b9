// Simulates many trials and keeps the best example of each group of violations. Trials are numbered
// and independent, so the result does not depend on how they are divided among threads or shards.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/analysis/batch_runner.h"
#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/commands/explore/random_faults.h"

namespace holdfast::explore {

// Polled between runs, by several threads. Returns true if the work must end.
using ShouldStop = std::function<bool()>;

struct SearchOptions {
  bool exhaustive = false;
  FaultFilter filter = {};
  std::optional<check::Invariant> invariant = {};  // If set, other violations are ignored.
  std::uint64_t seed = 1;                          // Selects the random trials.
  // The search runs the trials of `share` below `runs`.
  std::uint64_t runs = std::numeric_limits<std::int64_t>::max();
  analysis::Share share = {};
  unsigned jobs = 1;
  ShouldStop should_stop = [] { return false; };
  // Called after each run, on the thread that ran it, with the violations that count as findings.
  std::function<void(const std::vector<analysis::Violation>&)> on_run = [](const auto&) {};
  // Called often after the search, by several threads, with a text such as "shrinking
  // bug-short-ttl".
  std::function<void(const std::string&)> on_progress = [](const auto&) {};
};

struct Example {
  std::string trial;  // See trial_text(). It may come from a shard.
  check::Invariant invariant = check::Invariant::mutual_exclusion;
  // Lower is better: another bug that may have caused it, the need for shrinking, a second cause,
  // severity, faults, events, and the trial's number.
  std::array<std::uint64_t, 7> rank = {};
  std::uint64_t first_run = 0;  // The first trial of the whole group, counted from 1.
  bool is_fixed = false;        // It is one of fixed_trials().
};

struct SearchResult {
  std::uint64_t runs = 0;
  std::uint64_t unfinished = 0;  // Trials that were invalid or exceeded the event budget.
  std::uint64_t grants = 0, contended_grants = 0;
  std::map<std::string, std::uint64_t> faults = {};   // How often each kind of fault fired.
  std::map<std::string, std::uint64_t> checked = {};  // How many runs checked each invariant.
  std::map<std::string, Example> examples = {};       // By Violation::group().
  // If an exhaustive search ended early, the number of faults that it was placing.
  std::size_t incomplete_depth = std::numeric_limits<std::size_t>::max();
  history::Nanos ttl_margin = 0;  // The largest CheckResult::ttl_margin.
  std::string key_gap = {};       // Why some run had no evidence about the keys, if one had none.

  void add(const SearchResult& other);
};

SearchResult search(const Subject& subject, const SearchOptions& options);

}  // namespace holdfast::explore
