// Compiles and runs the examples in sim/README.md and scenarios/docs/serve.md.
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

#include <fstream>
#include <iterator>
#include <regex>
#include <string>

#include "tests/scenarios/worlds/serve/serve_fixture.h"
#include "tests/support/documented_example.h"

namespace {

std::string contents(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

TEST(ReadmeExample, MatchesTheCompiledCode) {
  holdfast::test::expect_documented(
      "sim/README.md", "tests/scenarios/worlds/serve/readme_example_test.cc", "sessions");
}

TEST(ServeGuide, ExampleCommandsSucceed) {
  const std::string guide = contents(HOLDFAST_SOURCE_DIR "/scenarios/docs/serve.md");
  holdfast::serve::LoopbackServer server(holdfast::serve::test::kMasterAndReplica);
  const std::regex example("\\$ holdfast fault '([^']+)'");
  int count = 0;
  for (std::sregex_iterator it(guide.begin(), guide.end(), example), end; it != end; ++it) {
    EXPECT_NO_THROW(server.fault(it->str(1))) << it->str();
    ++count;
  }
  EXPECT_GE(count, 2);
}

}  // namespace
