#include <gtest/gtest.h>

#include "reports/metrics_timeline.h"
#include "tests/reports/history_builder.h"

namespace holdfast::report {
namespace {

using check::HistoryBuilder;
using history::Kind;

TEST(Watch, CountsEachCallWhenItReturnsAndEachHoldWhenItsReleaseIsCalled) {
  HistoryBuilder h;
  h.at(100).calls("A").sends("A", "a1");
  h.at(400).returns("A");
  h.at(500).calls("B");
  h.at(1'700).returns("B", 1);
  h.at(3'400).does(Kind::renewed, "A").does(Kind::renewal_failed, "A");
  h.at(6'900).does(Kind::loss_notified, "A").releases("A");
  h.ends(60'000);
  const Record record(h.history);
  const auto slices = watch(record);
  ASSERT_EQ(slices.size(), 14U);  // of half a second, to the last event that counts
  EXPECT_EQ(slices[0].acquired, 1U);
  EXPECT_EQ(slices[0].longest_wait, 300 * check::kMs);
  EXPECT_EQ(slices[0].failed_percent(), 0U);
  EXPECT_EQ(slices[0].longest_hold, -1);
  EXPECT_EQ(slices[3].failed, 1U);
  EXPECT_EQ(slices[3].failed_percent(), 100U);
  EXPECT_EQ(slices[3].longest_wait, 1'200 * check::kMs);
  EXPECT_EQ(slices[6].renewals, 1U);
  EXPECT_EQ(slices[6].failed_renewals, 1U);
  EXPECT_EQ(slices[13].begin, 6'500 * check::kMs);
  EXPECT_EQ(slices[13].longest_hold, 650);  // 6.5 s of 10
  EXPECT_EQ(slices[13].losses, 1U);
}

TEST(Watch, ARunWithoutACallShowsNothing) {
  HistoryBuilder h;
  h.at(100).calls("A");
  h.ends(1'000);
  EXPECT_TRUE(watch(Record(h.history)).empty());
}

TEST(Watch, ALongRunHasLongSlices) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(86'400'000).releases("A");
  h.ends(90'000'000);
  const auto slices = watch(Record(h.history));
  ASSERT_EQ(slices.size(), 18U);  // of 5,000 s
  EXPECT_EQ(slices[17].longest_hold, 8'640'000);
  // A history of somebody else's, with an event before the run's beginning.
  h.history.events.front().at = -5;
  h.history.events[2].at = -5;
  EXPECT_EQ(watch(Record(h.history)).size(), 18U);
}

}  // namespace
}  // namespace holdfast::report
