#include "reports/explain/text.h"

#include <gtest/gtest.h>

#include <limits>

#include "tests/reports/history_builder.h"

namespace holdfast::report {
namespace {

TEST(Text, RoundsTimes) {
  EXPECT_EQ(seconds(12'400'000'000), "12.400 s");
  EXPECT_EQ(seconds(1'499'999), "0.001 s");
  EXPECT_EQ(seconds(1'500'000), "0.002 s");
  EXPECT_EQ(seconds(999'999'999), "1.000 s");
  EXPECT_EQ(exact_seconds(12'400'216'000), "12.400216");
  EXPECT_EQ(exact_seconds(999), "0.000001");
}

TEST(Text, FormatsNegativeTimes) {
  EXPECT_EQ(exact_seconds(-399'999'000), "-0.399999");
  EXPECT_EQ(exact_seconds(-1'000'000'500), "-1.000001");
  EXPECT_EQ(exact_seconds(-499), "0.000000") << "zero must not have a sign";
  EXPECT_EQ(seconds(-399'999'000), "-0.400 s");
  EXPECT_EQ(seconds(-12'001'000'000), "-12.001 s");
  EXPECT_EQ(seconds(-499'999), "0.000 s");
  EXPECT_EQ(seconds(std::numeric_limits<history::Nanos>::min()), "-9223372036.855 s");
}

TEST(Text, FormatsDriftAsPercentOrPpm) {
  EXPECT_EQ(rate(83'333), "+8.333 %");
  EXPECT_EQ(rate(-200'000), "-20 %");
  EXPECT_EQ(rate(-500), "-500 ppm");
  EXPECT_EQ(rate(1'500), "+1500 ppm");
}

// The lock may be free, for example if SET replies OK and the protocol file expects 1.
TEST(Text, FailedProtocolAcquireDoesNotImplyHolder) {
  check::HistoryBuilder h;
  h.calls("A").returns("A", 1);
  EXPECT_EQ(describe(h.history, h.history.events.back()), "A did not acquire L: taken");
  h.setup().claims.claim = history::Claim::until_lost;
  EXPECT_EQ(describe(h.history, h.history.events.back()),
            "A did not acquire L: taken, or the reply did not match the protocol file");
}

}  // namespace
}  // namespace holdfast::report
