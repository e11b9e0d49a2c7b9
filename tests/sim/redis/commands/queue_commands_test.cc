// Tests the commands that job queues use. The differential fuzzer compares their replies with real
// servers, so these tests cover what it cannot: expiry, restarts, large streams and versions.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {
namespace {

class RedisQueueCommands : public RedisFixture {
 public:
  RedisQueueCommands() { start(1, RedisVersion::redis_8_4); }

  RedisServer& start(history::NodeId id, RedisVersion version,
                     Persistence persistence = Persistence::none) {
    if (!servers.contains(id)) add(id, persistence);
    ServerOptions options;
    options.name = "n" + std::to_string(id);
    options.node = id;
    options.version = version;
    options.persistence = persistence;
    node(id).reset(options, Clock(milliseconds(kEpochMs), 0));
    sessions[id] = node(id).open_session(kActor);
    return node(id);
  }
  void add_entries(int count, const std::string& value) {
    for (int i = 0; i < count; ++i) run("XADD", "s", "MAXLEN", "~", "10", "*", "f", value);
  }
  // Sends the command from a new client, which must block.
  void block(Command command) {
    EXPECT_EQ(on(1, node(1).open_session(4), std::move(command)), "none");
  }
};

TEST_F(RedisQueueCommands, ExistOnlyInTheVersionsThatHaveThem) {
  for (const auto version : {RedisVersion::redis_7_2, RedisVersion::valkey_8}) {
    start(1, version);
    EXPECT_TRUE(run("HTTL", "h", "FIELDS", "1", "a").starts_with("-ERR unknown command"));
    EXPECT_TRUE(run("MSETEX", "1", "a", "b").starts_with("-ERR unknown command"));
    EXPECT_EQ(run("ZRANK", "z", "a", "WITHSCORE"), "nil*");
  }
  start(1, RedisVersion::redis_6_2);
  EXPECT_EQ(run("XADD", "s", "1-1", "f", "v"), "1-1");
  EXPECT_TRUE(run("XADD", "s", "1-*", "f", "v").starts_with("-ERR Invalid stream ID"));
  EXPECT_TRUE(run("ZRANK", "z", "a", "WITHSCORE").starts_with("-ERR wrong number of arguments"));
}

TEST_F(RedisQueueCommands, NumbersHaveTheirShortestFormSince72) {
  constexpr auto kScript = "return {redis.call('ECHO', 0.1), redis.call('ECHO', 1.7982864e17)}";
  EXPECT_EQ(eval(kScript), "[0.1 179828640000000000]");
  start(1, RedisVersion::redis_7_0);
  EXPECT_EQ(eval(kScript), "[0.10000000000000001 1.7982864e+17]");
}

TEST_F(RedisQueueCommands, InfoShowsTheUsedMemoryWithAUnit) {
  EXPECT_NE(run("INFO", "memory").find("used_memory_human:871.36K\r\n"), std::string::npos);
}

TEST_F(RedisQueueCommands, KeysFollowStreamsOrTheNumberOfPairs) {
  EXPECT_EQ(run("COMMAND", "GETKEYS", "XREAD", "COUNT", "1", "STREAMS", "a", "b", "0", "0"),
            "[a b]");
  EXPECT_EQ(run("COMMAND", "GETKEYS", "MSETEX", "2", "a", "1", "b", "2", "PX", "5"), "[a b]");
}

TEST_F(RedisQueueCommands, ApproximateTrimmingRemovesWholeNodes) {
  add_entries(109, "v");
  EXPECT_EQ(run("XLEN", "s"), ":109");
  add_entries(1, "v");
  EXPECT_EQ(run("XLEN", "s"), ":10");

  run("DEL", "s");
  add_entries(13, std::string(1000, 'v'));  // Four of these fill a node.
  EXPECT_EQ(run("XLEN", "s"), ":13");
  add_entries(1, std::string(1000, 'v'));
  EXPECT_EQ(run("XLEN", "s"), ":10");
}

TEST_F(RedisQueueCommands, StreamIdsIncreaseWhenTheClockStepsBack) {
  EXPECT_EQ(run("XADD", "s", "MAXLEN", "0", "*", "f", "v"), "1700000000000-0");
  node(1).step_wall(-seconds(5));
  EXPECT_EQ(run("XADD", "s", "*", "f", "v"), "1700000000000-1");
}

TEST_F(RedisQueueCommands, NewEntryWakesEveryReaderThatItIsNewTo) {
  run("XADD", "s", "1-1", "f", "old");
  block({"XREAD", "BLOCK", "100", "STREAMS", "s", "5"});
  block({"XREAD", "BLOCK", "0", "STREAMS", "s", "$"});
  block({"XREAD", "BLOCK", "0", "STREAMS", "other", "s", "0", "1-1"});
  at_ms(60);
  host.replies.clear();
  eval("return redis.call('XADD', 's', '2-1', 'f', 'new')");
  ASSERT_EQ(host.replies.size(), 3U);
  EXPECT_EQ(host.replies[1].text, "[[s [[2-1 [f new]]]]]");
  EXPECT_EQ(host.replies[2].text, "[[s [[2-1 [f new]]]]]");

  at_ms(110);  // The first reader keeps its original timeout.
  ASSERT_EQ(host.replies.size(), 4U);
  EXPECT_EQ(host.replies[3].text, "nil*");
}

TEST_F(RedisQueueCommands, XreadDoesNotBlockInATransactionOrScript) {
  run("MULTI");
  run("XREAD", "BLOCK", "0", "STREAMS", "s", "$");
  EXPECT_EQ(run("EXEC"), "[nil*]");
  EXPECT_EQ(eval("return redis.call('XREAD', 'BLOCK', 0, 'STREAMS', 's', '$')"), "nil");
}

TEST_F(RedisQueueCommands, XreadRepliesWithAMapInResp3) {
  run("HELLO", "3");
  run("XADD", "s", "1-1", "f", "v");
  EXPECT_EQ(run("XREAD", "STREAMS", "s", "0"), "%[s [[1-1 [f v]]]]");
}

TEST_F(RedisQueueCommands, ReplicaWithAnotherClockGetsTheSameIdsAndDeadlines) {
  start(2, RedisVersion::redis_8_4).start_as_replica_of(node(1));
  node(2).step_wall(seconds(7));
  at_ms(10);
  run("XADD", "s", "*", "f", "v");
  run("HSETEX", "h", "EX", "60", "FIELDS", "1", "a", "1");
  run("HINCRBYFLOAT", "h", "a", "0.5");
  run("MSETEX", "1", "k", "v", "EX", "60");
  at_ms(20);
  EXPECT_EQ(on(2, {"XRANGE", "s", "-", "+"}), "[[1700000000010-0 [f v]]]");
  EXPECT_EQ(on(2, {"HPEXPIRETIME", "h", "FIELDS", "1", "a"}), "[:1700000060010]");
  EXPECT_EQ(on(2, {"PEXPIRETIME", "k"}), ":1700000060010");
}

TEST_F(RedisQueueCommands, RestartKeepsIdsAndFieldDeadlines) {
  start(1, RedisVersion::valkey_9, Persistence::aof_always);
  eval(
      "redis.call('XADD', 's', '*', 'f', 'v') redis.call('HSET', 'h', 'a', 1, 'b', 2)"
      "redis.call('HEXPIRE', 'h', 60, 'FIELDS', 1, 'a') redis.call('HEXPIRE', 'h', 1, 'FIELDS', 1, "
      "'b')");
  at_ms(500);
  node(1).crash(CrashKind::kill);
  at_ms(5000);
  node(1).restart(Persistence::aof_always);
  at_ms(6000);
  sessions[1] = node(1).open_session(kActor);
  for (int i = 0; i < 2; ++i) {  // The second round reads what an RDB file has restored.
    EXPECT_EQ(run("XRANGE", "s", "-", "+"), "[[1700000000000-0 [f v]]]");
    EXPECT_EQ(run("HPEXPIRETIME", "h", "FIELDS", "2", "a", "b"), "[:1700000060000 :-2]");
    EXPECT_EQ(run("DEBUG", "RELOAD"), "+OK");
  }
}

TEST_F(RedisQueueCommands, FieldsExpireWithoutAccessAndTheLastTakesTheKey) {
  run("HSETEX", "h", "PX", "150", "FIELDS", "1", "a", "1");
  run("HSETEX", "h", "PX", "450", "FIELDS", "1", "b", "2");
  run("CONFIG", "SET", "notify-keyspace-events", "KA");
  on(1, node(1).open_session(4), {"SUBSCRIBE", "__keyspace@0__:h"});
  host.pushes.clear();
  at_ms(300);
  EXPECT_EQ(host.pushes.size(), 1U);
  at_ms(600);
  ASSERT_EQ(host.pushes.size(), 3U);
  EXPECT_TRUE(host.pushes[1].text.ends_with(" hexpired]"));
  EXPECT_TRUE(host.pushes[2].text.ends_with(" del]"));
  EXPECT_EQ(run("EXISTS", "h"), ":0");
}

TEST_F(RedisQueueCommands, FieldTtlTakesOneConditionBeforeOrAfterTheFields) {
  run("HSET", "h", "a", "1");
  EXPECT_EQ(run("HPEXPIREAT", "h", "4000000000000", "FIELDS", "1", "a", "NX"), "[:1]");
  EXPECT_EQ(run("HPEXPIREAT", "h", "5000000000000", "FIELDS", "1", "a", "NX"), "[:0]");
  EXPECT_EQ(run("HEXPIREAT", "h", "5000000000", "XX", "GT", "FIELDS", "1", "a"),
            "-ERR Multiple condition flags specified");
}

TEST_F(RedisQueueCommands, ReplicaHidesAnExpiredFieldUntilTheMasterDeletesIt) {
  start(2, RedisVersion::redis_8_4).start_as_replica_of(node(1));
  at_ms(10);
  run("HSET", "h", "a", "1", "b", "2");
  run("HEXPIRE", "h", "1", "FIELDS", "1", "a");
  at_ms(20);
  node(2).step_wall(seconds(5));
  EXPECT_EQ(on(2, {"HMGET", "h", "a", "b"}), "[nil 2]");
  EXPECT_EQ(on(2, {"HVALS", "h"}), "[2]");
  EXPECT_EQ(on(2, {"HLEN", "h"}), ":2");
  at_ms(1200);
  EXPECT_EQ(on(2, {"HLEN", "h"}), ":1");
}

TEST_F(RedisQueueCommands, ObservedHashExpiresWithItsLastField) {
  run("HSETEX", "lock", "FNX", "PX", "50", "FIELDS", "1", "owner", "t");
  EXPECT_EQ(run("TTL", "lock"), ":-1");
  EXPECT_EQ(observer.take().back(), "0 n1 ttl  by=3 until=51");
  at_ms(200);
  EXPECT_EQ(observer.take(), Lines{"51 n1 expired  by=0"});
}

}  // namespace
}  // namespace holdfast::sim
