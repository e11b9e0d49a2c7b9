// Tests which data survives a crash in each persistence mode.
#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {

class RedisPersistence : public RedisFixture {
 public:
  void start(Persistence persistence) {
    servers.clear();
    kernel.reset(1);
    add(1, persistence);
  }
  void crash_and_restart(Persistence persistence, CrashKind kind) {
    node(1).crash(kind);
    node(1).restart(persistence);
    sessions[1] = node(1).open_session(kActor);
  }
};

TEST_F(RedisPersistence, WithoutPersistenceEverythingIsGone) {
  run("SET", "lock", "v");
  at_ms(5000);
  crash_and_restart(Persistence::none, CrashKind::kill);
  EXPECT_EQ(run("GET", "lock"), "nil");
}

TEST_F(RedisPersistence, KillLosesNoAofData) {
  for (const Persistence mode :
       {Persistence::aof_no, Persistence::aof_everysec, Persistence::aof_always}) {
    start(mode);
    run("SET", "lock", "v", "PX", "60000");
    run("HSET", "h", "f", "1");
    run("RPUSH", "l", "a", "b");
    eval("redis.call('incr', 'n') redis.call('incr', 'n')");
    crash_and_restart(mode, CrashKind::kill);
    EXPECT_EQ(run("GET", "lock"), "v");
    EXPECT_EQ(run("PTTL", "lock"), ":60000");
    EXPECT_EQ(run("HGET", "h", "f"), "1");
    EXPECT_EQ(run("LRANGE", "l", "0", "-1"), "[a b]");
    EXPECT_EQ(run("GET", "n"), "2");
    crash_and_restart(mode, CrashKind::kill);  // This restart loads the rewritten AOF.
    EXPECT_EQ(run("GET", "lock"), "v");
  }
}

TEST_F(RedisPersistence, EverysecPostponesWritesWhileASlowFsyncRuns) {
  start(Persistence::aof_everysec);
  node(1).set_fsync_latency(seconds(3));
  at_ms(1500);
  run("SET", "first", "v");  // The fsync of this write runs until 4.5 s.
  at_ms(1600);
  run("SET", "second", "v");  // This write is acknowledged but stays in the AOF buffer.
  crash_and_restart(Persistence::aof_everysec, CrashKind::kill);
  EXPECT_EQ(run("GET", "first"), "v");
  EXPECT_EQ(run("GET", "second"), "nil");
}

// Observed on a real server with a slow disk: the postponed write happens once the wall clock's
// second has advanced by two. Later writes are postponed again.
TEST_F(RedisPersistence, PostponedWriteIsFlushedWithinTwoSeconds) {
  for (const int killed_at : {2950, 3050}) {
    start(Persistence::aof_everysec);
    node(1).set_fsync_latency(seconds(10));
    at_ms(1500);
    run("SET", "first", "v");
    at_ms(1600);
    run("SET", "second", "v");
    at_ms(killed_at);
    run("SET", "third", "v");
    crash_and_restart(Persistence::aof_everysec, CrashKind::kill);
    EXPECT_EQ(run("GET", "first"), "v");
    EXPECT_EQ(run("GET", "second"), killed_at < 3000 ? "nil" : "v");
    EXPECT_EQ(run("GET", "third"), "nil");
  }
}

TEST_F(RedisPersistence, PowerLossDiscardsUnsyncedEverysecWrites) {
  start(Persistence::aof_everysec);
  run("SET", "lock", "v");
  at_ms(999);
  crash_and_restart(Persistence::aof_everysec, CrashKind::power_loss);
  EXPECT_EQ(run("GET", "lock"), "nil");
  run("SET", "lock", "v");
  at_ms(2500);
  crash_and_restart(Persistence::aof_everysec, CrashKind::power_loss);
  EXPECT_EQ(run("GET", "lock"), "v");
}

TEST_F(RedisPersistence, PowerLossKeepsFsyncAlwaysWritesButLosesPageCache) {
  start(Persistence::aof_always);
  run("SET", "lock", "v");
  crash_and_restart(Persistence::aof_always, CrashKind::power_loss);
  EXPECT_EQ(run("GET", "lock"), "v");
  start(Persistence::aof_no);
  run("SET", "lock", "v");
  at_ms(20'000);
  crash_and_restart(Persistence::aof_no, CrashKind::power_loss);
  EXPECT_EQ(run("GET", "lock"), "nil");
  run("SET", "lock", "v");
  at_ms(60'000);
  crash_and_restart(Persistence::aof_no, CrashKind::power_loss);
  EXPECT_EQ(run("GET", "lock"), "v");
}

TEST_F(RedisPersistence, SlowDiskDelaysReplyWithFsyncAlways) {
  start(Persistence::aof_always);
  node(1).set_fsync_latency(milliseconds(300));
  EXPECT_EQ(run("SET", "lock", "v"), "none");
  EXPECT_EQ(run("GET", "lock"), "none");  // The fsync blocks the whole server.
  at_ms(299);
  EXPECT_TRUE(host.replies.empty());
  at_ms(300);
  ASSERT_EQ(host.replies.size(), 2u);
  EXPECT_EQ(host.replies[0].text, "+OK");
  EXPECT_EQ(host.replies[1].text, "v");
  run("SET", "lock", "w");
  at_ms(400);
  crash_and_restart(Persistence::aof_always, CrashKind::power_loss);
  EXPECT_EQ(run("GET", "lock"), "v");  // The write of "w" was never acknowledged.
}

// The expiry cycle waits for the fsync of its deletions. The next command must not wait again.
TEST_F(RedisPersistence, AnExpiryCycleWaitsForASlowDiskItself) {
  start(Persistence::aof_always);
  node(1).set_fsync_latency(seconds(1));
  run("SET", "lock", "v", "PX", "1500");
  at_ms(2000);
  EXPECT_EQ(run("GET", "other"), "none");  // The expiry cycle at 1.6 s blocks until 2.6 s.
  at_ms(2700);
  EXPECT_EQ(run("GET", "other"), "nil");
  EXPECT_EQ(run("SET", "lock", "w", "PX", "100"), "none");
  at_ms(9000);
  EXPECT_EQ(run("GET", "other"), "nil");
}

TEST_F(RedisPersistence, ResumedServerHasNoLeftoverFsyncDelay) {
  start(Persistence::aof_always);
  node(1).set_fsync_latency(seconds(4));
  run("SET", "lock", "v", "PX", "500");
  at_ms(1000);
  node(1).pause();
  at_ms(5000);
  node(1).set_fsync_latency({});
  at_ms(6000);
  node(1).resume();
  EXPECT_EQ(run("GET", "other"), "nil");
}

TEST_F(RedisPersistence, AReplicaWaitsForItsSlowDiskToo) {
  add(2, Persistence::aof_always);
  node(2).start_as_replica_of(node(1));
  at_ms(500);
  node(2).set_fsync_latency(seconds(1));
  run("SET", "lock", "v");
  at_ms(1000);
  EXPECT_EQ(on(2, {"GET", "lock"}), "none");
  EXPECT_EQ(run("WAIT", "1", "100"), "none");
  at_ms(1200);
  EXPECT_EQ(host.replies.back().text, ":0");
  EXPECT_EQ(run("WAIT", "1", "0"), "none");
  at_ms(1700);
  EXPECT_EQ(host.replies.back().text, ":1");
}

TEST_F(RedisPersistence, RdbKeepsOnlyWritesBeforeSnapshot) {
  start(Persistence::rdb);
  run("SET", "lock", "v");
  at_ms(1500);
  run("SET", "lock2", "v");
  crash_and_restart(Persistence::rdb, CrashKind::kill);
  EXPECT_EQ(run("GET", "lock"), "v");
  EXPECT_EQ(run("GET", "lock2"), "nil");
  at_ms(1600);
  run("SET", "lock2", "v");
  at_ms(3000);
  crash_and_restart(Persistence::rdb, CrashKind::power_loss);
  EXPECT_EQ(run("GET", "lock2"), "v");
}

// A full resync leaves an RDB file on the replica, whatever its persistence settings.
TEST_F(RedisPersistence, RestartedReplicaLoadsSyncSnapshot) {
  start(Persistence::none);
  run("SET", "lock", "v");
  add(2, Persistence::none);
  add(3, Persistence::rdb);
  node(2).start_as_replica_of(node(1));
  node(3).start_as_replica_of(node(1));
  at_ms(500);
  for (const auto replica : {history::NodeId{2}, history::NodeId{3}}) {
    node(replica).crash(CrashKind::kill);
    node(replica).restart(replica == 2 ? Persistence::none : Persistence::rdb);
    node(replica).promote();
    EXPECT_TRUE(node(replica).holds("lock", "v")) << replica;
  }
}

TEST_F(RedisPersistence, ExpiredKeysStayExpiredAfterRdbOrAofLoad) {
  start(Persistence::rdb);
  run("SET", "k", "v", "PX", "2000");
  at_ms(1500);
  node(1).crash(CrashKind::kill);
  at_ms(4000);
  node(1).restart(Persistence::rdb);
  EXPECT_EQ(node(1).keys(), 0u);
  start(Persistence::aof_always);
  run("SET", "k", "v", "PX", "2000");
  node(1).crash(CrashKind::kill);
  at_ms(4000);
  node(1).restart(Persistence::aof_always);
  sessions[1] = node(1).open_session(kActor);
  EXPECT_EQ(run("GET", "k"), "nil");
}

TEST_F(RedisPersistence, ARestartGivesANewRunId) {
  const std::string before = node(1).run_id();
  crash_and_restart(Persistence::none, CrashKind::kill);
  EXPECT_EQ(before.size(), 40u);
  EXPECT_NE(node(1).run_id(), before);
}

TEST_F(RedisPersistence, TtlKeepsRunningWhileServerIsDown) {
  start(Persistence::aof_always);
  run("SET", "lock", "v", "PX", "60000");
  node(1).crash(CrashKind::kill);
  at_ms(10'000);
  node(1).step_wall(seconds(-3600));
  node(1).restart(Persistence::aof_always);
  sessions[1] = node(1).open_session(kActor);
  EXPECT_EQ(run("PTTL", "lock"), ":3650000");
  node(1).crash(CrashKind::kill);
  node(1).step_wall(seconds(7200));
  node(1).restart(Persistence::aof_always);
  sessions[1] = node(1).open_session(kActor);
  EXPECT_EQ(run("GET", "lock"), "nil");
}

TEST_F(RedisPersistence, ObserverSeesKeysDroppedAtCrashAndSetAtLoad) {
  start(Persistence::aof_always);
  run("SET", "lock", "v", "PX", "60000");
  run("SET", "lock2", "v", "PX", "100");
  observer.take();
  at_ms(10);
  node(1).crash(CrashKind::kill);
  EXPECT_EQ(observer.take(),
            (Lines{"10 n1 dropped v by=0 cause=3", "10 n1 dropped v by=0 cause=3"}));
  EXPECT_FALSE(node(1).holds("lock", "v"));
  at_ms(500);
  EXPECT_EQ(observer.take(), Lines{});
  node(1).restart(Persistence::aof_always);
  EXPECT_EQ(observer.take(), Lines{"500 n1 set v by=0 until=60001"});
  EXPECT_TRUE(node(1).holds("lock", "v"));
}

TEST_F(RedisPersistence, CrashClosesSessionsAndDropsQueuedCommands) {
  start(Persistence::none);
  node(1).pause();
  run("SET", "k", "v");
  node(1).crash(CrashKind::kill);
  EXPECT_EQ(host.closed, std::vector<SessionId>{sessions[1]});
  node(1).restart(Persistence::none);
  sessions[1] = node(1).open_session(kActor);
  EXPECT_EQ(run("GET", "k"), "nil");
  EXPECT_TRUE(node(1).running());
  EXPECT_FALSE(node(1).paused());
}

TEST_F(RedisPersistence, NewConfigurationSelectsFileToLoad) {
  start(Persistence::aof_always);
  run("SET", "k", "v");
  crash_and_restart(Persistence::none, CrashKind::kill);  // The AOF is ignored.
  EXPECT_EQ(run("GET", "k"), "nil");
  start(Persistence::rdb);
  run("SET", "k", "v");
  at_ms(1500);
  crash_and_restart(Persistence::none, CrashKind::kill);  // The RDB file is still loaded.
  EXPECT_EQ(run("GET", "k"), "v");
}

TEST_F(RedisPersistence, ATornTailIsDropped) {
  start(Persistence::aof_everysec);
  run("SET", "a", "1");
  run("SET", "lock", "v");
  node(1).crash(CrashKind::kill);
  node(1).truncate_aof(5);
  crash_and_restart(Persistence::aof_everysec, CrashKind::kill);
  EXPECT_EQ(run("GET", "a"), "1");
  EXPECT_EQ(run("GET", "lock"), "nil");
}

TEST_F(RedisPersistence, TruncatedTransactionIsDiscarded) {
  start(Persistence::aof_everysec);
  run("SET", "a", "1");
  eval("redis.call('incr', 'n') redis.call('incr', 'm')");
  node(1).crash(CrashKind::kill);
  node(1).truncate_aof(5);
  crash_and_restart(Persistence::aof_everysec, CrashKind::kill);
  EXPECT_EQ(run("DBSIZE"), ":1");
}

TEST_F(RedisPersistence, AServerMayRefuseATornFile) {
  ServerOptions options;
  options.name = "n1";
  options.node = 1;
  options.persistence = Persistence::aof_everysec;
  options.load_truncated = false;
  for (const bool torn : {false, true}) {
    kernel.reset(1);
    node(1).reset(options, Clock(milliseconds(kEpochMs), 0));
    sessions[1] = node(1).open_session(kActor);
    run("SET", "lock", "v");
    node(1).crash(torn ? CrashKind::power_loss : CrashKind::kill);
    node(1).restart(Persistence::aof_everysec);
    EXPECT_EQ(node(1).running(), !torn);
    EXPECT_EQ(node(1).holds("lock", "v"), !torn);
  }
}

TEST_F(RedisPersistence, AFailedSaveStopsWrites) {
  start(Persistence::rdb);
  run("SET", "k", "v");
  at_ms(1500);
  node(1).fail_saves(true);
  EXPECT_EQ(run("SET", "k", "w"), "+OK");
  at_ms(3500);
  const std::string refused = run("SET", "k", "x");
  EXPECT_TRUE(refused.starts_with("-MISCONF Redis is configured to save RDB snapshots, but it's"));
  EXPECT_EQ(run("PING"), refused);
  EXPECT_EQ(run("GET", "k"), "w");
  EXPECT_TRUE(eval("return redis.call('set', 'k', 'x')").starts_with(refused + " script: "));
  EXPECT_EQ(run("SAVE"), "-ERR");
  EXPECT_EQ(run("SHUTDOWN"), "-ERR Errors trying to SHUTDOWN. Check logs.");
  run("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
  EXPECT_EQ(run("SET", "k", "y"), "+OK");
  run("CONFIG", "SET", "stop-writes-on-bgsave-error", "yes");
  EXPECT_EQ(run("PING"), refused);
  node(1).fail_saves(false);
  at_ms(8500);  // The server retries the save after five seconds.
  EXPECT_EQ(run("SET", "k", "z"), "+OK");
  crash_and_restart(Persistence::rdb, CrashKind::kill);
  EXPECT_EQ(run("GET", "k"), "y");
}

TEST_F(RedisPersistence, SavesByCommand) {
  EXPECT_EQ(run("LASTSAVE"), ":" + std::to_string(kEpochMs / 1000));
  run("SET", "k", "v");
  at_ms(2000);
  EXPECT_EQ(run("SAVE"), "+OK");
  EXPECT_EQ(run("LASTSAVE"), ":" + std::to_string(kEpochMs / 1000 + 2));
  run("SET", "k", "w");
  EXPECT_EQ(run("BGSAVE"), "+Background saving started");
  run("SET", "k", "x");
  crash_and_restart(Persistence::rdb, CrashKind::kill);
  EXPECT_EQ(run("GET", "k"), "w");
  EXPECT_EQ(run("BGREWRITEAOF"), "+Background append only file rewriting started");
}

TEST_F(RedisPersistence, ConfigSetChangesPersistenceMode) {
  run("SET", "k", "v");
  run("CONFIG", "SET", "appendonly", "yes");
  run("SET", "l", "v");
  run("CONFIG", "SET", "appendfsync", "no");
  run("SET", "m", "v");
  node(1).crash(CrashKind::power_loss);  // Only the AOF's base, with key k, was fsynced.
  crash_and_restart(Persistence::aof_no, CrashKind::kill);
  EXPECT_EQ(run("DBSIZE"), ":1");
  run("CONFIG", "SET", "appendfsync", "always");
  run("SET", "l", "v");
  crash_and_restart(Persistence::aof_always, CrashKind::power_loss);
  EXPECT_EQ(run("DBSIZE"), ":2");
  run("CONFIG", "SET", "appendonly", "no");
  run("SET", "m", "v");
  crash_and_restart(Persistence::aof_always, CrashKind::kill);
  EXPECT_EQ(run("DBSIZE"), ":2");
  run("CONFIG", "SET", "appendonly", "no", "save", "10 2");
  run("SET", "m", "v");
  at_ms(20'000);
  run("SET", "n", "v");  // The second change makes a snapshot due.
  at_ms(20'100);
  run("SET", "o", "v");
  crash_and_restart(Persistence::none, CrashKind::kill);
  EXPECT_EQ(run("DBSIZE"), ":4");
}

}  // namespace holdfast::sim
