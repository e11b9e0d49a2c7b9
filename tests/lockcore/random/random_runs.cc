#include "tests/lockcore/random/random_runs.h"

#include <stdexcept>
#include <variant>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/lockcore/random/lock_core_rules.h"
#include "tests/lockcore/random/random_scenario.h"

namespace holdfast::random {
namespace {

using check::State;

// The position of a run in the table of guarantees.
struct Conditions {
  Deployment servers;
  FaultClasses classes;

  Conditions(const model::Scenario& scenario, const history::History& history)
      : servers(deployment_of(scenario)), classes(fault_classes(scenario, history)) {}
  bool has(FaultClass fault_class) const { return classes[static_cast<std::size_t>(fault_class)]; }
};

Guarantees guarantees(const Conditions& one, std::optional<FaultClass> without = std::nullopt) {
  Guarantees guarantees = kAll;
  for (const Row& row : kGuaranteeTable) {
    if (one.has(row.fault_class) && row.fault_class != without)
      guarantees = guarantees & row.guarantees(one.servers);
  }
  return guarantees;
}

model::Scenario parsed(const std::string& text) {
  auto result = model::parse_text(text, "random.json");
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
    throw std::logic_error(errors->front().text() + "\n" + text);
  }
  return std::get<model::Scenario>(std::move(result));
}

void count(Count& count, State state) {
  if (state == State::held) ++count.held;
  if (state == State::violated) ++count.violated;
}

// Returns true if the scenario has the fault class of `row` and no other class that voids `part`.
bool is_only_cause(const Conditions& one, const Row& row, const CheckedGuarantee& part) {
  return one.has(row.fault_class) && guarantees(one, row.fault_class).*part.guarantees;
}

// Returns the kinds of faults that a counterexample for the class needs.
plan::FaultFilter filter_for(FaultClass fault_class) {
  switch (fault_class) {
    case FaultClass::restart_without_keys:
      return {{"crash", "restart"}};
    case FaultClass::failover:
      return {{"promote", "partition"}};
    case FaultClass::failover_with_skew:
      return {{"promote", "restart"}};  // WAIT needs the other servers back as replicas.
    case FaultClass::keys_lost:
      return {{"flush"}};
    default:
      return {{"clock"}};
  }
}

void record_coverage(Outcome& outcome, const Conditions& one,
                     const check::CheckResult& check_result) {
  for (const Row& row : kGuaranteeTable) {
    Coverage& coverage = outcome.coverage[static_cast<std::size_t>(row.fault_class)]
                                         [static_cast<std::size_t>(one.servers)];
    for (std::size_t i = 0; i < kCheckedGuarantees.size(); ++i) {
      if (is_only_cause(one, row, kCheckedGuarantees[i]))
        count(coverage[i], check_result[kCheckedGuarantees[i].check].state);
    }
  }
}

void record_result(Outcome& outcome, const model::Scenario& scenario,
                   const history::History& history, const check::CheckResult& check_result) {
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    count(outcome.counts[i], check_result.statuses[i].state);
  }
  const auto bug = find_bug(scenario, history, check_result);
  if (!bug || ++outcome.violation_count > 20) return;
  outcome.violations.push_back({history.setup.seed, *bug, scenario.text});
}

}  // namespace

Outcome run_random(std::uint64_t first, std::uint64_t count,
                   const std::optional<std::string>& protocol) {
  Outcome outcome;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const model::Scenario scenario = parsed(random_scenario(seed, protocol));
    simulated::SimRun run(scenario);
    const check::CheckResult& check_result = run.run(seed);
    ++outcome.runs;
    if (check_result.verdict == check::RunVerdict::out_of_budget) {
      ++outcome.out_of_budget;
      continue;
    }
    const Conditions one(scenario, run.history());
    if (guarantees(one) == kAll) ++outcome.fully_guaranteed;
    outcome.grants += check_result.grants;
    outcome.contended_grants += check_result.contended_grants;
    record_result(outcome, scenario, run.history(), check_result);
    record_coverage(outcome, one, check_result);
  }
  return outcome;
}

std::uint64_t find_counterexample(const Row& row, Deployment servers,
                                  const CheckedGuarantee& part) {
  for (std::uint64_t seed = 1; seed <= 100'000; ++seed) {
    model::Scenario scenario =
        parsed(random_scenario(seed, std::nullopt, filter_for(row.fault_class)));
    if (deployment_of(scenario) != servers) continue;
    if (row.fault_class ==
        FaultClass::failover_with_skew) {  // The result of hours of slight drift.
      scenario.servers.back().clock_offset = scenario.lock.options.ttl / 2;
    }
    // WAIT must succeed again within the old lease, which is mostly shorter than Redis's delay.
    for (auto& server : scenario.servers) server.repl_diskless_sync_delay = {};
    simulated::SimRun run(scenario);
    if (run.run(seed)[part.check].state != State::violated) continue;
    if (is_only_cause(Conditions(scenario, run.history()), row, part)) return seed;
  }
  return 0;
}

}  // namespace holdfast::random
