#include "scenarios/src/analysis/expectations.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <vector>

#include "reports/check/thresholds.h"
#include "reports/explain/explain.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/related_violations.h"
#include "scenarios/src/analysis/verdict_text.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/read/lock_file.h"

namespace holdfast::analysis {

using check::Check;
using model::Expectation;
using model::Scenario;
using report::CheckCount;
using report::grouped;
using report::ScenarioResult;

namespace {

// Returns true if a check's counts satisfy its expectation. "violated" needs a violation in
// every checked run, each of which must have gone as the scenario intended.
bool met(Expectation expectation, const RunStatistics::Count& count,
         const RunStatistics& statistics) {
  switch (expectation) {
    case Expectation::violated:
      return statistics.checked > 0 && count.violated == statistics.checked &&
             statistics.violated_vacuous == 0;
    case Expectation::can_be_violated:
      return count.violated > 0;
    default:
      return count.violated == 0;
  }
}

// The ways in which a check can miss its expectation, in the order in which they are reported.
enum class Mismatch : std::uint8_t { unexpected, not_checked, not_always, never };
constexpr std::array kMismatchNames = {"unexpected violation", "not checked", "expected violated",
                                       "expected can-be-violated"};

Mismatch mismatch_of(Expectation unmet) {
  if (unmet == Expectation::holds) return Mismatch::unexpected;
  return unmet == Expectation::violated ? Mismatch::not_always : Mismatch::never;
}

// Collects unmet expectations and groups the checks that failed in the same way.
class Mismatches {
 public:
  void add(Mismatch kind, const std::string& frequency, std::string_view name) {
    auto& groups = kinds_[kind];
    const auto same = std::ranges::find(groups, frequency, &Group::frequency);
    Group& group = same == groups.end() ? groups.emplace_back(Group{frequency}) : *same;
    group.names.emplace_back(name);
  }

  // Returns, for example, "unexpected violation: progress and key-lost in 9 of 10 (seed 1)".
  std::string text() const {
    std::string text;
    for (const auto& [kind, groups] : kinds_) {
      text += fmt::format("{}{}: ", text.empty() ? "" : "; ",
                          kMismatchNames[static_cast<std::size_t>(kind)]);
      for (const Group& group : groups) {
        text += (&group == &groups.front() ? "" : ", ") + report::listed(group.names) + " in " +
                group.frequency;
      }
    }
    return text;
  }

 private:
  struct Group {
    std::string frequency;
    std::vector<std::string> names = {};
  };
  std::map<Mismatch, std::vector<Group>> kinds_;
};

std::string out_of_checked(std::uint64_t count, const RunStatistics& statistics) {
  return fmt::format("{} of {}{}", grouped(count), grouped(statistics.checked),
                     statistics.checked == statistics.runs ? "" : " checked");
}

// Describes the runs that missed an expectation, as in "9 of 10 (seed 1)".
std::string how_often_violated(Expectation expectation, const CheckCount& count,
                               const BatchResult& batch) {
  const RunStatistics& statistics = batch.statistics;
  std::string text = out_of_checked(count.violated, statistics);
  if (expectation == Expectation::violated && statistics.violated_vacuous > 0) {
    text += fmt::format(", in {} of them the scenario did not run as intended: {}",
                        grouped(statistics.violated_vacuous), batch.vacuous_reason);
  }
  if (expectation == Expectation::holds) {
    text += fmt::format(" (seed {})", count.first_violated_seed.value_or(0));
  }
  if (count.not_checked > 0) {
    text += fmt::format(", not checked in {} ({})", grouped(count.not_checked),
                        count.not_checked_reason);
  }
  return text;
}

bool is_checked_enough(const Scenario& scenario, const RunStatistics::Count& count,
                       const RunStatistics& statistics) {
  const auto checked = static_cast<double>(count.held + count.violated);
  return checked >= scenario.min_checked * static_cast<double>(statistics.checked);
}

// Returns true if the scenario fails when `check` is checked in too few runs. That applies to each
// check in `expect`. Without `expect`, it applies to mutual-exclusion, so that the runs test
// something. A lock that was acquired and released is exempt, because the clients of some scenarios
// contend only if the lock is broken.
bool must_be_checked(const Scenario& scenario, Check check, const RunStatistics& statistics) {
  if (!scenario.expect.empty() || !statistics.named.empty()) {
    return scenario.expect.contains(std::string(name(check)));
  }
  if (scenario.application) return true;

  const auto was_checked = [&](Check other) {
    return is_checked_enough(scenario, statistics.checks[static_cast<std::size_t>(other)],
                             statistics);
  };
  const bool was_used = was_checked(Check::progress) && was_checked(Check::key_left_behind);
  return check == Check::mutual_exclusion && !was_used;
}

// Returns true if the check does not apply to the scenario, for example a workload check that no
// guarded resource declares, or a check for drivers in a scenario without any.
bool is_undeclared(const Scenario& scenario, Check check) {
  const bool is_expected = scenario.expect.contains(std::string(name(check)));
  if (scenario.application) {
    return !is_expected && std::ranges::count(application_checks(scenario), name(check)) == 0;
  }
  if (check::info(check).needs(check::kApplication)) return !is_expected;
  if (check::info(check).needs(check::kDriver)) {
    return !uses_drivers(scenario) && !is_expected;
  }
  if (check == check::Check::slow_handover) return !checks_handover(scenario);
  if (!check::info(check).needs(check::kDeclaration)) return false;
  return std::ranges::none_of(scenario.guarded, [&](const auto& guarded) {
    return std::ranges::count(guarded.checked_by, name(check)) > 0;
  });
}

// Returns the check's row of the result. Adds it to `mismatches` if it missed its expectation
// or was checked too rarely.
CheckCount count_of(const Scenario& scenario, Check check, const BatchResult& batch,
                    history::World world, Mismatches& mismatches) {
  const RunStatistics& statistics = batch.statistics;
  const RunStatistics::Count& counted = statistics.checks[static_cast<std::size_t>(check)];
  const auto found = scenario.expect.find(std::string(name(check)));
  const bool is_covered = counted.violated > 0 && !counted.first_unrelated_seed;
  Expectation expected = is_covered ? Expectation::can_be_violated : Expectation::holds;
  if (found != scenario.expect.end()) expected = found->second;
  if (expected == Expectation::outcome) expected = Expectation::violated;

  // In a suite, the expected harm of a design limit must not hide a bug with the same harm.
  const bool hides_bug = has_lock_file(scenario) && counted.first_bug_seed;
  if (hides_bug) expected = Expectation::holds;

  CheckCount count;
  count.check = check;
  count.expected = model::kExpectationNames.word(expected);
  count.held = counted.held;
  count.violated = counted.violated;
  count.not_checked = counted.not_checked;
  count.not_checked_reason = batch.not_checked_reasons[static_cast<std::size_t>(check)];
  count.first_bug_seed = counted.first_bug_seed;
  count.first_violated_seed = expected == Expectation::holds && !is_covered
                                  ? counted.first_unrelated_seed
                                  : counted.first_violated_seed;
  if (hides_bug) count.first_violated_seed = counted.first_bug_seed;

  const bool is_warning = (check == Check::printed_overlap || check == Check::lock_misuse) &&
                          found == scenario.expect.end();
  // A file that was written for many seeds cannot require a rare violation of its one live run.
  const bool is_optional = expected == Expectation::can_be_violated &&
                           world == history::World::live && !scenario.lists_worlds;
  count.met = is_warning || is_optional || met(expected, counted, statistics);
  if (!count.met) {
    mismatches.add(mismatch_of(expected), how_often_violated(expected, count, batch), name(check));
  } else if (must_be_checked(scenario, check, statistics) &&
             !is_checked_enough(scenario, counted, statistics)) {
    count.met = false;
    mismatches.add(Mismatch::not_checked,
                   fmt::format("{} ({})", out_of_checked(count.not_checked, statistics),
                               count.not_checked_reason),
                   name(check));
  }
  return count;
}

// Returns true if fault number `index` has a `probability` and took effect in no run, or if it is
// the first fault of a trace of which no fault ever took effect.
bool lacks_required_effect(const Scenario& scenario, std::size_t index,
                           const RunStatistics& statistics) {
  const model::FaultSpec& fault = scenario.faults[index];
  if (!fault.in_trace) {
    return fault.when.probability_ppm && !statistics.random_faults.contains(index);
  }

  // A trace is reported once, at its first fault.
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const bool same_trace = scenario.faults[i].in_trace && scenario.faults[i].same_kind(fault);
    if (same_trace && (i < index || statistics.random_faults.contains(i))) return false;
  }
  return true;
}

// Sets `checks`, `met` and `not_met_reason` of the result.
void evaluate_expectations(const Scenario& scenario, const BatchResult& batch,
                           ScenarioResult& result) {
  const RunStatistics& statistics = batch.statistics;
  const auto fail = [&](const std::string& why) {
    result.not_met_reason += (result.not_met_reason.empty() ? "" : "; ") + why;
  };

  // Enough of the runs must have been checked.
  if (statistics.environment_failures > 0) {
    fail("the environment failed: " + batch.environment_failure);
  } else if (static_cast<double>(statistics.checked) <
             scenario.min_checked * static_cast<double>(statistics.runs)) {
    std::string why =
        fmt::format("only {} of {} runs checked", statistics.checked, statistics.runs);
    if (statistics.vacuous > 0) why += ": " + batch.vacuous_reason;
    if (statistics.out_of_budget > 0) {
      why += fmt::format(
          ", {} out of budget (more than {} events, or a loop in which no time passes; shorten the "
          "scenario or raise --max-events)",
          statistics.out_of_budget, grouped(scenario.max_events));
    }
    fail(why);
  }

  // "No violation" means nothing if a random fault never took effect.
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    if (statistics.checked == 0 || statistics.runs_violated > 0) break;
    if (!lacks_required_effect(scenario, i, statistics)) continue;
    fail(fmt::format("fault {} ({}) took effect in no run", i + 1, scenario.faults[i].describe()));
  }

  // Each check must meet its expectation.
  Mismatches mismatches;
  for (std::size_t i = 0; i < check::kChecks; ++i) {
    if (is_undeclared(scenario, static_cast<Check>(i))) continue;
    result.checks.push_back(
        count_of(scenario, static_cast<Check>(i), batch, result.world, mismatches));
  }
  for (const auto& [name, expected] : scenario.expect_causes) {
    const std::uint64_t runs = statistics.named.contains(name) ? statistics.named.at(name) : 0;
    if (!met(expected, {.violated = runs}, statistics)) {
      mismatches.add(mismatch_of(expected), out_of_checked(runs, statistics), name);
    }
  }
  // If no run was checked, the reason above already explains every mismatch.
  const std::string text = mismatches.text();
  if (!text.empty() && (statistics.checked > 0 || result.not_met_reason.empty())) fail(text);
  result.met = result.not_met_reason.empty();
}

// Returns an "expect" that the runs meet, as JSON, or "" if they fail for another reason as well.
std::string fitting_expect(Scenario scenario, const BatchResult& batch) {
  scenario.expect.clear();
  scenario.expect_causes.clear();
  std::string members;
  for (const Check check : check::kBySeverity) {
    const auto& count = batch.statistics.checks[static_cast<std::size_t>(check)];
    if (count.violated == 0) continue;
    const bool always = met(Expectation::violated, count, batch.statistics);
    const Expectation fitting = always ? Expectation::violated : Expectation::can_be_violated;
    scenario.expect.emplace(name(check), fitting);
    members += fmt::format(R"({} "{}": "{}")", members.empty() ? "" : ",", name(check),
                           model::kExpectationNames.word(fitting));
  }

  ScenarioResult result;
  evaluate_expectations(scenario, batch, result);
  return result.met ? R"("expect": {)" + members + " }" : "";
}

}  // namespace

bool is_expected(const Scenario& scenario, const check::CheckResult& run, Check violated) {
  if (is_cause_or_effect(run, expected_outcome(scenario), violated)) return true;
  const auto found = scenario.expect.find(std::string(check::name(violated)));
  return found != scenario.expect.end() && found->second != Expectation::holds;
}

ScenarioResult conclude(const Scenario& scenario, history::World world, std::uint64_t first_seed,
                        const BatchResult& batch) {
  const RunStatistics& statistics = batch.statistics;
  ScenarioResult result;
  result.name = scenario.name;
  result.description = scenario.description;
  if (result.description.empty() && scenario.has_default_clients) {
    result.description = "The default workload";
  }
  if (!scenario.overrides.empty()) {
    result.description += fmt::format(" (with{})", model::as_options(scenario.overrides));
  }
  result.file = scenario.file;
  result.source = scenario.source;
  result.text = scenario.text;
  if (const std::string& file = scenario.lock.origin.file; has_lock_file(scenario)) {
    result.text += "\n// " + file + "\n" + model::read_text_file(file).value_or("");
  }
  result.is_fenced = !scenario.guarded.empty() &&
                     std::ranges::all_of(scenario.guarded, &model::GuardedSpec::fencing);
  result.world = world;

  result.first_seed = first_seed;
  result.runs = statistics.runs;
  result.checked = statistics.checked;
  result.vacuous = statistics.vacuous;
  result.out_of_budget = statistics.out_of_budget;
  result.environment_failures = statistics.environment_failures;
  result.environment_failure = batch.environment_failure;
  result.missed_facts = statistics.missed_facts;
  result.grants = statistics.grants;
  result.contended_grants = statistics.contended_grants;
  result.kernel_events = statistics.kernel_events;
  result.vacuous_reason = batch.vacuous_reason;
  result.unmet_requirement = batch.unmet_requirement;
  if (batch.unused > check::negligible_unused_time(scenario.lock.options.ttl.count())) {
    result.unused = batch.unused;
  }

  result.expectation_text = expectation_text(scenario);
  evaluate_expectations(scenario, batch, result);
  if (!result.met) result.fitting_expect = fitting_expect(scenario, batch);
  result.starved = statistics.runs_violated == 0 && !statistics.starved.empty();
  result.verdict_text = verdict_text(scenario, result, statistics);

  // Without contention or evidence about keys, "no violation" covers less than a reader would
  // assume.
  const CheckCount& exclusion = result.checks.front();
  if (result.met && scenario.expect.empty() && exclusion.held == 0 && statistics.checked > 0) {
    result.verdict_text += "; mutual-exclusion not checked: " + exclusion.not_checked_reason;
  }
  constexpr auto kBacked = static_cast<std::size_t>(Check::key_lost);
  constexpr auto kLeak = static_cast<std::size_t>(Check::key_left_behind);
  if (batch.had_key_gap[kBacked] && batch.had_key_gap[kLeak]) {
    result.verdict_text += scenario.is_redis() ? "; lock keys not checked: " : "; ";
    result.verdict_text += batch.not_checked_reasons[kBacked];
  }
  if (batch.ttl_margin > 0) result.verdict_text += "; " + ttl_margin_text(batch.ttl_margin);
  for (const std::string& warning : batch.version_warnings) result.verdict_text += "; " + warning;
  result.has_warning = !batch.version_warnings.empty();
  if (scenario.lock.protocol() && result.grants == 0 && result.checked > 0) {
    result.verdict_text += uncontended_failure_text(scenario);
  }
  return result;
}

}  // namespace holdfast::analysis
