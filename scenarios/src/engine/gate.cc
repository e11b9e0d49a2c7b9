#include "scenarios/src/engine/gate.h"

#include <algorithm>

#include "reports/check/finding_name.h"
#include "reports/check/thresholds.h"
#include "scenarios/src/engine/related_violations.h"
#include "scenarios/src/model/gaps.h"

namespace holdfast::engine {
namespace {

using check::Check;
using model::Expectation;
using model::Scenario;
using Reason = ScenarioFailure::Reason;

// Returns true if "expect" names the finding's cause or design limit, and allows it.
bool expects_cause(const Scenario& scenario, const check::Finding& finding) {
  return std::ranges::any_of(scenario.expect_causes, [&](const auto& entry) {
    return entry.second != Expectation::holds &&
           check::FindingName::in_expect(entry.first).covers(finding);
  });
}

bool allows(const Scenario& scenario, std::string_view check) {
  return scenario.expected(check).value_or(Expectation::holds) != Expectation::holds;
}

// Returns true if a correct lock can have this harm, too. A bug could then hide behind it.
bool can_be_excused(Check harm) {
  return harm != Check::library_crash && harm != Check::loss_notification &&
         harm != Check::undisturbed_hold;
}

// Returns true if a violation in `runs` of the checked runs is too rare for the expectation.
// "violated" needs one in every run, and each of them must have gone as the scenario intends.
bool is_missing(Expectation expected, std::uint64_t runs, const Tally& tally) {
  if (expected == Expectation::holds) return false;
  const bool is_always = runs == tally.checked && tally.violated_vacuous == 0;
  return runs == 0 || (expected == Expectation::violated && !is_always);
}

bool is_enough(const Scenario& scenario, std::uint64_t checked, std::uint64_t of) {
  return static_cast<double>(checked) >= scenario.min_checked * static_cast<double>(of);
}

// Returns true if the check must be checked, but was in fewer than "min_checked" of the runs.
bool is_rarely_checked(const Scenario& scenario, Check check, const Tally& tally) {
  const auto is_checked = [&](Check one) {
    return is_enough(scenario, tally[one].held + tally[one].violated, tally.checked);
  };
  if (is_checked(check)) return false;
  if (!scenario.expect.empty() || !tally.named.empty()) {
    return scenario.expected(name(check)).has_value();
  }
  if (scenario.application) return true;

  // Without "expect", clients must contend. It is also enough that they have acquired and released
  // the lock, because the clients of some scenarios contend only if the lock is broken.
  return check == Check::mutual_exclusion &&
         !(is_checked(Check::progress) && is_checked(Check::key_left_behind));
}

std::optional<Reason> judge_check(const Scenario& scenario, history::World world, Check check,
                                  const Tally& tally) {
  if (tally[check].first_unexpected_seed) return Reason::unexpected_harm;
  if (tally[check].first_unnamed_bug_seed) return Reason::unnamed_bug;

  // A file that was written for many seeds cannot require a rare violation of its one live run.
  const Expectation expected = scenario.expected(name(check)).value_or(Expectation::holds);
  const bool is_optional = expected == Expectation::can_be_violated &&
                           world == history::World::live && !scenario.lists_worlds;
  const bool is_any_block = check == Check::progress && scenario.expects_blocked_lock;
  const std::uint64_t runs = is_any_block ? tally.runs_blocked : tally[check].violated;
  if (!is_optional && is_missing(expected, runs, tally)) return Reason::missing_harm;
  if (!is_any_block && is_rarely_checked(scenario, check, tally)) return Reason::rarely_checked;
  return std::nullopt;
}

// Returns true if a fault with a "probability" took effect in no run. Recorded faults count as one
// for each kind, and the first of them stands for the others.
bool is_idle(const Scenario& scenario, std::size_t index, const Tally& tally) {
  const model::FaultSpec& fault = scenario.faults[index];
  if (!fault.is_recorded) return fault.when.probability_ppm && !tally.random_faults.contains(index);
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const bool is_alike = scenario.faults[i].is_recorded && scenario.faults[i].same_kind(fault);
    if (is_alike && (i < index || tally.random_faults.contains(i))) return false;
  }
  return true;
}

}  // namespace

int exit_code(const Ending& ending) {
  if (ending.was_interrupted) return kInterrupted;
  if (ending.has_environment_failure) return kEnvironmentFailure;
  return ending.has_passed ? kOk : kFailed;
}

bool is_unnamed_bug(const Scenario& scenario, const check::Finding& finding) {
  if (!finding.is_bug() || scenario.accepts(finding) || expects_cause(scenario, finding)) {
    return false;
  }
  // Some causes are also checks.
  if (finding.cause != check::Cause::none && allows(scenario, finding.entry().name)) return false;

  // An application has no design limits.
  return !allows(scenario, name(finding.check)) || !scenario.expect_causes.empty() ||
         (!scenario.application && can_be_excused(finding.check));
}

bool is_unexpected(const Scenario& scenario, const check::CheckResult& run, Check check,
                   std::span<const check::Finding> findings) {
  if (run[check].state != check::State::violated) return false;
  if (const auto listed = scenario.expected(name(check))) return listed == Expectation::holds;
  if (is_only_a_warning(check) || is_cause_or_effect(run, expected_outcome(scenario), check)) {
    return false;
  }

  // Naming a cause allows what that does to the keys. Harm to a caller must be named itself.
  const auto is_allowed = [&](const check::Finding& one) {
    const bool is_title_of_harm = one.is(check::Cause::none) && !one.suffix.empty();  // A crash.
    const bool is_harm = property_of(check) != check::Property::none && !is_title_of_harm;
    return one.check != check || (!is_harm && expects_cause(scenario, one));
  };
  return findings.empty() || !std::ranges::all_of(findings, is_allowed);
}

Duration longest_blocked_time(const Scenario& scenario) {
  const FullLockOptions& lock = scenario.lock.options;
  const Duration intended = scenario.lock.is_left_to_expire ? lock.ttl : lock.min_hold;
  // With the defaults of Sentinel and of most libraries, a failover or a crash blocks for less.
  return scenario.max_blocked.value_or(intended + std::chrono::minutes(1));
}

Duration least_blocked_time(const Scenario& scenario) {
  const Duration negligible(check::negligible_blocked_time(scenario.lock.options.ttl.count()));
  return std::min(scenario.max_blocked.value_or(negligible), longest_blocked_time(scenario));
}

bool has_blocked_lock(const Scenario& scenario, const check::CheckResult& run) {
  return run[Check::progress].state == check::State::violated || !run.starved.empty() ||
         Duration(run.measured.blocked) > least_blocked_time(scenario);
}

std::vector<ScenarioFailure> judge_scenario(const Scenario& scenario, history::World world,
                                            const Tally& tally) {
  std::vector<ScenarioFailure> failures;
  if (tally.environment_failures > 0) {
    failures.push_back({Reason::environment});
  } else if (!is_enough(scenario, tally.checked, tally.totals.runs)) {
    failures.push_back({Reason::too_few_runs});
  }
  if (gap_touching_runs(scenario, world == history::World::live) != nullptr) {
    failures.push_back({Reason::known_gap});
  }

  // "No violation" means nothing if a fault never took effect.
  const bool seems_safe = tally.checked > 0 && tally.runs_violated == 0;
  for (std::size_t i = 0; seems_safe && i < scenario.faults.size(); ++i) {
    if (is_idle(scenario, i, tally)) failures.push_back({.reason = Reason::idle_fault, .fault = i});
  }

  for (const Check check : applicable_checks(scenario)) {
    if (const auto reason = judge_check(scenario, world, check, tally)) {
      failures.push_back({*reason, check});
    }
  }
  for (const auto& [cause, expected] : scenario.expect_causes) {
    const std::uint64_t runs = tally.named.contains(cause) ? tally.named.at(cause) : 0;
    if (expected == Expectation::holds ? runs > 0 : is_missing(expected, runs, tally)) {
      failures.push_back({.reason = Reason::wrong_cause, .cause = cause});
    }
  }
  if (scenario.max_blocked && Duration(tally.blocked) > *scenario.max_blocked &&
      !scenario.expects_blocked_lock) {
    failures.push_back({Reason::blocked_too_long});
  }
  if (!tally.uncaught_control.empty()) failures.push_back({Reason::uncaught_control});
  return failures;
}

bool fails_test(const Scenario& lock_file, const check::Finding& finding, bool is_strict,
                bool is_asked_for) {
  return is_asked_for || ((finding.is_bug() || is_strict) && !lock_file.accepts(finding));
}

std::optional<Gap> why_untested(const Coverage& coverage) {
  const Totals& totals = coverage.totals;
  if (coverage.is_replay) return std::nullopt;
  if (!coverage.was_planned) return Gap::not_planned;
  if (coverage.unfinished_runs == totals.runs) return Gap::no_finished_run;
  if (totals.grants + totals.jobs == 0) return Gap::no_grant;
  if (totals.contended_grants + totals.jobs == 0) return Gap::no_contention;
  if (coverage.lacks_sites && coverage.unfinished_runs == 0) return Gap::no_command;
  if (!coverage.checked_any_property) return Gap::no_property;
  return std::nullopt;
}

std::optional<Gap> why_incomplete(const Coverage& coverage) {
  if (coverage.has_ended_early) return std::nullopt;
  if (!coverage.was_planned) return Gap::not_planned;
  if (coverage.planned_not_run > 0) return Gap::runs_left;
  if (coverage.planned_unfinished > 0) return Gap::runs_too_long;
  if (coverage.is_replay) return std::nullopt;
  if (coverage.lacks_application_check) return Gap::no_evidence;
  if (coverage.planned == 0) return Gap::empty_plan;
  return std::nullopt;
}

bool fails_as_a_whole(const Coverage& coverage, bool has_failing_part, bool has_no_limits) {
  if (has_no_limits || why_incomplete(coverage)) return true;
  return !has_failing_part && (coverage.has_ended_early || why_untested(coverage));
}

}  // namespace holdfast::engine
