// Tests run statistics, their comparison with a scenario's expectations, and the verdict text.
#include "scenarios/src/run/expectations.h"

#include <gtest/gtest.h>

#include <map>

#include "scenarios/src/engine/gate.h"
#include "scenarios/src/run/scenario_runs.h"

namespace holdfast::run {
namespace {

using check::Check;
using check::CheckResult;
using check::RunVerdict;
using check::State;
using engine::Tally;
using model::Expectation;

struct RunOutcome {
  RunVerdict verdict = RunVerdict::violated;
  std::string vacuous_reason = {};
};

report::ScenarioResult concluded(const std::vector<RunOutcome>& runs, Expectation expected) {
  model::Scenario scenario;
  scenario.expect["lease-exclusion"] = expected;
  Tally tally;
  history::History history;
  for (const RunOutcome& run : runs) {
    ++history.setup.seed;
    CheckResult check_result;
    check_result.verdict = run.verdict;
    check_result.vacuous_reason = run.vacuous_reason;
    const bool violated = run.verdict == RunVerdict::violated;
    check_result[Check::lease_exclusion].state = violated ? State::violated : State::held;
    tally.add(run::tally_run(scenario, history, check_result));
  }
  return conclude(scenario, history::World::sim, 1, tally);
}

TEST(Expectations, ViolatedRequiresViolationInEveryRun) {
  EXPECT_TRUE(concluded({{}, {}}, Expectation::violated).met);
  EXPECT_FALSE(concluded({{}, {RunVerdict::no_violation}}, Expectation::violated).met);
}

TEST(Expectations, ViolatedIsNotMetByVacuousViolation) {
  const std::string unmet = "did not occur: B acquired while A is paused";
  const auto result = concluded({{}, {RunVerdict::violated, unmet}}, Expectation::violated);
  EXPECT_FALSE(result.met);
  EXPECT_EQ(result.not_met_reason,
            "expected violated: lease-exclusion in 2 of 2, in 1 of them the scenario did not run "
            "as intended: " +
                unmet);
  EXPECT_EQ(result.checked, 2U);
  EXPECT_EQ(result.vacuous, 0U);
}

TEST(Expectations, CanBeViolatedAcceptsVacuousViolation) {
  EXPECT_TRUE(concluded({{RunVerdict::violated, "x"}}, Expectation::can_be_violated).met);
  EXPECT_FALSE(concluded({{RunVerdict::violated, "x"}}, Expectation::holds).met);
}

TEST(Expectations, OutcomeDoesNotCoverAnotherKindOfFailureOfTheSameHolder) {
  model::Scenario scenario;
  scenario.expect["mutual-exclusion"] = Expectation::violated;
  scenario.outcome_text = "two holders";
  check::Finding finding;
  finding.first_actor = 1;
  finding.first_grant = 1;
  CheckResult run;
  run[Check::mutual_exclusion] = {.state = State::violated, .findings = {finding}};
  run[Check::key_left_behind] = run[Check::validity] = run[Check::mutual_exclusion];
  EXPECT_FALSE(engine::is_unexpected(scenario, run, Check::validity));
  EXPECT_TRUE(engine::is_unexpected(scenario, run, Check::key_left_behind));
}

TEST(Expectations, VacuousRunsAreNotChecked) {
  const RunOutcome vacuous{RunVerdict::vacuous, "fault 1 did not fire"};
  const auto result = concluded({vacuous, {RunVerdict::no_violation}}, Expectation::holds);
  EXPECT_EQ(result.checked, 1U);
  EXPECT_EQ(result.vacuous, 1U);
  EXPECT_EQ(result.not_met_reason, "only 1 of 2 runs checked: fault 1 did not fire");
}

// Returns the result of `of_all` runs without violations. A random fault takes effect in `runs`.
report::ScenarioResult injected_in(int runs, int of_all) {
  model::Scenario scenario;
  scenario.faults.emplace_back().target = "A";
  scenario.faults[0].when.probability_ppm = 100;
  Tally tally;
  for (int i = 0; i < of_all; ++i) {
    history::History history;
    history.setup.seed = static_cast<std::uint64_t>(i) + 1;
    CheckResult check_result;
    if (i < runs) check_result.random_faults = {1};
    check_result.verdict = RunVerdict::no_violation;
    check_result[Check::mutual_exclusion].state = State::held;
    tally.add(run::tally_run(scenario, history, check_result));
  }
  return conclude(scenario, history::World::sim, 1, tally);
}

TEST(Expectations, RandomFaultMustTakeEffectAtLeastOnce) {
  const auto twice = injected_in(2, 20);
  EXPECT_TRUE(twice.met) << twice.not_met_reason;
  EXPECT_NE(twice.verdict_text.find("; F1 took effect in 2 of 20 runs"), std::string::npos)
      << twice.verdict_text;
  const auto never = injected_in(0, 20);
  EXPECT_FALSE(never.met);
  EXPECT_NE(never.not_met_reason.find("fault 1 (pause A"), std::string::npos);
  EXPECT_NE(never.not_met_reason.find("took effect in no run"), std::string::npos);
}

TEST(Expectations, TalliesMergeInAnyOrder) {
  history::History history;
  CheckResult check_result;
  check_result.verdict = RunVerdict::violated;
  Tally parts[2];
  for (std::uint64_t seed : {2U, 1U}) {
    history.setup.seed = seed;
    check_result.vacuous_reason = seed == 1 ? "first" : "second";
    parts[seed - 1].add(run::tally_run({}, history, check_result));
  }
  Tally forwards = parts[0], backwards = parts[1];
  forwards.add(parts[1]);
  backwards.add(parts[0]);
  for (const Tally& sum : {forwards, backwards}) {
    EXPECT_EQ(sum.violated_vacuous, 2U);
    EXPECT_EQ(sum.vacuous_reason, "first");
  }
}

// Returns the result of runs with the given check states for a scenario with `expect`.
report::ScenarioResult run_checked(const std::vector<std::map<Check, State>>& runs,
                                   const std::map<std::string, Expectation>& expect,
                                   const std::string& why = "no contention") {
  model::Scenario scenario;
  scenario.expect = expect;
  Tally tally;
  history::History history;
  for (const auto& states : runs) {
    ++history.setup.seed;
    CheckResult check_result;
    check_result.verdict = RunVerdict::no_violation;
    for (auto& status : check_result.statuses) status.why = why;
    for (const auto& [check, state] : states) {
      check_result[check].state = state;
      if (state == State::violated) check_result.verdict = RunVerdict::violated;
    }
    tally.add(run::tally_run(scenario, history, check_result));
  }
  return conclude(scenario, history::World::sim, 1, tally);
}

TEST(Expectations, ExpectedInvariantsMustBeChecked) {
  using Runs = std::vector<std::map<Check, State>>;
  const Runs nothing(20);
  const auto none = run_checked(nothing, {}, "no client acquired a lock");
  EXPECT_FALSE(none.met);
  EXPECT_EQ(none.not_met_reason,
            "not checked: mutual-exclusion in 20 of 20 (no client acquired a lock)");
  EXPECT_FALSE(none.checks[0].met);
  EXPECT_TRUE(none.checks[1].met) << "the scenario does not list lease-exclusion";
  EXPECT_EQ(
      run_checked(nothing, {{"key-left-behind", Expectation::holds}}, "no lock key").not_met_reason,
      "not checked: key-left-behind in 20 of 20 (no lock key)");
}

TEST(Expectations, TenPercentOfRunsMayBeUnchecked) {
  std::vector<std::map<Check, State>> runs(20, {{Check::mutual_exclusion, State::held}});
  runs[0] = runs[1] = {};
  EXPECT_TRUE(run_checked(runs, {}).met);
  runs[2] = {};
  EXPECT_EQ(run_checked(runs, {}).not_met_reason,
            "not checked: mutual-exclusion in 3 of 20 (no contention)");
}

TEST(Expectations, ListsEveryUnmetExpectation) {
  const auto result = run_checked(
      {{{Check::mutual_exclusion, State::held}},
       {{Check::mutual_exclusion, State::violated}, {Check::key_left_behind, State::violated}}},
      {{"mutual-exclusion", Expectation::holds}});
  EXPECT_EQ(
      result.not_met_reason,
      "unexpected violation: mutual-exclusion in 1 of 2 (seed 2), key-left-behind in 1 of 2 (seed "
      "2), not checked in 1 (no contention)");
}

TEST(Expectations, GroupsIdenticalMismatches) {
  const std::map<Check, State> all_three = {{Check::mutual_exclusion, State::violated},
                                            {Check::lease_exclusion, State::violated},
                                            {Check::key_lost, State::violated}};
  std::map<Check, State> one = all_three;
  one[Check::mutual_exclusion] = one[Check::lease_exclusion] = State::held;
  const std::map<std::string, Expectation> expect = {{"stale-write", Expectation::violated},
                                                     {"token-order", Expectation::violated},
                                                     {"key-left-behind", Expectation::holds},
                                                     {"progress", Expectation::holds}};
  EXPECT_EQ(
      run_checked({one, all_three}, expect).not_met_reason,
      "unexpected violation: mutual-exclusion and lease-exclusion in 1 of 2 (seed 2), "
      "key-lost in 2 of 2 (seed 1); not checked: progress and key-left-behind in 2 of 2 (no "
      "contention); "
      "expected violated: stale-write and token-order in 0 of 2, not checked in 2 (no contention)");
}

TEST(Expectations, VerdictMentionsAGapInTheKeysButNoOtherSharedReason) {
  for (const bool has_gap : {false, true}) {
    history::History history;
    if (has_gap) history.setup.evidence.add_key_gap("REASON");
    CheckResult check_result;
    check_result.verdict = RunVerdict::no_violation;
    for (check::Status& status : check_result.statuses) status.why = "REASON";
    Tally tally;
    tally.add(run::tally_run({}, history, check_result));
    EXPECT_EQ(conclude({}, history::World::sim, 1, tally).verdict_text.ends_with("REASON"),
              has_gap);
  }
}

TEST(Expectations, VerdictPointsToABugBehindDesignLimits) {
  Tally tally;
  history::History history;
  for (history.setup.seed = 2; history.setup.seed <= 4; ++history.setup.seed) {
    CheckResult check_result;
    check_result.verdict = RunVerdict::violated;
    check_result[Check::mutual_exclusion].state = State::violated;
    check::Finding& finding = check_result[Check::mutual_exclusion].findings.emplace_back();
    if (history.setup.seed == 3) finding.harmed = check::Property::mutual_exclusion;
    tally.add(run::tally_run({}, history, check_result));
  }
  const auto result = conclude({}, history::World::sim, 2, tally);
  EXPECT_EQ(result.verdict_text, "violated in 3 of 3; seed 3 shows a bug");
  EXPECT_EQ(result.checks[0].first_violated_seed, 2U);
}

TEST(Expectations, LiveVerdictShowsTheExceptionOfAnUnservedDriver) {
  history::History history;
  history.setup.world = history::World::live;
  history.setup.drivers.emplace_back();
  history::Event failed{.kind = history::Kind::acquire_returned};
  failed.actor = static_cast<history::ActorId>(history.actors.intern("B"));
  failed.resource = static_cast<history::ResourceId>(history.resources.intern("job"));
  history.notes = {"", "connection closed"};
  failed.note = 1;
  history.events.push_back(failed);
  CheckResult check_result;
  check_result.verdict = RunVerdict::no_violation;
  check_result.grants = 1;
  check_result.unserved.push_back({failed.actor, failed.resource});
  Tally tally;
  tally.add(run::tally_run({}, history, check_result));
  EXPECT_TRUE(
      conclude({}, history::World::live, 1, tally).verdict_text.ends_with("[connection closed]"));
}

// A lock that is never granted violates no safety check, so the verdict must point it out.
TEST(Expectations, VerdictListsUnservedClients) {
  Tally tally;
  history::History history;
  for (const char* name : {"A", "B", "C", "D", "E"}) history.actors.intern(name);
  const auto lock = static_cast<history::ResourceId>(history.resources.intern("jobs/42"));
  const auto verdict_after = [&](const std::vector<history::ActorId>& unserved) {
    ++history.setup.seed;
    CheckResult check_result;
    check_result.verdict = RunVerdict::no_violation;
    for (const auto actor : unserved) check_result.unserved.push_back({actor, lock});
    tally.add(run::tally_run({}, history, check_result));
    const std::string text = conclude({}, history::World::sim, 1, tally).verdict_text;
    return text.substr(text.find("grants") + 6);
  };
  EXPECT_EQ(verdict_after({}), "");
  EXPECT_EQ(verdict_after({2}), "; B never got the lock jobs/42 in 1 of 2 runs");
  EXPECT_EQ(verdict_after({2, 3}),
            "; B never got the lock jobs/42 in 2 of 3 runs; C never got the lock jobs/42 in 1 of 3 "
            "runs");
  EXPECT_EQ(verdict_after({1, 2, 3, 4, 5}),
            "; B never got the lock jobs/42 in 3 of 4 runs; C never got the lock jobs/42 in 2 of 4 "
            "runs; other clients missed it less often");
  // The verdict mentions a master that crashed without a failover.
  const auto event = [&history](history::Kind kind, const char* node) {
    const auto id = static_cast<history::NodeId>(history.nodes.intern(node));
    history.events.push_back({.kind = kind, .node = id});
  };
  event(history::Kind::node_crashed, "n1");
  const auto replica = static_cast<history::NodeId>(history.nodes.intern("n1r"));
  history.setup.nodes.push_back({replica, history.events[0].node, false});
  Tally once;
  std::swap(tally, once);
  EXPECT_EQ(verdict_after({2}),
            "; B never got the lock jobs/42; n1 crashed and no replica was promoted");
  event(history::Kind::node_promoted, "n1r");
  tally = {};
  EXPECT_EQ(verdict_after({2}), "; B never got the lock jobs/42");
  tally = {};
  EXPECT_EQ(verdict_after({1, 2, 3, 4, 5}), "; A, B, C and 2 more never got the lock jobs/42");
  // The verdict mentions that the failover lost no key, which explains the absence of a violation.
  history.setup.locks.emplace_back().resource = lock;
  history.events.insert(history.events.begin(),
                        {.kind = history::Kind::key_set, .node = replica, .resource = lock});
  tally = {};
  EXPECT_EQ(verdict_after({}), "; n1r had the lock when it was promoted");
  history.events.insert(history.events.begin() + 1,
                        {.kind = history::Kind::key_expired, .node = replica, .resource = lock});
  tally = {};
  EXPECT_EQ(verdict_after({}), "");
}

}  // namespace
}  // namespace holdfast::run
