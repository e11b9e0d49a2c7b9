// Tests which faults disturb which client, and for how long.
#include "reports/check/calm.h"

#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

Interval ms(std::int64_t begin, std::int64_t end) { return {begin * kMs, end * kMs}; }

// Clients A and B use a lock on three masters. Its TTL is 10 s, and its request timeout 250 ms.
struct CalmTest : testing::Test {
  HistoryBuilder h{{"n1", "n2", "n3"}};
  const ActorId a = h.actor("A"), b = h.actor("B");

  void pause_a(std::int64_t begin, std::int64_t end) {
    h.at(begin).does(Kind::process_paused, "A").at(end).does(Kind::process_resumed, "A");
  }
  Calm calm() { return Calm(h.ends(100'000).history); }
};

TEST_F(CalmTest, WithoutFaultsEveryoneIsSettledFromTheStart) {
  EXPECT_TRUE(calm().is_everyone_settled(h.lock(), ms(0, 100'000)));
}

TEST_F(CalmTest, PauseDisturbsOnlyItsClientAndOnlyWhileItLasts) {
  pause_a(1'000, 2'000);
  const Calm result = calm();
  EXPECT_TRUE(result.is_calm(a, ms(0, 999)));
  EXPECT_FALSE(result.is_calm(a, ms(0, 1'000)));
  EXPECT_FALSE(result.is_calm(a, ms(1'999, 3'000)));
  EXPECT_TRUE(result.is_calm(a, ms(2'000, 3'000)));
  EXPECT_TRUE(result.is_calm(b, ms(0, 3'000)));
}

TEST_F(CalmTest, ClientSettlesOneTtlAndTenSecondsAfterAFault) {
  pause_a(1'000, 2'000);
  const Calm result = calm();
  EXPECT_FALSE(result.is_settled(a, h.lock(), ms(21'999, 30'000)));
  EXPECT_TRUE(result.is_settled(a, h.lock(), ms(22'000, 30'000)));
  EXPECT_TRUE(result.is_settled(b, h.lock(), ms(1'500, 30'000)));
  EXPECT_FALSE(result.is_everyone_settled(h.lock(), ms(1'500, 30'000)));
}

TEST_F(CalmTest, NegligiblePauseDisturbsNobody) {
  pause_a(1'000, 1'006);
  EXPECT_TRUE(calm().is_calm(a, ms(0, 3'000)));
}

TEST_F(CalmTest, NegligiblePausesAddUp) {
  pause_a(1'000, 1'006);
  pause_a(2'000, 2'006);
  EXPECT_FALSE(calm().is_calm(a, ms(0, 1'500)));
}

TEST_F(CalmTest, DeadServerDisturbsEveryoneButOnlyOnePath) {
  h.at(1'000).at_node(Kind::node_crashed, "n3");
  const Calm result = calm();
  EXPECT_FALSE(result.is_calm(b, ms(90'000, 91'000)));
  EXPECT_GT(result.path_disturbed_until(b, h.node("n3"), 90'000 * kMs), 100'000 * kMs);
  EXPECT_EQ(result.path_disturbed_until(b, h.node("n1"), 90'000 * kMs), INT64_MIN);
  EXPECT_EQ(result.process_disturbed_until(b, 90'000 * kMs), INT64_MIN);
}

TEST_F(CalmTest, BrokenLinkDisturbsOneClientWhichThenGetsTimeToReconnect) {
  h.at(1'000).link(Kind::link_down, "A", "n1").at(2'000).link(Kind::link_up, "A", "n1");
  const Calm result = calm();
  EXPECT_EQ(result.disturbed_until(a, 1'500 * kMs), 2'000 * kMs);
  EXPECT_TRUE(result.is_calm(b, ms(0, 3'000)));
  EXPECT_EQ(result.recovered_at(3'000 * kMs), 7'000 * kMs);
}

TEST_F(CalmTest, DriftDisturbsOnlyAboveTwoPercent) {
  h.at(1'000).at_node(Kind::clock_rate, "n1", kHarmlessDriftPpm);
  h.at(5'000).at_node(Kind::clock_rate, "n2", kHarmlessDriftPpm + 1);
  const Calm result = calm();
  EXPECT_TRUE(result.is_calm(a, ms(0, 4'999)));
  EXPECT_FALSE(result.is_calm(a, ms(6'000, 7'000)));
}

TEST_F(CalmTest, ClockStepDisturbsForItsLength) {
  h.at(1'000).at_node(Kind::clock_stepped, "n1", -3'000 * kMs);
  EXPECT_EQ(calm().disturbed_until(a, 50'000 * kMs), 4'000 * kMs);
}

TEST_F(CalmTest, ClockStepInTheFirstInstantDisturbsOnlyAfterACall) {
  h.at(0).does(Kind::clock_stepped, "B", 3'000 * kMs);
  h.calls("A").does(Kind::clock_stepped, "A", 3'000 * kMs);
  const Calm result = calm();
  EXPECT_TRUE(result.is_calm(b, ms(0, 1)));
  EXPECT_FALSE(result.is_calm(a, ms(0, 1)));
}

TEST_F(CalmTest, ProductionLogIsNeverCalm) {
  h.setup().world = history::World::log;
  EXPECT_FALSE(calm().is_calm(a, ms(0, 1)));
}

}  // namespace
}  // namespace holdfast::check
