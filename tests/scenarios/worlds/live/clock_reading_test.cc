#include "scenarios/src/worlds/live/backends/redis/clock_reading.h"

#include <gtest/gtest.h>

#include <thread>

#include "sim/os/fault_evidence.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

// An error of a millisecond would put each write of a run after its reply.
TEST(ClockReading, IgnoresACallDuringWhichTheThreadWasSuspended) {
  constexpr Duration kWallMinusHost = 1'700'000'000s, kSuspension = 20ms;
  for (const int suspended_call : {0, 1, 31}) {
    int call = 0;
    const ClockReading reading = read_clock([&] {
      const WallInstant wall(os::host_now().time_since_epoch() + kWallMinusHost);
      if (call++ == suspended_call) std::this_thread::sleep_for(kSuspension);
      return wall;
    });
    EXPECT_TRUE(reading.agrees_with({kWallMinusHost}));
    EXPECT_LT(reading.error, kSuspension / 2);
  }
}

}  // namespace
}  // namespace holdfast::live
