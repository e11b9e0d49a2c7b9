// Compiles and runs the examples in sim/README.md.
// [sessions]
#include <gtest/gtest.h>

#include "sim/fake_redis.h"

using namespace std::chrono_literals;

TEST(Sessions, ExpireAfterHalfAnHour) {
  holdfast::sim::FakeRedis redis;
  redis.call({"SET", "session:7", "ada", "PX", "1800000"});
  redis.advance(29min);
  EXPECT_EQ(redis.call({"GET", "session:7"}).text, "ada");
  redis.advance(2min);
  EXPECT_TRUE(redis.call({"GET", "session:7"}).is_nil());
}

TEST(Sessions, ExpireWhenTheServerClockJumps) {
  holdfast::sim::FakeRedis redis;
  redis.call({"SET", "session:7", "ada", "PX", "1800000"});
  redis.server().step_wall(31min);  // sim/redis/server.h has the other faults.
  EXPECT_TRUE(redis.call({"GET", "session:7"}).is_nil());
}
// [sessions]

#include "tests/support/documented_example.h"

namespace {

TEST(ReadmeExample, MatchesTheCompiledCode) {
  holdfast::test::expect_documented("sim/README.md", "tests/sim/readme_example_test.cc",
                                    "sessions");
}

}  // namespace
