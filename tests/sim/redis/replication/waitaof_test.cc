// Tests WAITAOF, which was added in Redis 7.2.
#include <algorithm>

#include "tests/sim/redis/redis_fixture.h"

namespace holdfast::sim {
namespace {

class Waitaof : public RedisFixture {
 public:
  void start(Persistence master, Persistence replica = Persistence::none,
             RedisVersion version = RedisVersion::redis_7_2) {
    host.network()->clear();
    if (!servers.contains(2)) add(2, replica);
    for (const history::NodeId id : {history::NodeId{1}, history::NodeId{2}}) {
      ServerOptions options = node(id).options();
      options.version = version;
      options.persistence = id == 1 ? master : replica;
      node(id).reset(options, Clock(milliseconds(kEpochMs), 0));
      sessions[id] = node(id).open_session(kActor);
    }
  }
  void attach() {
    node(2).start_as_replica_of(node(1));
    at_ms(kernel.now().time_since_epoch() / milliseconds(1) + 100);
  }
  // Runs a command for up to 20 s and returns its reply. Stores the time it blocked in `took`.
  std::string later(Command command) {
    const SimTime begin = kernel.now();
    const std::string now = call(std::move(command));
    if (now != "none") return now;
    const std::size_t before = host.replies.size();
    at(begin.time_since_epoch() + seconds(20));
    if (host.replies.size() == before) return "never";
    took = host.replies[before].at - begin;
    return host.replies[before].text;
  }
  Duration took{};
};

TEST_F(Waitaof, ReturnsImmediatelyWithFsyncAlways) {
  start(Persistence::aof_always);
  EXPECT_EQ(run("SET", "k", "v"), "+OK");
  EXPECT_EQ(run("WAITAOF", "1", "0", "0"), "[:1 :0]");
}

TEST_F(Waitaof, UnderEverysecItWaitsForTheNextFsync) {
  start(Persistence::aof_everysec);
  at_ms(1100);
  run("SET", "k", "v");  // This write starts a background fsync.
  at_ms(1350);
  EXPECT_EQ(run("WAITAOF", "1", "0", "0"), "[:1 :0]");
  run("SET", "k", "w");
  EXPECT_EQ(run("WAITAOF", "0", "0", "0"), "[:0 :0]") << "the second write is not yet fsynced";
  EXPECT_EQ(later({"WAITAOF", "1", "0", "0"}), "[:1 :0]");
  EXPECT_GE(took, milliseconds(650));
  EXPECT_LE(took, milliseconds(900));
}

TEST_F(Waitaof, ItEndsAtItsTimeoutWhenTheDiskIsSlow) {
  start(Persistence::aof_everysec);
  node(1).set_fsync_latency(seconds(5));
  at_ms(1100);
  run("SET", "k", "v");
  EXPECT_EQ(later({"WAITAOF", "1", "0", "300"}), "[:0 :0]");
  EXPECT_EQ(took, milliseconds(301));
  start(Persistence::aof_everysec);
  node(1).set_fsync_latency(seconds(5));
  const Duration begin = kernel.now().time_since_epoch();
  at(begin + milliseconds(1100));
  run("SET", "k", "v");
  EXPECT_EQ(later({"WAITAOF", "1", "0", "0"}), "[:1 :0]");
  EXPECT_GE(took, seconds(5));
  EXPECT_LE(took, milliseconds(5100));
}

TEST_F(Waitaof, NeverConfirmsWithFsyncNo) {
  start(Persistence::aof_no);
  run("SET", "k", "v");
  at_ms(60'000);
  EXPECT_EQ(later({"WAITAOF", "1", "0", "100"}), "[:0 :0]");
}

TEST_F(Waitaof, RejectsNumlocalWithoutAof) {
  start(Persistence::none);
  EXPECT_EQ(run("WAITAOF", "1", "0", "0"),
            "-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
  EXPECT_EQ(run("WAITAOF", "0", "0", "0"), "[:0 :0]");
}

TEST_F(Waitaof, CountsReplicaAfterItsFsync) {
  start(Persistence::none, Persistence::aof_everysec);
  attach();
  run("SET", "k", "v");
  EXPECT_EQ(later({"WAITAOF", "0", "1", "0"}), "[:0 :1]");
  EXPECT_LE(took, milliseconds(2200)) << "should take at most one fsync period plus one ACK period";
  EXPECT_EQ(later({"WAIT", "1", "0"}), ":1");
}

TEST_F(Waitaof, AReplicaThatHasTheWriteInMemoryAloneDoesNotCount) {
  for (const Persistence replica : {Persistence::none, Persistence::aof_no}) {
    start(Persistence::aof_always, replica);
    attach();
    run("SET", "k", "v");
    EXPECT_EQ(later({"WAIT", "1", "500"}), ":1");
    EXPECT_EQ(later({"WAITAOF", "1", "1", "3000"}), "[:1 :0]");
    EXPECT_EQ(took, milliseconds(3001));
  }
}

TEST_F(Waitaof, AConfirmedWriteSurvivesALossOfPowerEverywhere) {
  start(Persistence::aof_everysec, Persistence::aof_everysec);
  attach();
  run("SET", "lock", "v");
  EXPECT_EQ(later({"WAITAOF", "1", "1", "0"}), "[:1 :1]");
  for (const history::NodeId id : {history::NodeId{1}, history::NodeId{2}}) {
    node(id).crash(CrashKind::power_loss);
  }
  for (const history::NodeId id : {history::NodeId{1}, history::NodeId{2}}) {
    node(id).restart(Persistence::aof_everysec);
    EXPECT_TRUE(node(id).holds("lock", "v")) << id;
  }
}

TEST_F(Waitaof, InATransactionItDoesNotWait) {
  start(Persistence::aof_everysec);
  at_ms(1100);
  run("SET", "a", "v");
  run("MULTI");
  run("SET", "k", "v");
  run("WAITAOF", "1", "0", "0");
  EXPECT_EQ(run("EXEC"), "[+OK [:0 :0]]");
}

TEST_F(Waitaof, DisablingAofFailsBlockedClient) {
  start(Persistence::aof_no);
  run("SET", "k", "v");
  EXPECT_EQ(run("WAITAOF", "1", "0", "0"), "none");
  const SessionId other = node(1).open_session(kActor);
  node(1).receive(other, Command{"CONFIG", "SET", "appendonly", "no"});
  ASSERT_FALSE(host.replies.empty());
  EXPECT_EQ(std::count_if(host.replies.begin(), host.replies.end(),
                          [](const auto& sent) {
                            return sent.text ==
                                   "-ERR WAITAOF cannot be used when numlocal is set but "
                                   "appendonly is disabled.";
                          }),
            1);
}

TEST_F(Waitaof, RejectsInvalidArgumentsAndReplicas) {
  start(Persistence::aof_always);
  attach();
  EXPECT_EQ(run("WAITAOF", "2", "0", "0"),
            "-ERR value is out of range, value must between 0 and 1");
  EXPECT_EQ(run("WAITAOF", "x", "0", "0"), "-ERR value is not an integer or out of range");
  EXPECT_EQ(run("WAITAOF", "0", "-1", "0"), "-ERR value is out of range, must be positive");
  EXPECT_EQ(run("WAITAOF", "0", "0", "-1"), "-ERR timeout is negative");
  EXPECT_EQ(run("WAITAOF", "0", "0"), "-ERR wrong number of arguments for 'waitaof' command");
  EXPECT_EQ(on(2, Command{"WAITAOF", "0", "0", "0"}),
            "-ERR WAITAOF cannot be used with replica instances. Please also note that writes to "
            "replicas are just local and are not propagated.");
}

TEST_F(Waitaof, ExistsOnlyInNewerVersions) {
  for (const auto version :
       {RedisVersion::redis_8_4, RedisVersion::valkey_8, RedisVersion::valkey_9}) {
    start(Persistence::aof_always, Persistence::none, version);
    run("SET", "k", "v");
    EXPECT_EQ(run("WAITAOF", "1", "0", "0"), "[:1 :0]");
  }
  start(Persistence::aof_always, Persistence::none, RedisVersion::redis_6_2);
  EXPECT_EQ(run("WAITAOF", "1", "0", "0").find("-ERR unknown command"), 0U);
}

}  // namespace
}  // namespace holdfast::sim
