// Tests what commands propagate. The expected commands come from the AOF of Redis 7.0.15.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisEffects : public RedisFixture {
 public:
  RedisEffects() {
    add(2, Persistence::none).start_as_replica_of(node(1));
    at_ms(3);
    run("SET", "first", "v");  // The first write also propagates a SELECT.
  }
  // Returns the RESP-encoded size of the commands, in bytes.
  static std::int64_t size_of(const std::vector<Command>& effects) {
    std::string wire;
    for (const Command& effect : effects) {
      wire += "*" + std::to_string(effect.size()) + "\r\n";
      for (std::size_t i = 0; i < effect.size(); ++i) {
        wire += "$" + std::to_string(effect[i].size()) + "\r\n" + std::string(effect[i]) + "\r\n";
      }
    }
    return static_cast<std::int64_t>(wire.size());
  }
  void expect_propagated(Command command, const std::vector<Command>& effects) {
    const std::string name(command[0]);
    const std::int64_t before = node(1).offset();
    call(std::move(command));
    EXPECT_EQ(node(1).offset() - before, size_of(effects)) << name;
  }
  // Waits for replication, then expects the same reply from the master and the replica.
  void expect_same_on_replica(const Command& query) {
    at(kernel.now().time_since_epoch() + milliseconds(2));
    EXPECT_EQ(on(2, query), call(query)) << query[0];
  }
};

TEST_F(RedisEffects, SpopPropagatesAsSremOrDel) {
  run("SADD", "s", "1", "2", "3", "4");
  expect_propagated({"SPOP", "s"}, {{"SREM", "s", "1"}});
  expect_propagated({"SPOP", "s", "2"},
                    {{"MULTI"}, {"SREM", "s", "4"}, {"SREM", "s", "2"}, {"EXEC"}});
  expect_same_on_replica({"SMEMBERS", "s"});
  expect_propagated({"SPOP", "s", "5"}, {{"DEL", "s"}});
  expect_propagated({"SPOP", "s", "1"}, {});
  expect_same_on_replica({"EXISTS", "s"});
}

TEST_F(RedisEffects, FloatIncrementsPropagateTheirResult) {
  expect_propagated({"INCRBYFLOAT", "f", "0.5"}, {{"SET", "f", "0.5", "KEEPTTL"}});
  expect_propagated({"HINCRBYFLOAT", "h", "f", "0.5"}, {{"HSET", "h", "f", "0.5"}});
  expect_same_on_replica({"GET", "f"});
  expect_same_on_replica({"HGETALL", "h"});
}

TEST_F(RedisEffects, ListChangesPropagateVerbatim) {
  run("RPUSH", "l", "1", "2", "3", "4");
  expect_propagated({"LPOP", "l", "2"}, {{"LPOP", "l", "2"}});
  expect_propagated({"LTRIM", "l", "0", "-1"}, {});
  expect_propagated({"LTRIM", "l", "0", "0"}, {{"LTRIM", "l", "0", "0"}});
  expect_propagated({"LREM", "l", "0", "none"}, {});
  expect_propagated({"LMOVE", "l", "m", "LEFT", "RIGHT"}, {{"LMOVE", "l", "m", "LEFT", "RIGHT"}});
  expect_same_on_replica({"LRANGE", "m", "0", "-1"});
}

TEST_F(RedisEffects, CommandsWithoutEffectAreNotPropagated) {
  run("ZADD", "z", "1", "a");
  expect_propagated({"ZADD", "z", "1", "a"}, {});
  expect_propagated({"SETRANGE", "first", "0", ""}, {});
  expect_propagated({"ZINTERSTORE", "none", "1", "other"}, {});
  expect_propagated({"SADD", "first", "a"}, {});
  expect_propagated({"APPEND", "first", ""}, {{"APPEND", "first", ""}});
  run("HSET", "h", "f", "1");
  expect_propagated({"HSET", "h", "f", "1"}, {{"HSET", "h", "f", "1"}});
}

TEST_F(RedisEffects, RenamePropagatesVerbatim) {
  run("SET", "a", "v", "EX", "1000");
  expect_propagated({"RENAME", "a", "b"}, {{"RENAME", "a", "b"}});
  expect_same_on_replica({"TTL", "b"});
  expect_same_on_replica({"GET", "b"});
}

}  // namespace holdfast::sim
