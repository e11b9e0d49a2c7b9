#include "reports/metrics_timeline.h"

#include <gtest/gtest.h>

#include "tests/reports/history_builder.h"

namespace holdfast::report {
namespace {

using check::HistoryBuilder;
using history::Kind;

TEST(MetricsTimeline, CountsEachCallWhenItReturnsAndEachHoldWhenItsReleaseIsCalled) {
  HistoryBuilder h;
  h.at(100).calls("A").sends("A", "a1");
  h.at(400).returns("A");
  h.at(500).calls("B");
  h.at(1'700).returns("B", 1);
  h.at(3'400).does(Kind::renewed, "A").does(Kind::renewal_failed, "A");
  h.at(6'900).does(Kind::loss_notified, "A").releases("A");
  h.ends(60'000);
  const Record record(h.history);
  const auto buckets = metrics_timeline(record);
  ASSERT_EQ(buckets.size(), 14U);  // Buckets of 500 ms, up to the last lock operation.
  EXPECT_EQ(buckets[0].acquired, 1U);
  EXPECT_EQ(buckets[0].longest_wait, 300 * check::kMs);
  EXPECT_EQ(buckets[0].failed_percent(), 0U);
  EXPECT_EQ(buckets[0].longest_hold, -1);
  EXPECT_EQ(buckets[3].failed, 1U);
  EXPECT_EQ(buckets[3].failed_percent(), 100U);
  EXPECT_EQ(buckets[3].longest_wait, 1'200 * check::kMs);
  EXPECT_EQ(buckets[6].renewals, 1U);
  EXPECT_EQ(buckets[6].failed_renewals, 1U);
  EXPECT_EQ(buckets[13].begin, 6'500 * check::kMs);
  EXPECT_EQ(buckets[13].longest_hold, 650);  // 6.5 s of the 10 s TTL.
  EXPECT_EQ(buckets[13].losses, 1U);
}

TEST(MetricsTimeline, ARunWithoutACallShowsNothing) {
  HistoryBuilder h;
  h.at(100).calls("A");
  h.ends(1'000);
  EXPECT_TRUE(metrics_timeline(Record(h.history)).empty());
}

TEST(MetricsTimeline, BucketsGrowWithRunLength) {
  HistoryBuilder h;
  h.at(0).acquires("A", "a1", 10'000);
  h.at(86'400'000).releases("A");
  h.ends(90'000'000);
  const auto buckets = metrics_timeline(Record(h.history));
  ASSERT_EQ(buckets.size(), 18U);  // Buckets of 5,000 s.
  EXPECT_EQ(buckets[17].longest_hold, 8'640'000);
  // Events may precede the start of the run.
  for (std::size_t i = 0; i < 4; ++i) h.history.events[i].at = -5;
  EXPECT_EQ(metrics_timeline(Record(h.history)).size(), 18U);
}

}  // namespace
}  // namespace holdfast::report
