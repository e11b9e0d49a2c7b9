// Tests blocking pops on lists and sorted sets.
#include "tests/sim/redis/redis_clients.h"

namespace holdfast::sim {

class RedisBlockingPop : public RedisClients {};

TEST_F(RedisBlockingPop, PopsFromTheFirstNonEmptyKey) {
  EXPECT_EQ(run("set", "str", "1"), "+OK");
  EXPECT_EQ(run("zadd", "b", "1", "p", "2", "q"), ":2");
  EXPECT_EQ(run("bzpopmin", "none", "b", "0"), "[b p 1]");
  EXPECT_EQ(run("bzpopmax", "str", "b", "0"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value");
  EXPECT_EQ(run("bzpopmax", "b", "str", "0"), "[b q 2]");
}

TEST_F(RedisBlockingPop, ClientIsUnblockedOnlyByAKeyOfTheRightType) {
  const SessionId third = node(1).open_session(5);
  EXPECT_EQ(by(other, "BZPOPMAX", "k", "q", "0"), "none");
  EXPECT_EQ(by(third, "BRPOP", "q", "k", "0"), "none");
  run("ZADD", "k", "1", "a", "2", "b");
  EXPECT_EQ(answered(other), Lines{"0 [k b 2]"});
  run("DEL", "k");
  run("RPUSH", "k", "1", "2", "3");
  EXPECT_EQ(answered(third), Lines{"0 [k 3]"});
  EXPECT_EQ(run("LRANGE", "k", "0", "-1"), "[1 2]");
}

TEST_F(RedisBlockingPop, ZinterstoreUnblocksClientsOnlyIfItCreatesTheKey) {
  run("ZADD", "z", "1", "a", "2", "b");
  EXPECT_EQ(by(other, "BZPOPMIN", "k", "0"), "none");
  run("LPUSH", "k", "x");
  host.replies.clear();
  EXPECT_EQ(run("ZINTERSTORE", "k", "1", "z"), ":2");
  EXPECT_EQ(answered(other), Lines{});
  run("DEL", "k");
  host.replies.clear();
  EXPECT_EQ(run("ZINTERSTORE", "k", "1", "z"), ":2");
  EXPECT_EQ(answered(other), Lines{"0 [k a 1]"});
  EXPECT_EQ(run("ZCARD", "k"), ":1");
}

TEST_F(RedisBlockingPop, NeverBlocksInATransactionOrScript) {
  run("MULTI");
  run("BLMOVE", "a", "b", "LEFT", "LEFT", "0");
  run("BRPOPLPUSH", "a", "b", "0");
  run("BLPOP", "a", "0");
  run("BZPOPMIN", "a", "0");
  EXPECT_EQ(run("EXEC"), "[nil nil nil* nil*]");
  EXPECT_EQ(eval("return redis.pcall('bzpopmin', 'a', 0)"),
            "-ERR This Redis command is not allowed from script");
}

TEST_F(RedisBlockingPop, PopsAreReplicated) {
  add(2, Persistence::none).start_as_replica_of(node(1));
  const SessionId reader = node(2).open_session(5);
  at_ms(10);
  EXPECT_EQ(by(other, "BZPOPMIN", "k", "0"), "none");
  run("ZADD", "k", "1", "a", "2", "b", "3", "c");
  run("BZPOPMAX", "none", "k", "0");
  run("RPUSH", "l", "1", "2", "3");
  run("BLPOP", "l", "0");
  at_ms(20);
  EXPECT_EQ(on(2, reader, {"ZRANGE", "k", "0", "-1"}), "[b]");
  EXPECT_EQ(on(2, reader, {"LRANGE", "l", "0", "-1"}), "[2 3]");
}

TEST_F(RedisBlockingPop, GetkeysFindsTheDestinationAndInputsOfZinterstore) {
  EXPECT_EQ(run("COMMAND", "GETKEYS", "ZINTERSTORE", "d", "2", "a", "b"), "[d a b]");
}

}  // namespace holdfast::sim
