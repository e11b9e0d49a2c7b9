#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::check {
namespace {

constexpr auto kStale = Check::stale_write;

// B acquires the lock after A's key has expired. Each has written once.
HistoryBuilder two_writers() {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 1'000);
  h.at(1).writes("A");
  h.at(950).does(Kind::valid_until_reached, "A");
  h.at(1'000).key(Kind::key_expired, "n1", "", "a1");
  h.at(1'100).acquires("B", "b1", 1'000);
  h.at(1'101).writes("B");
  return h;
}

TEST(StaleWrite, DetectsWriteFromEarlierHolder) {
  HistoryBuilder h = two_writers();
  h.at(1'200).writes("A").ends(1'500);
  const CheckResult check_result = h.check();
  ASSERT_EQ(state(check_result, kStale), "violated");
  const auto& finding = check_result[kStale].findings.at(0);
  EXPECT_EQ(h.history.actors[finding.first_actor], "A");
  EXPECT_EQ(h.history.actors[finding.second_actor], "B");
  EXPECT_EQ(finding.overlap.begin, 1'200 * kMs);
  EXPECT_EQ(h.history.resources[finding.resource], "stock");
}

// A client that holds two locks may write under either grant in any order.
TEST(StaleWrite, LocksHeldTogetherCountAsOneGrant) {
  for (const bool left : {false, true}) {
    HistoryBuilder h;
    h.add_lock("M", {"n1"});
    h.at(0).acquires("A", "a1", 10'000);
    const auto outer = h.grant("A");
    h.at(1).writes("A");
    if (left) h.at(50).does(Kind::section_left, "A");
    h.at(100).on("M").acquires("A", "m1", 10'000);
    h.at(101).writes("A").does(Kind::section_left, "A");
    h.at(200).about("A", outer).writes("A").ends(300);
    EXPECT_EQ(state(h.check(), kStale), left ? "violated" : "held");
  }
}

TEST(StaleWrite, IgnoresRefusedWrite) {
  HistoryBuilder h = two_writers();
  h.at(1'200).writes("A", false).ends(1'500);
  EXPECT_EQ(state(h.check(), kStale), "held");
}

TEST(StaleWrite, ConcurrentHoldersMustNotInterleaveWrites) {
  for (const bool comes_back : {true, false}) {
    HistoryBuilder h;
    h.at(0).calls("A").sends("A", "a1").calls("B").sends("B", "b1");
    h.at(10).returns("A").returns("B");
    if (comes_back) h.at(20).writes("A");
    h.at(30).writes("B");
    h.at(40).writes("A").ends(50);
    EXPECT_EQ(state(h.check(), kStale), comes_back ? "violated" : "held");
  }
}

TEST(StaleWrite, OrdersGrantsBySuccessfulAttempt) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 1'000);
  h.at(5).calls("B").sends("B", "b:1");  // This attempt fails.
  h.at(1'100).sends("B", "b:2").returns("B");
  h.at(1'101).writes("B");
  h.at(1'200).writes("A").ends(1'500);
  EXPECT_EQ(state(h.check(), kStale), "violated");
  HistoryBuilder slow;  // B's only attempt was sent before A had the lock
  slow.at(0).calls("B").sends("B", "b:1");
  slow.at(5).acquires("A", "a1", 1'000);
  slow.at(1'100).returns("B");
  slow.at(1'101).writes("B");
  slow.at(1'200).writes("A").ends(1'500);
  EXPECT_EQ(state(slow.check(), kStale), "held");
}

TEST(StaleWrite, NotCheckedWithoutTwoWritersOrAccessLog) {
  HistoryBuilder none;
  none.at(0).acquires("A", "a1", 1'000).ends(10);
  EXPECT_EQ(state(none.check(), kStale), "not checked: no write");
  HistoryBuilder one;
  one.at(0).acquires("A", "a1", 1'000).writes("A").ends(10);
  EXPECT_EQ(state(one.check(), kStale), "not checked: fewer than two lock holders wrote");
  HistoryBuilder unseen = two_writers();
  unseen.at(1'200).writes("A").ends(1'500);
  unseen.setup().evidence.resource = false;
  EXPECT_EQ(state(unseen.check(), kStale), "not checked: no record of what the resource accepted");
}

}  // namespace
}  // namespace holdfast::check
