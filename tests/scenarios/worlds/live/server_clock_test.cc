// Tests clock faults on a real server and their effect on key expiry.
#include "scenarios/src/worlds/live/backends/redis/server_clock.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <string>

#include "sim/os/environment_failure.h"
#include "tests/scenarios/worlds/live/one_redis.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

struct SkewedServer {
  test::Servers servers;
  ServerClock clock{servers.folder().path() / "clock",
                    std::filesystem::path(HOLDFAST_BINARY_DIR) / "holdfast-clock-shim.so"};
  std::unique_ptr<RedisProcess> redis;

  explicit SkewedServer(bool preload = true) {
    RedisOptions options = servers.options("n1");
    if (preload) options.environment = clock.environment();
    redis = servers.start(options);
  }
  std::int64_t pttl() { return redis->call({"PTTL", "lock"}).integer; }
  void take_lock(const std::string& milliseconds) {
    ASSERT_TRUE(redis->call({"SET", "lock", "A", "NX", "PX", milliseconds}).is_ok());
  }
};

TEST(ServerClock, ForwardJumpExpiresLock) {
  SkewedServer skewed;
  skewed.take_lock("3000");
  EXPECT_GT(skewed.pttl(), 0);
  const os::FaultEvidence evidence = skewed.clock.step(10s, *skewed.redis);
  EXPECT_NE(evidence.observation.find("ahead of the host's"), std::string::npos);
  EXPECT_TRUE(skewed.redis->call({"GET", "lock"}).is_nil());
}

TEST(ServerClock, BackwardJumpExtendsLock) {
  SkewedServer skewed;
  skewed.take_lock("1000");
  skewed.clock.step(-10s, *skewed.redis);
  EXPECT_GT(skewed.pttl(), 9'000);
  EXPECT_LE(skewed.pttl(), 11'000);
}

TEST(ServerClock, AFastClockShortensALockByItsRate) {
  SkewedServer skewed;
  skewed.clock.set_rate(250'000, *skewed.redis);
  skewed.take_lock("60000");
  const Instant begin = os::host_now();
  const std::int64_t first = skewed.pttl();
  const Instant first_read = os::host_now();
  while (os::host_now() - first_read < 400ms) {
  }
  const std::int64_t passed_by_server = first - skewed.pttl();
  const auto passed = std::chrono::ceil<std::chrono::milliseconds>(os::host_now() - begin).count();
  EXPECT_GE(passed_by_server, 400 * 5 / 4 - 2);
  EXPECT_LE(passed_by_server, passed * 5 / 4 + 2);
  skewed.clock.verify(*skewed.redis);
}

TEST(ServerClock, FrozenClockPreventsExpiry) {
  SkewedServer skewed;
  skewed.take_lock("50");
  skewed.clock.set_rate(-1'000'000, *skewed.redis);
  const std::int64_t left = skewed.pttl();
  const Instant begin = os::host_now();
  while (os::host_now() - begin < 100ms) {
  }
  EXPECT_EQ(skewed.pttl(), left);
  EXPECT_EQ(skewed.redis->call({"GET", "lock"}), Reply::bulk("A"));
  skewed.clock.set_rate(0, *skewed.redis);
  EXPECT_LE(skewed.pttl(), left) << "the clock must resume from its frozen value";
}

TEST(ServerClock, OffsetCanBeSetBeforeServerStarts) {
  test::Servers servers;
  ServerClock clock(servers.folder().path() / "clock",
                    std::filesystem::path(HOLDFAST_BINARY_DIR) / "holdfast-clock-shim.so");
  clock.adjust(12s, 0);
  RedisOptions options = servers.options("n1");
  options.environment = clock.environment();
  const auto redis = servers.start(options);
  clock.verify(*redis);
  EXPECT_GT(clock.offset(), 11s);
}

TEST(ServerClock, TheShimIsFoundNearTheProgram) {
  EXPECT_TRUE(std::filesystem::equivalent(
      find_clock_shim(), std::filesystem::path(HOLDFAST_BINARY_DIR) / "holdfast-clock-shim.so"));
}

TEST(ServerClock, VerificationFailsWithoutShim) {
  SkewedServer unskewed(false);
  EXPECT_THROW(unskewed.clock.step(10s, *unskewed.redis), os::EnvironmentFailure);
}

}  // namespace
}  // namespace holdfast::live
