// Tests the check registry, the verdict of a run and the classification of overlaps.
#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

// Returns a correct run in which A and then B hold the lock.
HistoryBuilder sound() {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000).writes("A");
  h.at(1'000).releases("A").key(Kind::key_deleted, "n1", "A", "a1").released("A");
  h.at(2'000).acquires("B", "b1", 10'000).writes("B");
  h.at(3'000).releases("B").key(Kind::key_deleted, "n1", "B", "b1").released("B");
  return h;
}

// Returns a run with two overlapping validity windows.
HistoryBuilder broken() {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(1'000).key(Kind::key_dropped, "n1", "", "a1", 1).acquires("B", "b1", 10'000);
  return h;
}

TEST(Vocabulary, HasOneRowPerCheck) {
  for (std::size_t i = 0; i < kChecks; ++i) {
    const auto check = static_cast<Check>(i);
    EXPECT_EQ(find_check(name(check)), i);
    EXPECT_FALSE(info(check).meaning.empty());
  }
  EXPECT_EQ(name(Check::mutual_exclusion), "mutual-exclusion");
  EXPECT_EQ(name(Check::bounded_calls), "bounded-calls");
  EXPECT_EQ(find_check("mutual_exclusion"), kChecks);
  EXPECT_EQ(name(RunVerdict::no_violation), "no violation");
  EXPECT_EQ(name(RunVerdict::environment_failure), "environment failure");
}

TEST(Verdict, CorrectRunHasNoViolation) {
  HistoryBuilder h = sound();
  const CheckResult check_result = h.ends(5'000).check();
  EXPECT_EQ(violated(check_result), "");
  EXPECT_EQ(check_result.verdict, RunVerdict::no_violation);
  EXPECT_EQ(check_result.vacuous_reason, "");
  EXPECT_EQ(check_result.grants, 2u);
  EXPECT_EQ(check_result.contended_grants, 0u);
}

TEST(Verdict, VacuousUnlessUnconditionalFaultsAreVerified) {
  HistoryBuilder h = sound();
  h.history.fault_text.push_back("pause A for 15 s");
  h.setup().fault_unconditional = {true, false};
  HistoryBuilder never = h;
  EXPECT_EQ(never.ends(5'000).check().verdict, RunVerdict::vacuous);
  EXPECT_EQ(never.check().vacuous_reason, "fault 1 (pause A for 15 s) did not fire");
  h.happens(Kind::fault_fired, 1);
  HistoryBuilder unverified = h;
  EXPECT_EQ(unverified.ends(5'000).check().vacuous_reason,
            "fault 1 (pause A for 15 s) had no effect");
  unverified.setup().world = history::World::live;
  EXPECT_EQ(unverified.check().vacuous_reason,
            "fault 1 (pause A for 15 s) could not be verified to have taken effect");
  h.happens(Kind::fault_verified, 1).ends(5'000);
  EXPECT_EQ(h.check().verdict, RunVerdict::no_violation);
}

TEST(Verdict, VacuousIfFaultComesAfterAllClientsFinish) {
  for (const std::int64_t ms : {3'000, 50'000}) {
    HistoryBuilder h = sound();
    h.history.fault_text.push_back("pause A for 15 s");
    h.setup().fault_unconditional = {true};
    h.at(1'000).does(Kind::client_done, "A").at(5'210).does(Kind::client_done, "B");
    h.at(ms).happens(Kind::fault_fired, 1).happens(Kind::fault_verified, 1).ends(60'000);
    h.sorted();
    EXPECT_EQ(h.check().vacuous_reason, ms == 3'000
                                            ? ""
                                            : "fault 1 (pause A for 15 s) was injected at 50.000 "
                                              "s, after the last client was done at 5.210 s");
  }
}

// A crashed client counts as finished unless it restarts. A hanging client never finishes.
TEST(Verdict, LateFaultCountsWhileAnyClientIsRunning) {
  const auto vacuous = [](auto&& what_b_does) {
    HistoryBuilder h = sound();
    h.setup().fault_unconditional = {true};
    h.at(3'000).does(Kind::client_done, "A");
    what_b_does(h);
    h.at(50'000).happens(Kind::fault_fired, 1).happens(Kind::fault_verified, 1).ends(60'000);
    return h.check().verdict == RunVerdict::vacuous;
  };
  using H = HistoryBuilder;
  EXPECT_FALSE(vacuous([](H&) {}));
  EXPECT_TRUE(vacuous([](H& h) { h.does(Kind::process_crashed, "B"); }));
  EXPECT_FALSE(vacuous([](H& h) {
    h.does(Kind::process_crashed, "B").at(4'000).does(Kind::process_started, "B", 0, 2);
  }));
}

TEST(Verdict, VacuousIfRequiredFactIsMissing) {
  HistoryBuilder h = sound();
  h.ends(5'000);
  const CheckResult check_result = h.check("B acquired while A is paused");
  EXPECT_EQ(check_result.verdict, RunVerdict::vacuous);
  EXPECT_EQ(check_result.vacuous_reason, "did not occur: B acquired while A is paused");
  EXPECT_EQ(check_result.unmet_requirement, "B acquired while A is paused");
}

TEST(Verdict, MostSevereVerdictWins) {
  const std::string_view unmet = "A renewed";
  HistoryBuilder h = sound();
  h.at(4'000).happens(Kind::run_ended, 3);
  EXPECT_EQ(h.check(unmet).verdict, RunVerdict::out_of_budget);
  h.happens(Kind::environment_failed);
  EXPECT_EQ(h.check(unmet).verdict, RunVerdict::environment_failure);
  HistoryBuilder bad = broken();
  bad.at(4'000).happens(Kind::environment_failed).happens(Kind::run_ended, 3);
  EXPECT_EQ(bad.check(unmet).verdict, RunVerdict::violated);
  EXPECT_EQ(bad.check(unmet).vacuous_reason, "did not occur: A renewed");
}

TEST(Verdict, CheckerKeepsNoStateBetweenRuns) {
  Checker checker;
  HistoryBuilder bad = broken();
  bad.ends(5'000);
  HistoryBuilder good = sound();
  good.ends(5'000);
  for (int round = 0; round < 3; ++round) {
    const CheckResult first = checker.check(bad.history, "");
    EXPECT_EQ(first.verdict, RunVerdict::violated);
    EXPECT_TRUE(holders_had_leases(first));
    EXPECT_EQ(first[Check::lease_exclusion].findings.size(), 1u);
    EXPECT_EQ(first[Check::lease_exclusion].findings.at(0).events.size(), 2u);
    const CheckResult second = checker.check(good.history, "");
    EXPECT_EQ(second.verdict, RunVerdict::no_violation);
    EXPECT_FALSE(holders_had_leases(second));
    EXPECT_EQ(second[Check::lease_exclusion].findings.size(), 0u);
    EXPECT_EQ(checker.check(good.history, "x").verdict, RunVerdict::vacuous);
  }
}

TEST(Verdict, EmptyHistoryChecksNoInvariant) {
  HistoryBuilder h;
  const CheckResult check_result = h.check();
  EXPECT_EQ(check_result.verdict, RunVerdict::no_violation);
  for (const Status& status : check_result.statuses) EXPECT_EQ(status.state, State::not_checked);
}

TEST(Verdict, KeepsTheEarliestEightWitnesses) {
  HistoryBuilder h;
  for (int i = 0; i < 12; ++i) {
    h.at(i * 10).acquires(std::string(1, static_cast<char>('A' + i)), "t" + std::to_string(i), 90);
  }
  const CheckResult check_result = h.ends(1'000).check();
  const auto& findings = check_result[Check::mutual_exclusion].findings;
  ASSERT_EQ(findings.size(), 8u);
  EXPECT_EQ(findings[0].overlap.begin, 10 * kMs);
}

TEST(Overlaps, EachSaysWhetherTheLeasesOverlapped) {
  HistoryBuilder h = broken();  // The validity windows of A and B overlap.
  h.at(2'000).does(Kind::loss_notified, "A").does(Kind::loss_notified, "B");
  h.at(3'000).key(Kind::key_dropped, "n1", "", "b1", 1).acquires("C", "c1", 10'000);
  const CheckResult check_result = h.ends(4'000).check();
  const auto& findings = check_result[Check::mutual_exclusion].findings;
  ASSERT_EQ(findings.size(), 3u);
  EXPECT_TRUE(findings[0].leases_overlap);
  EXPECT_FALSE(findings[1].leases_overlap);
  EXPECT_FALSE(findings[2].leases_overlap);
  EXPECT_TRUE(holders_had_leases(check_result));
}

TEST(Contention, CountsGrantsThatAnotherClientWanted) {
  HistoryBuilder h = sound();
  h.at(3'500).acquires("A", "a2", 10'000);
  h.at(3'600).calls("B").at(3'700).returns("B", 1);
  const CheckResult check_result = h.ends(5'000).check();
  EXPECT_EQ(check_result.grants, 3u);
  EXPECT_EQ(check_result.contended_grants, 1u);
}

TEST(Unserved, ListsClientsThatNeverAcquired) {
  HistoryBuilder h = sound();
  h.at(3'500).calls("C").at(3'600).returns("C", 1);
  h.at(3'700).calls("B").at(3'800).returns("B", 1);  // B held the lock earlier.
  const CheckResult check_result = h.ends(5'000).check();
  ASSERT_EQ(check_result.unserved.size(), 1u);
  EXPECT_EQ(h.history.actors[check_result.unserved[0].actor], "C");
  EXPECT_EQ(check_result.unserved[0].lock, h.history.setup.locks[0].resource);
}

}  // namespace
}  // namespace holdfast::check
