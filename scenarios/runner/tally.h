// Tally: what many runs of one scenario came to, invariant by invariant; adds up in any order.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "reports/check/verdict.h"
#include "reports/history/history.h"
#include "reports/report.h"
#include "scenarios/format/model.h"

namespace holdfast::runner {

struct Tally {
  struct Count {
    std::uint64_t held = 0, violated = 0, not_judged = 0;
    std::optional<std::uint64_t> first_violated_seed = {};
    std::optional<std::uint64_t> first_not_judged_seed = {};
    std::string why_not_judged = {};  // in that run
  };
  // Runs whose worst pair of holders is of one kind.
  struct Kind {
    std::uint64_t runs = 0;
    std::optional<std::uint64_t> first_seed = {};
  };
  std::uint64_t runs = 0, judged = 0, vacuous = 0, out_of_budget = 0, environment_failures = 0;
  std::uint64_t runs_violated = 0;
  std::uint64_t runs_unproved = 0;  // of the violated ones: not by what the file wants to show
  std::uint64_t grants = 0, contended_grants = 0, kernel_events = 0;
  // By lock and client: in how many judged runs the client asked for the lock and never got it.
  std::map<std::pair<std::string, std::string>, std::uint64_t> unserved = {};
  // Clients that `until` found inside their section, while somebody never got the lock: in how many
  // judged runs.
  std::map<std::string, std::uint64_t> cut_short = {};
  // Masters that died for good with no replica promoted, while somebody never got the lock: in how
  // many judged runs.
  std::map<std::string, std::uint64_t> not_replaced = {};
  // Replicas that had a lock's key when they were promoted: in how many judged runs.
  std::map<std::string, std::uint64_t> replaced_with_lock = {};
  // Of faults that strike in some runs only, by their index: in how many judged runs they did.
  std::map<std::size_t, std::uint64_t> struck = {};
  std::array<Count, check::kInvariants> invariants;
  std::array<Kind, check::kBlames> kinds;  // by Blame
  std::optional<std::uint64_t> first_violated_seed = {};
  std::optional<std::uint64_t> first_vacuous_seed = {};  // unproved ones included
  std::string vacuous_because = {};                      // in that run
  std::string environment_failure = {};
  std::uint64_t fingerprints = 0;  // order-free sum over all runs

  void add(const history::History& history, const check::Judgement& judgement);
  void add(const Tally& other);
};

// Whether the file says that the invariant is or can be violated.
bool is_expected(const scenario::Scenario& scenario, check::Invariant violated);

// Holds the tally against the scenario's expectations. What the file names in `expect` (when it
// names nothing: mutual-exclusion) must also have been judged, in the share of runs that
// `min_checked` says.
report::ScenarioResult conclude(const scenario::Scenario& scenario, const std::string& world,
                                std::uint64_t first_seed, const Tally& tally);

}  // namespace holdfast::runner
