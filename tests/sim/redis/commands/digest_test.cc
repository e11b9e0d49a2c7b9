// Tests DEBUG DIGEST, DIGEST-VALUE and RELOAD. The expected digests come from Redis 7.0.15.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisDigest : public RedisFixture {};

TEST_F(RedisDigest, MatchesRealRedis) {
  EXPECT_EQ(run("debug", "digest"), "+0000000000000000000000000000000000000000");
  run("set", "s", "1");
  run("rpush", "l", "a", "b");
  run("sadd", "t", "m1", "m2", "3");
  run("zadd", "z", "1.5", "a", "0.1", "b", "inf", "c");
  run("hset", "h", "f1", "v1", "f2", "v2");
  run("set", "lasting", "x", "px", "100000000");
  EXPECT_EQ(run("debug", "digest"), "+1379b166e35312b5814e324b0e65209300afd825");
  EXPECT_EQ(run("debug", "digest-value", "s", "l", "t", "z", "h", "lasting", "none"),
            "[+b4fc66738120fba0b5aa500ab5c2bf89cea1c5da +62f55a532623cf6c3d81081db480b6fd8461eb3f "
            "+59972ab52e96f6d8bccb960e676357a6a688bd03 +a4526d4fd52688104c1c1b82ef89e683260be375 "
            "+047cc60ea73a34cde6d08a2721a4a26d19ee6570 +0745672cb1bf060476eedeb8a28f5ffe1ff5a2be "
            "+0000000000000000000000000000000000000000]");
  EXPECT_EQ(run("debug", "digest-value"), "[]");
  run("select", "3");
  run("set", "s", "1");
  EXPECT_EQ(run("debug", "digest"), "+ca0bae8e268e82dc8e7003307158f48a4300f24f");
}

TEST_F(RedisDigest, DependsOnOrderOnlyForLists) {
  const auto digest_after = [this](std::initializer_list<Command> commands) {
    run("flushall");
    for (const Command& command : commands) call(command);
    return run("debug", "digest");
  };
  EXPECT_EQ(digest_after({{"sadd", "t", "a", "b"}, {"set", "k", "v"}}),
            digest_after({{"set", "k", "v"}, {"sadd", "t", "b"}, {"sadd", "t", "a"}}));
  EXPECT_EQ(digest_after({{"hset", "h", "a", "1", "b", "2"}}),
            digest_after({{"hset", "h", "b", "2", "a", "1"}}));
  EXPECT_NE(digest_after({{"hset", "h", "a", "1", "b", "2"}}),
            digest_after({{"hset", "h", "a", "2", "b", "1"}}));
  EXPECT_NE(digest_after({{"rpush", "l", "a", "b"}}), digest_after({{"rpush", "l", "b", "a"}}));
  EXPECT_NE(digest_after({{"set", "k", "v"}}), digest_after({{"set", "k", "v", "ex", "100"}}));
  EXPECT_EQ(digest_after({{"set", "k", "v", "ex", "9"}}),
            digest_after({{"set", "k", "v", "ex", "100"}}));
}

TEST_F(RedisDigest, ReloadPreservesValuesAndTtls) {
  run("set", "lock", "a", "px", "1000");
  run("set", "k", "v");
  run("debug", "set-active-expire", "0");
  const std::string before = run("debug", "digest");
  EXPECT_EQ(run("debug", "reload"), "+OK");
  EXPECT_EQ(run("debug", "digest"), before);
  EXPECT_EQ(run("pttl", "lock"), ":1000");
}

TEST_F(RedisDigest, ReloadDropsExpiredKeysAndAbortsWatchers) {
  run("set", "lock", "a", "px", "1000");
  run("set", "k", "v");
  run("debug", "set-active-expire", "0");
  run("watch", "k");
  at_ms(1500);
  EXPECT_EQ(run("dbsize"), ":2");
  observer.take();
  EXPECT_EQ(run("debug", "reload"), "+OK");
  EXPECT_EQ(run("dbsize"), ":1");
  run("multi");
  EXPECT_EQ(run("exec"), "nil*");
}

TEST_F(RedisDigest, ReloadKeepsTheDataIfTheSaveFails) {
  node(1).fail_saves(true);
  run("set", "k", "v");
  EXPECT_EQ(run("debug", "reload"), "-ERR");
  EXPECT_EQ(run("get", "k"), "v");
}

}  // namespace holdfast::sim
