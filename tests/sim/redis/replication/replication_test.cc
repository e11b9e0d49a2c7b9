// Tests replication and WAIT with master n1 and replicas n2 and n3. Each message takes 1 ms.
#include <algorithm>

#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisReplication : public RedisFixture {
 public:
  // Makes n2 a replica of n1 and runs until 3 ms.
  RedisServer& attach(Duration wall_ahead = {}) {
    RedisServer& replica = add(2, Persistence::none, wall_ahead);
    replica.start_as_replica_of(node(1));
    at_ms(3);
    EXPECT_EQ(node(1).online_replicas(), 1);
    return replica;
  }
  void check_another_master(void (ReplicationLink::*inject)(bool) const) {
    attach();
    add(3, Persistence::none).start_as_replica_of(node(1));
    at_ms(100);
    (link(3).*inject)(true);
    run("SET", "k", "v");
    at_ms(200);
    EXPECT_EQ(on(3, Command{"GET", "k"}), "nil");
    node(2).promote();
    node(3).replicate_from(node(2));
    at_ms(300);
    EXPECT_EQ(on(3, Command{"GET", "k"}), "v");
    on(2, Command{"SET", "k", "w"});
    at_ms(400);
    EXPECT_EQ(on(3, Command{"GET", "k"}), "w");
    node(3).replicate_from(node(1));
    run("SET", "k", "x");
    at_ms(3000);
    EXPECT_EQ(on(3, Command{"GET", "k"}), "w") << "the link to n1 should still be faulted";
    (link(3).*inject)(false);
    at_ms(6000);
    EXPECT_EQ(on(3, Command{"GET", "k"}), "x");
  }
  // Returns how many bytes the replication offset of n1 has advanced since `before`.
  std::string grown(std::int64_t before) { return std::to_string(node(1).offset() - before); }
};

TEST_F(RedisReplication, TheReplyDoesNotWaitForAReplica) {
  attach();
  EXPECT_EQ(run("SET", "k", "v"), "+OK");
  EXPECT_EQ(on(2, Command{"GET", "k"}), "nil");
  at_ms(4);
  EXPECT_EQ(on(2, Command{"GET", "k"}), "v");
}

TEST_F(RedisReplication, ReplicasAcknowledgeOnceASecond) {
  attach();
  run("SET", "k", "v");
  const auto acked = [this] {
    const std::string info = run("INFO", "replication");
    const std::size_t begin = info.find(",offset=") + 8;
    return std::stoll(info.substr(begin, info.find(',', begin) - begin));
  };
  at_ms(900);
  EXPECT_LT(acked(), node(1).offset());
  at_ms(1100);
  EXPECT_EQ(acked(), node(1).offset());
}

TEST_F(RedisReplication, RelativeTtlsAreReplicatedAsAbsoluteTimes) {
  attach();
  run("SET", "first", "v");  // Keep the initial SELECT out of the measurements.
  const auto sent = [this](Command command, const Command& effect) {
    std::string wire = "*" + std::to_string(effect.size()) + "\r\n";
    for (std::size_t i = 0; i < effect.size(); ++i) {
      wire += "$" + std::to_string(effect[i].size()) + "\r\n" + std::string(effect[i]) + "\r\n";
    }
    const std::int64_t before = node(1).offset();
    call(std::move(command));
    EXPECT_EQ(node(1).offset() - before, effect.empty() ? 0 : static_cast<int>(wire.size()))
        << show(Reply::bulk(effect.empty() ? "nothing" : effect[0]));
  };
  const std::string at = std::to_string(kEpochMs + 5003);
  sent({"SET", "k", "v", "NX", "PX", "5000"}, {"SET", "k", "v", "PXAT", at});
  sent({"SET", "k", "v", "NX", "PX", "5000"}, {});
  sent({"SETEX", "k", "5", "v"}, {"SET", "k", "v", "PXAT", at});
  sent({"PSETEX", "k", "5000", "v"}, {"SET", "k", "v", "PXAT", at});
  sent({"SET", "k2", "v", "NX"}, {"SET", "k2", "v", "NX"});
  sent({"SET", "k2", "v", "GET"}, {"SET", "k2", "v"});
  sent({"PEXPIRE", "k", "5000"}, {"PEXPIREAT", "k", at});
  sent({"EXPIRE", "k", "5", "LT"}, {});
  sent({"EXPIRE", "k", "4", "LT"}, {"PEXPIREAT", "k", at, "LT"});
  sent({"GETEX", "k", "PX", "5000"}, {"PEXPIREAT", "k", at});
  sent({"PEXPIRE", "k", "-1"}, {"DEL", "k"});
  sent({"INCR", "n"}, {"INCR", "n"});
  sent({"HINCRBY", "h", "f", "1"}, {"HINCRBY", "h", "f", "1"});
  sent({"GETSET", "n", "5"}, {"SET", "n", "5"});
  sent({"GETDEL", "n"}, {"DEL", "n"});
  sent({"DEL", "missing"}, {});
  sent({"GET", "k2"}, {});
  sent({"PUBLISH", "c", "m"}, {"PUBLISH", "c", "m"});
  sent({"SCRIPT", "LOAD", "return 1"}, {});
}

TEST_F(RedisReplication, ExpiryIsReplicatedAsDel) {
  attach();
  run("SET", "k", "v", "PX", "20");
  at_ms(90);
  const std::int64_t before = node(1).offset();
  EXPECT_EQ(node(2).keys(), 1u);
  at_ms(102);  // The expiry cycle at 100 ms removes the key.
  EXPECT_GT(node(1).offset(), before);
  EXPECT_EQ(node(2).keys(), 0u);
}

TEST_F(RedisReplication, ScriptEffectsAreReplicatedAtomically) {
  attach();
  run("SET", "first", "v");
  std::int64_t before = node(1).offset();
  eval("redis.call('set', 'a', 1)");
  EXPECT_EQ(grown(before), "27");
  before = node(1).offset();
  eval("redis.call('set', 'a', 1) redis.call('set', 'b', 1)");
  EXPECT_EQ(grown(before), std::to_string(15 + 27 + 27 + 14));  // MULTI ... EXEC
  before = node(1).offset();
  eval("return redis.call('get', 'a')");
  EXPECT_EQ(grown(before), "0");
  eval("redis.call('set', 'c', 1) redis.call('hget', 'c', 'x')");
  at_ms(5);
  EXPECT_EQ(on(2, Command{"GET", "c"}), "1");
  EXPECT_EQ(on(2, Command{"GET", "b"}), "1");
}

TEST_F(RedisReplication, ReplicaHidesExpiredKeyWithoutRemovingIt) {
  attach(milliseconds(500));
  run("SET", "lock", "v", "PX", "400");
  observer.take();
  at_ms(5);
  EXPECT_EQ(observer.take(), (Lines{"4 n2 set v by=0 until=4", "4 n2 expired v by=0"}));
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "nil");
  EXPECT_EQ(on(2, Command{"EXISTS", "lock"}), ":0");
  EXPECT_EQ(on(2, Command{"PTTL", "lock"}), ":-2");
  EXPECT_EQ(on(2, Command{"DBSIZE"}), ":1");
  EXPECT_EQ(run("GET", "lock"), "v");
  run("PEXPIRE", "lock", "2000");
  at_ms(6);
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "v");
  EXPECT_EQ(observer.take(), (Lines{"5 n1 ttl v by=3 until=2006", "6 n2 revived v by=0 until=1506",
                                    "6 n2 ttl v by=0 until=1506"}));
}

TEST_F(RedisReplication, ReplicaTtlReflectsClockSkew) {
  attach(seconds(-3));
  run("SET", "k", "v", "PX", "500");
  at_ms(4);
  EXPECT_EQ(on(2, Command{"PTTL", "k"}), ":3499");
}

TEST_F(RedisReplication, ObserverSeesReplicaKeyChanges) {
  attach();
  run("SET", "lock", "v", "PX", "100");
  run("DEL", "lock");
  at_ms(200);
  EXPECT_EQ(observer.take(), (Lines{"3 n1 set v by=3 until=104", "3 n1 deleted v by=3",
                                    "4 n2 set v by=0 until=104", "4 n2 deleted v by=0"}));
}

TEST_F(RedisReplication, APromotedReplicaIsWritableAtOnce) {
  attach();
  node(2).promote();
  EXPECT_TRUE(node(2).is_master());
  EXPECT_EQ(on(2, Command{"SET", "k", "v"}), "+OK");
  EXPECT_EQ(on(2, Command{"ROLE"}), "[master :50 []]");  // The offset covers SELECT and SET.
  at_ms(4);
  EXPECT_EQ(node(1).online_replicas(), 0);
}

TEST_F(RedisReplication, PromotedReplicaRemovesExpiredKeys) {
  attach(milliseconds(500));
  run("SET", "k", "v", "PX", "400");
  at_ms(150);
  EXPECT_EQ(node(2).keys(), 1u);
  node(2).promote();
  at_ms(250);
  EXPECT_EQ(node(2).keys(), 0u);
}

TEST_F(RedisReplication, HeldWritesAreLostWithTheirMaster) {
  attach();
  link(2).hold_stream(true);
  run("SET", "lock", "a", "PX", "10000");
  at_ms(10);
  node(1).crash(CrashKind::kill);
  node(2).promote();
  EXPECT_EQ(on(2, Command{"SET", "lock", "b", "NX", "PX", "10000"}), "+OK");
  link(2).hold_stream(false);
  at_ms(50);
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "b");
}

TEST_F(RedisReplication, HeldWritesArriveWhenTheHoldEnds) {
  attach();
  link(2).hold_stream(true);
  run("SET", "k", "a");
  at_ms(100);
  EXPECT_EQ(on(2, Command{"GET", "k"}), "nil");
  link(2).hold_stream(false);
  at_ms(101);
  EXPECT_EQ(on(2, Command{"GET", "k"}), "a");
}

TEST_F(RedisReplication, InFlightWritesSurviveMasterCrash) {
  attach();
  run("SET", "k", "a");
  node(1).crash(CrashKind::kill);
  EXPECT_EQ(on(2, Command{"GET", "k"}), "nil");
  at_ms(5);
  EXPECT_EQ(on(2, Command{"GET", "k"}), "a");
}

TEST_F(RedisReplication, CleanRoleSwapNeedsNoFullResync) {
  attach();
  run("SET", "lock", "a", "PX", "60000");
  at_ms(10);
  observer.take();
  node(2).promote();
  node(1).replicate_from(node(2));
  EXPECT_FALSE(node(1).is_master());
  at_ms(18);  // The handshake takes four round trips.
  EXPECT_EQ(node(2).online_replicas(), 1);
  on(2, Command{"SET", "k", "v"});
  at_ms(20);
  EXPECT_EQ(run("GET", "k"), "v");
  EXPECT_EQ(observer.take(), Lines{});  // No key was dropped and reloaded.
  const std::string info = run("INFO", "replication");
  EXPECT_NE(info.find("role:slave"), std::string::npos);
  EXPECT_NE(info.find("master_link_status:up"), std::string::npos);
}

TEST_F(RedisReplication, DemotedMasterDiscardsDivergentWrites) {
  attach();
  run("SET", "lock", "a", "PX", "60000");
  at_ms(10);
  node(2).promote();
  run("SET", "lock", "divergent", "PX", "60000");
  run("SET", "lock2", "divergent");
  on(2, Command{"SET", "lock3", "new"});
  observer.take();
  node(1).replicate_from(node(2));
  EXPECT_EQ(run("GET", "lock"), "divergent");  // The old data is served until the resync.
  EXPECT_EQ(run("SET", "lock", "x"), "-READONLY You can't write against a read only replica.");
  at_ms(20);
  EXPECT_EQ(run("GET", "lock"), "a");
  EXPECT_EQ(observer.take(),
            (Lines{"18 n1 dropped divergent by=0 cause=4", "18 n1 dropped divergent by=0 cause=4",
                   "18 n1 set a by=0 until=60004", "18 n1 set new by=0 until=-1"}));
}

TEST_F(RedisReplication, ShortDisconnectEndsWithPartialResync) {
  attach();
  run("SET", "lock", "a");
  at_ms(10);
  observer.take();
  link(2).refuse(true);
  at_ms(10);
  EXPECT_EQ(node(1).online_replicas(), 0);
  run("SET", "lock", "b");
  at_ms(200);
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "a");
  link(2).refuse(false);
  at_ms(1000);
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "a");  // The replica reconnects in its cron.
  at_ms(1020);
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "b");
  EXPECT_EQ(observer.take(),
            (Lines{"10 n1 set b by=3 was=a until=-1", "1008 n2 set b by=0 was=a until=-1"}));
}

TEST_F(RedisReplication, BeyondTheBacklogTheResyncIsFull) {
  attach();
  run("SET", "lock", "a");
  at_ms(10);
  link(2).refuse(true);
  run("DEL", "lock");
  const std::string big(200'000, 'x');
  for (int i = 0; i < 7; ++i) run("SET", "big", big);
  at_ms(20);
  link(2).refuse(false);
  observer.take();
  at_ms(1100);
  EXPECT_EQ(observer.take(), Lines{"1008 n2 dropped a by=0 cause=4"});
}

TEST_F(RedisReplication, AnEmptyRestartOfTheMasterEmptiesTheReplica) {
  attach();
  run("SET", "lock", "a");
  at_ms(10);
  node(1).crash(CrashKind::kill);
  at_ms(500);
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "a");
  node(1).restart(Persistence::none);
  observer.take();
  at_ms(1007);
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "a");
  at_ms(1100);
  EXPECT_EQ(observer.take(), Lines{"1008 n2 dropped a by=0 cause=4"});
  EXPECT_EQ(on(2, Command{"GET", "lock"}), "nil");
}

TEST_F(RedisReplication, DemotionDisconnectsClientsThatWait) {
  attach();
  link(2).hold_stream(true);
  run("SET", "k", "v");
  EXPECT_EQ(run("WAIT", "1", "0"), "none");
  add(3, Persistence::none);
  node(1).replicate_from(node(3));
  EXPECT_EQ(host.replies.back().text,
            "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> "
            "replica?)");
  EXPECT_EQ(host.closed, std::vector<SessionId>{sessions[1]});
}

TEST_F(RedisReplication, AReplicaRefusesWrites) {
  attach();
  const std::string refused = "READONLY You can't write against a read only replica.";
  EXPECT_EQ(on(2, Command{"SET", "k", "v"}), "-" + refused);
  EXPECT_EQ(on(2, Command{"DEL", "k"}), "-" + refused);
  EXPECT_EQ(on(2, Command{"EVAL", "return redis.call('set', 'k', 'v')", "0"})
                .rfind("-" + refused + " script: ", 0),
            0u);
  EXPECT_EQ(on(2, Command{"EVAL", "return redis.call('get', 'k')", "0"}), "nil");
  EXPECT_EQ(on(2, Command{"PUBLISH", "c", "m"}), ":0");
}

TEST_F(RedisReplication, AReplicaOfAReplicaFollowsToo) {
  attach();
  add(3, Persistence::none);
  node(3).start_as_replica_of(node(2));
  at_ms(10);
  run("SET", "k", "v");
  at_ms(20);
  EXPECT_EQ(on(3, Command{"GET", "k"}), "v");
  EXPECT_EQ(node(3).offset(), node(1).offset());
}

TEST_F(RedisReplication, WaitCountsReplicasThatHaveTheConnectionsLastWrite) {
  attach();
  run("SET", "k", "v");
  EXPECT_EQ(run("WAIT", "1", "100"), "none");
  at_ms(50);
  ASSERT_EQ(host.replies.size(), 2u);
  EXPECT_EQ(host.replies[1].text, ":1");
  EXPECT_EQ(host.replies[1].at, SimTime(milliseconds(5)));  // One GETACK round trip.
}

TEST_F(RedisReplication, WaitReturnsCurrentCountAtTimeout) {
  attach();
  run("SET", "k", "v");
  EXPECT_EQ(run("WAIT", "2", "200"), "none");
  EXPECT_EQ(run("GET", "k"), "none");  // The GET queues behind the WAIT.
  at_ms(1000);
  ASSERT_EQ(host.replies.size(), 3u);
  EXPECT_EQ(host.replies[1].text, ":1");
  EXPECT_EQ(host.replies[1].at, SimTime(milliseconds(204)));
  EXPECT_EQ(host.replies[2].text, "v");  // The timeout does not undo the write.
}

TEST_F(RedisReplication, TheTimeoutFollowsTheWallClock) {
  run("SET", "k", "v");
  EXPECT_EQ(run("WAIT", "1", "1000"), "none");
  at_ms(100);
  node(1).step_wall(milliseconds(500));
  at_ms(2000);
  EXPECT_EQ(host.replies.back().text, ":0");
  EXPECT_EQ(host.replies.back().at, SimTime(milliseconds(501)));
}

TEST_F(RedisReplication, WaitHandlesZeroAndNegativeArguments) {
  EXPECT_EQ(run("WAIT", "0", "0"), ":0");
  EXPECT_EQ(run("WAIT", "0", "-1"), "-ERR timeout is negative");
  EXPECT_EQ(run("WAIT", "1", "0"), "none");
  at_ms(1'000'000);
  EXPECT_EQ(host.replies.size(), 2u);  // A timeout of 0 blocks indefinitely.
}

TEST_F(RedisReplication, OnAFreshConnectionWaitIsSatisfiedAtOnce) {
  attach();
  link(2).hold_stream(true);
  run("SET", "k", "v");
  const SessionId fresh = node(1).open_session(kActor);
  EXPECT_EQ(on(1, fresh, Command{"WAIT", "1", "100"}), ":1");
  EXPECT_EQ(on(1, fresh, Command{"PING"}), "+PONG");
  EXPECT_EQ(on(1, fresh, Command{"WAIT", "1", "100"}), "none");
  at_ms(500);
  EXPECT_EQ(host.replies.back().text, ":0");
}

TEST_F(RedisReplication, WaitIsRefusedOnAReplica) {
  attach();
  EXPECT_EQ(on(2, Command{"WAIT", "1", "0"}).rfind("-ERR WAIT cannot be used with replica", 0), 0u);
}

// A link fault applies to one pair of servers, not to every master of the replica.
TEST_F(RedisReplication, HeldLinkDoesNotAffectAnotherMaster) {
  check_another_master(&ReplicationLink::hold_stream);
}
TEST_F(RedisReplication, BrokenLinkDoesNotAffectAnotherMaster) {
  check_another_master(&ReplicationLink::refuse);
}

TEST_F(RedisReplication, WaitaofIsUnknown) {
  EXPECT_EQ(run("WAITAOF", "0", "0", "0"),
            "-ERR unknown command 'WAITAOF', with args beginning with: '0' '0' '0' ");
}

TEST_F(RedisReplication, AConfirmedWriteIsLostWhenAnotherReplicaIsPromoted) {
  attach();
  add(3, Persistence::none);
  node(3).start_as_replica_of(node(1));
  at_ms(10);
  link(3).hold_stream(true);
  run("SET", "lock", "a");
  EXPECT_EQ(run("WAIT", "1", "100"), "none");
  at_ms(20);
  EXPECT_EQ(host.replies.back().text, ":1");
  node(1).crash(CrashKind::kill);
  node(3).promote();
  EXPECT_EQ(on(3, Command{"SET", "lock", "b", "NX"}), "+OK");
}

TEST_F(RedisReplication, PausedReplicaAppliesStreamOnResume) {
  attach();
  node(2).pause();
  run("SET", "k", "v");
  EXPECT_EQ(run("WAIT", "1", "100"), "none");
  at_ms(500);
  EXPECT_EQ(host.replies.back().text, ":0");
  node(2).resume();
  EXPECT_EQ(on(2, Command{"GET", "k"}), "v");
}

TEST_F(RedisReplication, PausedMasterAcceptsReplicaOnResume) {
  node(1).pause();
  add(2, Persistence::none).replicate_from(node(1));
  at_ms(500);
  EXPECT_EQ(node(1).online_replicas(), 0);
  node(1).resume();
  at_ms(600);
  EXPECT_EQ(node(1).online_replicas(), 1);
}

TEST_F(RedisReplication, ResetServersForgetTheirLink) {
  attach();
  run("SET", "k", "v");
  host.network()->clear();
  kernel.reset(2);
  for (const auto& [id, server] : servers) server->reset(ServerOptions(server->options()), Clock());
  EXPECT_TRUE(node(2).is_master());
  EXPECT_EQ(node(1).online_replicas(), 0);
  node(2).replicate_from(node(1));
  at_ms(5000);
  EXPECT_EQ(node(1).online_replicas(), 1);
}

}  // namespace holdfast::sim
