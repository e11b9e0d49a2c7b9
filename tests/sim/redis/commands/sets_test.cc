// Tests set commands. The expected replies come from Redis 7.0.15.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisSets : public RedisFixture {};

TEST_F(RedisSets, AddsAndRemovesMembers) {
  EXPECT_EQ(run("sadd", "s", "3", "1", "2", "1"), ":3");
  EXPECT_EQ(run("sadd", "s", "1"), ":0");
  EXPECT_EQ(run("smembers", "s"), "[1 2 3]");
  EXPECT_EQ(run("scard", "s"), ":3");
  EXPECT_EQ(run("sismember", "s", "2"), ":1");
  EXPECT_EQ(run("smismember", "s", "1", "9", "3"), "[:1 :0 :1]");
  EXPECT_EQ(run("smismember", "none", "1"), "[:0]");
  EXPECT_EQ(run("srem", "s", "1", "2", "9"), ":2");
  EXPECT_EQ(run("srem", "s", "3"), ":1");
  EXPECT_EQ(run("exists", "s"), ":0");
  EXPECT_EQ(run("sadd", "s"), "-ERR wrong number of arguments for 'sadd' command");
  EXPECT_EQ(run("smembers", "none"), "[]");
  run("rpush", "list", "a");
  EXPECT_EQ(run("sadd", "list", "a"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value");
  EXPECT_EQ(run("smismember", "list", "a"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value");
  EXPECT_EQ(run("scard", "list"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value");
}

TEST_F(RedisSets, IntsetMembersAreSorted) {
  run("sadd", "s", "10", "9", "-5", "100");
  EXPECT_EQ(run("smembers", "s"), "[-5 9 10 100]");
  EXPECT_EQ(run("sscan", "s", "0"), "[0 [-5 9 10 100]]");
  run("sadd", "s", "x");
  EXPECT_EQ(run("scard", "s"), ":5");
}

TEST_F(RedisSets, SpopRemovesMembersAndValidatesItsCount) {
  EXPECT_EQ(run("sadd", "s", "1"), ":1");
  EXPECT_EQ(run("spop", "s"), "1");
  EXPECT_EQ(run("exists", "s"), ":0");
  EXPECT_EQ(run("spop", "s"), "nil");
  EXPECT_EQ(run("spop", "s", "3"), "[]");
  EXPECT_EQ(run("sadd", "s", "1", "2"), ":2");
  EXPECT_EQ(run("spop", "s", "0"), "[]");
  EXPECT_EQ(run("spop", "s", "-1"), "-ERR value is out of range, must be positive");
  EXPECT_EQ(run("spop", "s", "x"), "-ERR value is out of range, must be positive");
  EXPECT_EQ(run("spop", "s", "1", "2"), "-ERR syntax error");
  EXPECT_EQ(run("spop", "s", "2"), "[1 2]");
  EXPECT_EQ(run("exists", "s"), ":0");
}

}  // namespace holdfast::sim
