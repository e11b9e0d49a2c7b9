// What many runs come to, held against a file's expectations.
#include "scenarios/runner/tally.h"

#include <gtest/gtest.h>

#include <map>

namespace holdfast::runner {
namespace {

using check::Invariant;
using check::Judgement;
using check::RunVerdict;
using check::State;
using scenario::Expectation;

struct RunOutcome {
  RunVerdict verdict = RunVerdict::violated;
  std::string vacuous_because = {};
};

report::ScenarioResult concluded(const std::vector<RunOutcome>& runs, Expectation expected) {
  scenario::Scenario scenario;
  scenario.expect["lease-exclusion"] = expected;
  Tally tally;
  history::History history;
  for (const RunOutcome& run : runs) {
    ++history.setup.seed;
    Judgement judgement;
    judgement.verdict = run.verdict;
    judgement.vacuous_because = run.vacuous_because;
    const bool violated = run.verdict == RunVerdict::violated;
    judgement[Invariant::promise].state = violated ? State::violated : State::held;
    tally.add(history, judgement);
  }
  return conclude(scenario, "sim", 1, tally);
}

TEST(Tally, AForcedViolationIsMetWhenEveryRunShowsIt) {
  EXPECT_TRUE(concluded({{}, {}}, Expectation::violated).met);
  EXPECT_FALSE(concluded({{}, {RunVerdict::no_violation}}, Expectation::violated).met);
}

TEST(Tally, AForcedViolationThatCameAboutOtherwiseIsNotMet) {
  const std::string unmet = "did not occur: B acquired while A is paused";
  const auto result = concluded({{}, {RunVerdict::violated, unmet}}, Expectation::violated);
  EXPECT_FALSE(result.met);
  EXPECT_EQ(result.not_met_because,
            "expected violated: promise in 2 of 2, in 1 of them not as forced: " + unmet);
  EXPECT_EQ(result.judged, 2U);
  EXPECT_EQ(result.vacuous, 0U);
}

TEST(Tally, AViolationThatIsOnlyPossibleNeedsNoProof) {
  EXPECT_TRUE(concluded({{RunVerdict::violated, "x"}}, Expectation::can_be_violated).met);
  EXPECT_FALSE(concluded({{RunVerdict::violated, "x"}}, Expectation::holds).met);
}

TEST(Tally, RunsThatProveNothingAreNotJudged) {
  const RunOutcome vacuous{RunVerdict::vacuous, "fault 1 did not fire"};
  const auto result = concluded({vacuous, {RunVerdict::no_violation}}, Expectation::holds);
  EXPECT_EQ(result.judged, 1U);
  EXPECT_EQ(result.vacuous, 1U);
  EXPECT_EQ(result.not_met_because, "only 1 of 2 runs judged: fault 1 did not fire");
}

// Runs without violation of a file with one fault that strikes by chance: in how many it did.
report::ScenarioResult struck_in(int runs, int of_all) {
  scenario::Scenario scenario;
  scenario.faults.emplace_back().target = "A";
  scenario.faults[0].when.sometimes_ppm = 100;
  Tally tally;
  for (int i = 0; i < of_all; ++i) {
    history::History history;
    history.setup.seed = static_cast<std::uint64_t>(i) + 1;
    Judgement judgement;
    if (i < runs) judgement.by_chance = {1};
    judgement.verdict = RunVerdict::no_violation;
    judgement[Invariant::mutual_exclusion].state = State::held;
    tally.add(history, judgement);
  }
  return conclude(scenario, "sim", 1, tally);
}

TEST(Tally, AFaultThatNeverStruckProvesNothing) {
  const auto twice = struck_in(2, 20);
  EXPECT_TRUE(twice.met) << twice.not_met_because;
  EXPECT_NE(twice.verdict_text.find("; F1 struck in 2 of 20 runs"), std::string::npos)
      << twice.verdict_text;
  const auto never = struck_in(0, 20);
  EXPECT_FALSE(never.met);
  EXPECT_NE(never.not_met_because.find("fault 1 (pause A"), std::string::npos);
  EXPECT_NE(never.not_met_because.find("struck in no run"), std::string::npos);
}

TEST(Tally, AddsUpInAnyOrder) {
  history::History history;
  Judgement judgement;
  judgement.verdict = RunVerdict::violated;
  Tally parts[2];
  for (std::uint64_t seed : {2U, 1U}) {
    history.setup.seed = seed;
    judgement.vacuous_because = seed == 1 ? "first" : "second";
    parts[seed - 1].add(history, judgement);
  }
  Tally forwards = parts[0], backwards = parts[1];
  forwards.add(parts[1]);
  backwards.add(parts[0]);
  for (const Tally& sum : {forwards, backwards}) {
    EXPECT_EQ(sum.runs_unproved, 2U);
    EXPECT_EQ(sum.vacuous_because, "first");
    EXPECT_EQ(sum.first_violated_seed, 1U);
  }
}

// Many runs of a file that names `expect`; each run by the states of its invariants.
report::ScenarioResult judged(const std::vector<std::map<Invariant, State>>& runs,
                              const std::map<std::string, Expectation>& expect,
                              const std::string& why = "no rival") {
  scenario::Scenario scenario;
  scenario.expect = expect;
  Tally tally;
  history::History history;
  for (const auto& states : runs) {
    ++history.setup.seed;
    Judgement judgement;
    judgement.verdict = RunVerdict::no_violation;
    for (auto& finding : judgement.findings) finding.why = why;
    for (const auto& [invariant, state] : states) {
      judgement[invariant].state = state;
      if (state == State::violated) judgement.verdict = RunVerdict::violated;
    }
    tally.add(history, judgement);
  }
  return conclude(scenario, "sim", 1, tally);
}

TEST(Tally, WhatAFileIsAboutMustHaveBeenJudged) {
  using Runs = std::vector<std::map<Invariant, State>>;
  const Runs nothing(20);
  const auto none = judged(nothing, {}, "nobody got a lock");
  EXPECT_FALSE(none.met);
  EXPECT_EQ(none.not_met_because, "not judged: mutual-exclusion in 20 of 20 (nobody got a lock)");
  EXPECT_FALSE(none.invariants[0].met);
  EXPECT_TRUE(none.invariants[1].met) << "promise was not asked for";
  EXPECT_EQ(judged(nothing, {{"leak", Expectation::holds}}, "no lock key").not_met_because,
            "not judged: leak in 20 of 20 (no lock key)");
}

TEST(Tally, ATenthOfTheRunsMayGoUnjudged) {
  std::vector<std::map<Invariant, State>> runs(20, {{Invariant::mutual_exclusion, State::held}});
  runs[0] = runs[1] = {};
  EXPECT_TRUE(judged(runs, {}).met);
  runs[2] = {};
  EXPECT_EQ(judged(runs, {}).not_met_because, "not judged: mutual-exclusion in 3 of 20 (no rival)");
}

TEST(Tally, AllThatWasNotMetIsNamed) {
  const auto result =
      judged({{{Invariant::mutual_exclusion, State::held}},
              {{Invariant::mutual_exclusion, State::violated}, {Invariant::leak, State::violated}}},
             {{"mutual-exclusion", Expectation::holds}});
  EXPECT_EQ(result.not_met_because,
            "expected holds, violated: mutual-exclusion in 1 of 2 (seed 2), leak in 1 of 2 (seed "
            "2), not judged in 1 (no rival)");
}

TEST(Tally, WhatDiffersAlikeIsNamedTogether) {
  const std::map<Invariant, State> all_three = {{Invariant::mutual_exclusion, State::violated},
                                                {Invariant::promise, State::violated},
                                                {Invariant::backed, State::violated}};
  std::map<Invariant, State> one = all_three;
  one[Invariant::mutual_exclusion] = one[Invariant::promise] = State::held;
  const std::map<std::string, Expectation> expect = {{"stale-write", Expectation::violated},
                                                     {"token-order", Expectation::violated},
                                                     {"leak", Expectation::holds},
                                                     {"progress", Expectation::holds}};
  EXPECT_EQ(judged({one, all_three}, expect).not_met_because,
            "expected holds, violated: mutual-exclusion and promise in 1 of 2 (seed 2), backed in "
            "2 of 2 (seed 1); expected violated: stale-write and token-order in 0 of 2, not judged "
            "in 2 (no rival); not judged: leak and progress in 2 of 2 (no rival)");
}

// Seeds 1 to 4 by who is to blame.
TEST(Tally, SaysHowManyRunsWereOfWhichKind) {
  Tally tally;
  history::History history;
  for (const auto blame : {check::Blame::none, check::Blame::application_outlived_lease,
                           check::Blame::lock_lied, check::Blame::application_outlived_lease}) {
    ++history.setup.seed;
    Judgement judgement;
    judgement.blame = blame;
    const bool violated = blame != check::Blame::none;
    judgement.verdict = violated ? RunVerdict::violated : RunVerdict::no_violation;
    if (violated) judgement[Invariant::mutual_exclusion].state = State::violated;
    tally.add(history, judgement);
  }
  const auto result = conclude({}, "sim", 1, tally);
  EXPECT_EQ(result.verdict_text, "violated in 3 of 4: lied 1 (seed 3), outlived 2 (seed 2)");
  ASSERT_EQ(result.kinds.size(), 2U);
  EXPECT_EQ(result.kinds[0].blame, check::Blame::lock_lied);
  EXPECT_EQ(result.invariants[0].first_violated_seed, 2U);
}

// A lock that serves nobody violates nothing.
TEST(Tally, SaysWhoNeverGotTheLock) {
  Tally tally;
  history::History history;
  for (const char* name : {"A", "B", "C", "D", "E"}) history.actors.intern(name);
  const auto lock = static_cast<history::ResourceId>(history.resources.intern("jobs/42"));
  const auto verdict_after = [&](const std::vector<history::ActorId>& unserved) {
    ++history.setup.seed;
    Judgement judgement;
    judgement.verdict = RunVerdict::no_violation;
    for (const auto actor : unserved) judgement.unserved.push_back({actor, lock});
    tally.add(history, judgement);
    const std::string text = conclude({}, "sim", 1, tally).verdict_text;
    return text.substr(text.find("grants") + 6);
  };
  EXPECT_EQ(verdict_after({}), "");
  EXPECT_EQ(verdict_after({2}), "; B never got the lock jobs/42 in 1 of 2 runs");
  EXPECT_EQ(verdict_after({2, 3}),
            "; B never got the lock jobs/42 in 2 of 3 runs; C never got the lock jobs/42 in 1 of 3 "
            "runs");
  EXPECT_EQ(verdict_after({1, 2, 3, 4, 5}),
            "; B never got the lock jobs/42 in 3 of 4 runs; C never got the lock jobs/42 in 2 of 4 "
            "runs; others in fewer");
  // With the reason, when that is a master that nobody took over from.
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
            "; B never got the lock jobs/42; n1 died and no replica was promoted");
  event(history::Kind::node_promoted, "n1r");
  tally = {};
  EXPECT_EQ(verdict_after({2}), "; B never got the lock jobs/42");
  tally = {};
  EXPECT_EQ(verdict_after({1, 2, 3, 4, 5}), "; A, B, C and 2 more never got the lock jobs/42");
  // Whoever reads "no violation" after a failover learns that no write was lost in it.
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
}  // namespace holdfast::runner
