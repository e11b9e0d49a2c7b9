#include "scenarios/src/worlds/live/backends/redis/clock_timeline.h"

#include <gtest/gtest.h>

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

constexpr Duration kWallMinusHost = 1'700'000'000s;

Instant host(Duration since) { return Instant(1000s + since); }
WallInstant wall(Duration since) { return WallInstant(kWallMinusHost + 1000s + since); }

TimeRange between(Duration earliest, Duration latest) { return {host(earliest), host(latest)}; }
TimeRange exactly(Duration since) { return between(since, since); }

TEST(ClockTimeline, UnskewedClockMatchesHost) {
  const ClockTimeline times(kWallMinusHost);
  EXPECT_EQ(times.wall(host(5s)), wall(5s));
  EXPECT_EQ(times.host_times(wall(5s), between(0s, 6s)), exactly(5s));
  EXPECT_EQ(times.host_times(wall(5s), between(0s, 4s)), std::nullopt);
  EXPECT_EQ(times.host_time_at(wall(5s), host(1s)), host(5s));
}

TEST(ClockTimeline, SkippedTimesMapToTheJump) {
  ClockTimeline times(kWallMinusHost);
  times.record_change({host(2s), wall(12s)});
  EXPECT_EQ(times.wall(host(3s)), wall(13s));
  EXPECT_EQ(times.host_time_at(wall(7s), host(0s)), host(2s));
  EXPECT_EQ(times.host_time_at(wall(13s), host(0s)), host(3s));
  // A timestamp from before the jump maps to a host time before the jump.
  EXPECT_EQ(times.host_times(wall(1500ms), between(0s, 3s)), exactly(1500ms));
  EXPECT_EQ(times.host_times(wall(12500ms), between(0s, 3s)), exactly(2500ms));
  EXPECT_EQ(times.host_times(wall(7s), between(0s, 3s)), std::nullopt);
}

TEST(ClockTimeline, RepeatedTimeMapsToEachOccurrenceInTheRange) {
  ClockTimeline times(kWallMinusHost);
  times.record_change({host(2s), wall(1s)});
  EXPECT_EQ(times.host_times(wall(1500ms), between(0s, 4s)), between(1500ms, 2500ms));
  EXPECT_EQ(times.host_times(wall(1500ms), between(2s, 4s)), exactly(2500ms));
  EXPECT_EQ(times.host_times(wall(1500ms), between(0s, 1800ms)), exactly(1500ms));
}

TEST(ClockTimeline, FastClockReachesDeadlineEarly) {
  ClockTimeline times(kWallMinusHost);
  times.record_change({host(0s), wall(0s), 250'000});
  EXPECT_EQ(times.host_time_at(wall(10s), host(0s)), host(8s));
  EXPECT_EQ(times.wall(host(8s)), wall(10s));
}

TEST(ClockTimeline, FrozenClockNeverReachesDeadline) {
  ClockTimeline times(kWallMinusHost);
  times.record_change({host(1s), wall(1s), -1'000'000});
  EXPECT_EQ(times.host_time_at(wall(2s), host(1s)), std::nullopt);
  EXPECT_EQ(times.host_times(wall(1s), between(1500ms, 2s)), between(1500ms, 2s));
}

TEST(ClockTimeline, ExtrapolationIgnoresLaterJumps) {
  ClockTimeline times(kWallMinusHost);
  times.record_change({host(2s), wall(12s)});
  EXPECT_EQ(times.at_present_rate(wall(7s), host(1s)), host(7s));
}

}  // namespace
}  // namespace holdfast::live
