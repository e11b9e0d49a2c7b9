#include "scenarios/src/model/text/duration.h"

#include <gtest/gtest.h>

namespace holdfast::model {
namespace {

using namespace std::chrono_literals;

TEST(Durations, ParsesNumberAndUnit) {
  EXPECT_EQ(parse_duration("10s"), 10s);
  EXPECT_EQ(parse_duration("250ms"), 250ms);
  EXPECT_EQ(parse_duration("200us"), 200us);
  EXPECT_EQ(parse_duration("7ns"), 7ns);
  EXPECT_EQ(parse_duration("1.5s"), 1500ms);
  EXPECT_EQ(parse_duration("2m"), 2min);
  EXPECT_EQ(parse_duration("1h"), 1h);
  EXPECT_EQ(parse_duration("1.5d"), 36h);
  EXPECT_EQ(parse_duration("0s"), 0s);
  EXPECT_EQ(parse_duration("+10.1s"), 10'100ms);
  EXPECT_EQ(parse_duration("-3s"), -3s);
  EXPECT_EQ(parse_duration("0.000000001s"), 1ns);
}

TEST(Durations, RejectsMalformedText) {
  for (const char* wrong :
       {"", "10", "s", "10 s", " 10s", "10s ", "10S", "1,5s", "1.s", ".5s", "10sec", "1e3s", "--1s",
        "0.0000000001s", "1.5ns", "ten", "1s2ms", "1µs"}) {
    EXPECT_EQ(parse_duration(wrong), std::nullopt) << wrong;
  }
}

TEST(Durations, RejectsValuesAboveLimit) {
  EXPECT_EQ(parse_duration("8784h"), kMaxDuration);
  EXPECT_EQ(parse_duration("366d"), kMaxDuration);
  EXPECT_EQ(parse_duration("366.5d"), std::nullopt);
  EXPECT_EQ(parse_duration("8785h"), std::nullopt);
  EXPECT_EQ(parse_duration("99999999999999999999999999s"), std::nullopt);
  EXPECT_EQ(parse_duration("527040.5m"), std::nullopt);
}

TEST(Durations, FormatsForDisplay) {
  EXPECT_EQ(display_duration(15s), "15 s");
  EXPECT_EQ(display_duration(1500ms), "1.5 s");
  EXPECT_EQ(display_duration(10'001ms), "10.001 s");
  EXPECT_EQ(display_duration(250ms), "250 ms");
  EXPECT_EQ(display_duration(1'000'001us), "1000.001 ms");
  EXPECT_EQ(display_duration(0s), "0 s");
  EXPECT_EQ(display_duration(-3s), "-3 s");
  EXPECT_EQ(display_duration(7ns), "7 ns");
}

TEST(Durations, RoundTrips) {
  for (const Duration duration : {Duration(1), Duration(999), Duration(1'000'001),
                                  Duration(-1'500'000'000), Duration(kMaxDuration), Duration(0)}) {
    EXPECT_EQ(parse_duration(duration_literal(duration)), duration) << duration_literal(duration);
  }
}

}  // namespace
}  // namespace holdfast::model
