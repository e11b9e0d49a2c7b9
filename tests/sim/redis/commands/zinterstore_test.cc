// Tests ZINTERSTORE.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisZinterstore : public RedisFixture {
 public:
  RedisZinterstore() {
    run("zadd", "a", "1", "x", "2", "y", "3", "z");
    run("zadd", "b", "10", "y", "0.5", "w");
    run("sadd", "s", "x", "w", "q");
    run("set", "str", "1");
  }
};

TEST_F(RedisZinterstore, CombinesWeightedScoresOfSortedAndPlainSets) {
  EXPECT_EQ(run("zinterstore", "d", "2", "a", "b"), ":1");
  EXPECT_EQ(run("zscore", "d", "y"), "12");
  run("zinterstore", "d", "2", "a", "b", "weights", "2", "0.5", "aggregate", "max");
  EXPECT_EQ(run("zscore", "d", "y"), "5");
  run("zinterstore", "d", "2", "a", "b", "aggregate", "min");
  EXPECT_EQ(run("zscore", "d", "y"), "2");
  run("zinterstore", "d", "2", "a", "s", "weights", "1", "10");
  EXPECT_EQ(run("zrange", "d", "0", "-1", "withscores"), "[x 11]");
}

TEST_F(RedisZinterstore, ReportsErrorsInTheSameOrderAsRedis) {
  EXPECT_EQ(run("zinterstore", "d", "2", "a", "b", "weights", "1"), "-ERR syntax error");
  EXPECT_EQ(run("zinterstore", "d", "1", "a", "weights", "x"), "-ERR weight value is not a float");
  EXPECT_EQ(run("zinterstore", "d", "1", "a", "aggregate", "avg"), "-ERR syntax error");
  EXPECT_EQ(run("zinterstore", "d", "1", "a", "aggregate"), "-ERR syntax error");
  EXPECT_TRUE(run("zinterstore", "d", "1", "str", "aggregate", "avg").starts_with("-WRONGTYPE"));
  EXPECT_EQ(run("zinterstore", "d", "0", "a"),
            "-ERR at least 1 input key is needed for 'zinterstore' command");
  EXPECT_EQ(run("zinterstore", "d", "3", "a", "b"), "-ERR syntax error");
}

TEST_F(RedisZinterstore, StoresNanAndNegativeZeroAsZero) {
  run("zinterstore", "d", "2", "a", "b", "weights", "inf", "-inf");
  EXPECT_EQ(run("zscore", "d", "y"), "0");
  run("zinterstore", "d", "1", "a", "weights", "-0");
  EXPECT_EQ(run("zscore", "d", "y"), "0");
}

TEST_F(RedisZinterstore, ReplicatesResultsAndDeletesEmptyOnes) {
  add(2, Persistence::none).start_as_replica_of(node(1));
  at_ms(10);
  run("zinterstore", "d", "2", "a", "s");
  EXPECT_EQ(run("zinterstore", "a", "2", "a", "none"), ":0");
  at_ms(20);
  EXPECT_EQ(on(2, {"zrange", "d", "0", "-1", "withscores"}), "[x 2]");
  EXPECT_EQ(on(2, {"exists", "a"}), ":0");
  EXPECT_EQ(on(2, {"debug", "digest"}), run("debug", "digest"));
}

}  // namespace holdfast::sim
