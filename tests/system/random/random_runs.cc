#include "tests/system/random/random_runs.h"

#include <stdexcept>
#include <variant>

#include "scenarios/format/parse.h"
#include "scenarios/runner/sim_run.h"
#include "tests/system/random/random_scenario.h"

namespace holdfast::random {
namespace {

using check::Invariant;
using check::State;

Guarantees guarantees(const RandomScenario& one, std::optional<FaultClass> without = std::nullopt) {
  Guarantees guarantees = kAll;
  for (const Row& row : kGuaranteeTable) {
    if (one.has(row.fault_class) && row.fault_class != without)
      guarantees = guarantees & row.guarantees(one.servers);
  }
  return guarantees;
}

// Returns true if the lock core guarantees `invariant` under the scenario's faults.
bool is_guaranteed(Invariant invariant, const RandomScenario& one,
                   const check::CheckResult& check_result) {
  const Guarantees kept = guarantees(one);
  switch (invariant) {
    case Invariant::non_owner_write:
    case Invariant::zombie_renewal:
    case Invariant::leak:
    case Invariant::loss_notification:
    case Invariant::bounded_calls:
      return true;
    case Invariant::lease_exclusion:
      return kept.lease_exclusion;
    case Invariant::quorum_backed:
    case Invariant::validity:
    case Invariant::truthful_outcome:
      return kept.quorum_backed;
    case Invariant::progress:
      return kept.quorum_backed && one.avoids_livelock;
    case Invariant::token_order:
      return kept.order;
    case Invariant::stale_write:
      return one.fenced && check_result[Invariant::token_order].state == State::held;
    default:
      return false;  // No lease lock can guarantee the remaining invariants.
  }
}

scenario::Scenario parsed(const RandomScenario& one) {
  // The path determines where protocol files are looked up.
  auto result =
      scenario::parse_text(one.text, HOLDFAST_SOURCE_DIR "/scenarios/catalogue/random.json");
  if (const auto* errors = std::get_if<std::vector<scenario::ParseError>>(&result)) {
    throw std::logic_error(errors->front().text() + "\n" + one.text);
  }
  return std::get<scenario::Scenario>(std::move(result));
}

void count(Count& count, State state) {
  if (state == State::held) ++count.held;
  if (state == State::violated) ++count.violated;
}

// Returns true if the scenario has the fault class of `row` and no other class that voids `part`.
bool is_only_cause(const RandomScenario& one, const Row& row, const CheckedGuarantee& part) {
  return one.has(row.fault_class) && guarantees(one, row.fault_class).*part.guarantees;
}

void record_coverage(Outcome& outcome, const RandomScenario& one,
                     const check::CheckResult& check_result) {
  for (const Row& row : kGuaranteeTable) {
    Coverage& coverage = outcome.coverage[static_cast<std::size_t>(row.fault_class)]
                                         [static_cast<std::size_t>(one.servers)];
    for (std::size_t i = 0; i < kCheckedGuarantees.size(); ++i) {
      if (is_only_cause(one, row, kCheckedGuarantees[i]))
        count(coverage[i], check_result[kCheckedGuarantees[i].invariant].state);
    }
  }
}

void record_result(Outcome& outcome, const RandomScenario& one, std::uint64_t seed,
                   const check::CheckResult& check_result) {
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    const auto invariant = static_cast<Invariant>(i);
    const State state = check_result[invariant].state;
    count(outcome.counts[i], state);
    if (state != State::violated) continue;
    if (!is_guaranteed(invariant, one, check_result)) continue;
    ++outcome.violation_count;
    if (outcome.violations.size() < 20) outcome.violations.push_back({seed, invariant, one.text});
  }
}

}  // namespace

Outcome run_random(std::uint64_t first, std::uint64_t count,
                   const std::optional<std::string>& protocol) {
  Outcome outcome;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const RandomScenario one = random_scenario(seed, protocol);
    const scenario::Scenario scenario = parsed(one);
    runner::SimRun run(scenario);
    const check::CheckResult& check_result = run.run(seed);
    ++outcome.runs;
    if (check_result.verdict == check::RunVerdict::out_of_budget) {
      ++outcome.out_of_budget;
      continue;
    }
    if (guarantees(one) == kAll) ++outcome.fully_guaranteed;
    outcome.grants += check_result.grants;
    outcome.contended_grants += check_result.contended_grants;
    record_result(outcome, one, seed, check_result);
    record_coverage(outcome, one, check_result);
  }
  return outcome;
}

std::uint64_t find_counterexample(const Row& row, Deployment servers,
                                  const CheckedGuarantee& part) {
  for (std::uint64_t seed = 1; seed <= 100'000; ++seed) {
    const RandomScenario one = random_scenario(seed, std::nullopt);
    if (one.servers != servers || !is_only_cause(one, row, part)) continue;
    const scenario::Scenario scenario = parsed(one);
    runner::SimRun run(scenario);
    if (run.run(seed)[part.invariant].state == State::violated) return seed;
  }
  return 0;
}

}  // namespace holdfast::random
