// Counters over many runs of one scenario. The totals do not depend on the order of the runs.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "reports/check/checker.h"
#include "reports/history/history.h"
#include "scenarios/src/analysis/related_violations.h"

namespace holdfast::analysis {

struct RunStatistics {
  struct Count {
    std::uint64_t held = 0, violated = 0, not_checked = 0;
    std::optional<std::uint64_t> first_violated_seed = {};
    std::optional<std::uint64_t> first_not_checked_seed = {};
    // The first seed whose violation was neither a cause nor an effect of the expected outcome.
    std::optional<std::uint64_t> first_unrelated_seed = {};
    std::optional<std::uint64_t> first_bug_seed = {};
  };
  std::uint64_t runs = 0, checked = 0, vacuous = 0, out_of_budget = 0, environment_failures = 0;
  std::uint64_t runs_violated = 0;
  std::uint64_t violated_vacuous = 0;  // Violated runs that would otherwise have been vacuous.
  std::uint64_t missed_facts = 0;      // Finished runs that lack an entry of `requires`.
  std::uint64_t grants = 0, contended_grants = 0, kernel_events = 0;
  // Each map counts checked runs. This one counts, by lock and client, the runs in which the client
  // requested the lock and never acquired it.
  std::map<std::pair<std::string, std::string>, std::uint64_t> unserved = {};
  // By client: see CheckResult::starved.
  std::map<std::string, std::uint64_t> starved = {};
  // By client: it was in a critical section at the time limit, and some client was unserved.
  std::map<std::string, std::uint64_t> timed_out = {};
  // By master: it stayed down without a failover, and some client was unserved.
  std::map<std::string, std::uint64_t> down_without_failover = {};
  // By replica: it had a lock key when it was promoted.
  std::map<std::string, std::uint64_t> promoted_with_key = {};
  // By index (from 0) of a fault with a `probability`: it took effect.
  std::map<std::size_t, std::uint64_t> random_faults = {};
  std::array<Count, check::kChecks> checks;
  // By each cause that `expect` names, such as "pause": a finding had that cause.
  std::map<std::string, std::uint64_t> named = {};
  std::optional<std::uint64_t> first_vacuous_seed = {};  // Includes violated_vacuous runs.
  std::uint64_t fingerprints = 0;                        // An order-independent hash of all runs.

  // Counts one run. If `scenario` is null, every violation counts as unexpected.
  void add(const history::History& history, const check::CheckResult& check_result,
           const model::Scenario* scenario = nullptr);
  void add(const RunStatistics& other);

 private:
  void add_checks(const history::History& history, const check::CheckResult& check_result,
                  const model::Scenario* scenario);
};

}  // namespace holdfast::analysis
