// Tests the steps and timing of a Sentinel failover.
#include <gtest/gtest.h>

#include "tests/sim/redis/sentinel/sentinel_fixture.h"

namespace holdfast::sim {
namespace {

std::int64_t ms(Duration time) { return time / milliseconds(1); }

// Times in milliseconds after the master crashed.
struct Instants {
  std::int64_t down, elected, writable, promoted, first_switch, last_switch;
};

Instants crash_master(Duration down_after, std::uint64_t seed) {
  SentinelFixture fixture({.down_after = down_after, .seed = seed});
  fixture.run_to(seconds(20) + milliseconds(137) * seed);
  const Duration crash_time = fixture.now();
  fixture.server("n1").crash(CrashKind::kill);
  EXPECT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(20)));
  const std::int64_t writable = ms(fixture.now() - crash_time);
  fixture.run_for(seconds(8));
  EXPECT_GE(fixture.events_on("+switch-master").size(), 3U);
  const auto after = [&](Duration time) { return ms(time - crash_time); };
  return {after(fixture.first("+sdown")),
          after(fixture.first("+elected-leader")),
          writable,
          after(fixture.first("+promoted-slave")),
          after(fixture.first("+switch-master")),
          after(fixture.events_on("+switch-master").back().at)};
}

// Timings measured on real Redis. One outlier in nine is allowed, because a late hello or reconnect
// occasionally delays a failover by a second, as it does in Redis.
struct Row {
  int down_after;
  Instants low, high;
};
constexpr Row kTable[] = {
    {500, {521, 677, 841, 1666, 1735, 2755}, {579, 817, 1275, 1792, 1874, 2914}},
    {1000, {1018, 1175, 1326, 2164, 2227, 3270}, {1063, 1260, 1413, 2244, 2356, 3394}},
    {5000, {5054, 5221, 5391, 6186, 6243, 7326}, {5107, 5299, 5459, 6266, 6333, 7378}},
};

TEST(SentinelFailover, TimingMatchesRealSentinel) {
  constexpr std::int64_t kTolerance = 150;
  constexpr std::size_t kSeeds = 27;
  for (const Row& row : kTable) {
    std::vector<Instants> runs;
    // These seeds put the failover between two rounds of INFO, which would shift its steps.
    for (std::uint64_t seed = 10; seed < 10 + kSeeds; ++seed) {
      runs.push_back(crash_master(milliseconds(row.down_after), seed));
    }
    for (const auto field :
         {&Instants::down, &Instants::elected, &Instants::writable, &Instants::promoted,
          &Instants::first_switch, &Instants::last_switch}) {
      const auto is_in = [&](const Instants& run) {
        return run.*field >= row.low.*field - kTolerance &&
               run.*field <= row.high.*field + kTolerance;
      };
      EXPECT_GE(std::count_if(runs.begin(), runs.end(), is_in), kSeeds - kSeeds / 9)
          << row.down_after << " " << row.low.*field;
    }
  }
}

TEST(SentinelFailover, LeaderPublishesSwitchMasterLast) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(8));
  const std::string leader = fixture.events_on("+promoted-slave").at(0).sentinel;
  const auto switches = fixture.events_on("+switch-master");
  ASSERT_EQ(switches.size(), 3U);
  EXPECT_NE(switches[0].sentinel, leader);
  EXPECT_NE(switches[1].sentinel, leader);
  EXPECT_EQ(switches[2].sentinel, leader);
  EXPECT_EQ(fixture.events_on("+config-update-from").size(), 2U);
  EXPECT_EQ(fixture.events_on("+failover-end").size(), 1U);
  EXPECT_LE(fixture.first("+failover-end"), switches[2].at);
  const std::string now = fixture.server("n2").is_master() ? "n2" : "n3";
  for (const auto& one : switches) EXPECT_EQ(one.text, "mymaster n1 6379 " + now + " 6379");
}

TEST(SentinelFailover, LeaderReportsNewMasterAtPromotionAndOthersAtSwitch) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.server("n1").crash(CrashKind::kill);
  const auto named_by = [&](const std::string& sentinel) {
    return fixture.call(sentinel, Command{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"});
  };
  ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(9)));
  fixture.each_sentinel([&](const auto& each) { EXPECT_EQ(named_by(each), "[n1 6379]"); });
  const std::string now = fixture.server("n2").is_master() ? "[n2 6379]" : "[n3 6379]";
  ASSERT_TRUE(fixture.run_until([&] { return fixture.saw("+promoted-slave"); }, seconds(9)));
  EXPECT_EQ(named_by(fixture.events_on("+promoted-slave").at(0).sentinel), now);
  fixture.each_sentinel([&](const auto& each) {
    ASSERT_TRUE(fixture.run_until([&] { return fixture.saw("+switch-master", each); }, seconds(9)));
    EXPECT_EQ(named_by(each), now);
  });
  EXPECT_EQ(fixture.call("s1", Command{"SENTINEL", "get-master-addr-by-name", "other"}), "nil*");
}

TEST(SentinelFailover, ReconfiguresRemainingReplica) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.write("n1");
  fixture.run_for(milliseconds(50));
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(8));
  const bool second = fixture.server("n2").is_master();
  RedisServer& master = fixture.server(second ? "n2" : "n3");
  RedisServer& replica = fixture.server(second ? "n3" : "n2");
  EXPECT_EQ(replica.master(), &master);
  EXPECT_TRUE(replica.master_link_up());
  EXPECT_TRUE(replica.holds("k", "1"));
  EXPECT_EQ(fixture.events_on("+slave-reconf-done").size(), 1U);
}

TEST(SentinelFailover, DoesNotHappenWithoutAMajority) {
  SentinelFixture fixture({.failover_timeout = seconds(4)});
  fixture.run_to(seconds(20));
  fixture.server("s2").crash(CrashKind::kill);
  fixture.server("s3").crash(CrashKind::kill);
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(30));
  EXPECT_TRUE(fixture.saw("+sdown", "s1"));
  EXPECT_FALSE(fixture.saw("+odown"));
  EXPECT_FALSE(has_new_master(fixture));
}

TEST(SentinelFailover, LoneSentinelWithQuorumOneLosesElection) {
  SentinelFixture fixture({.quorum = 1, .failover_timeout = seconds(4)});
  fixture.run_to(seconds(20));
  fixture.server("s2").crash(CrashKind::kill);
  fixture.server("s3").crash(CrashKind::kill);
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(16));
  const auto tries = fixture.events_on("+try-failover");
  const auto aborts = fixture.events_on("-failover-abort-not-elected");
  ASSERT_EQ(tries.size(), 2U);
  ASSERT_GE(aborts.size(), 1U);
  // The attempt lasts for failover-timeout plus a random delay of up to a second.
  const Duration lasted = aborts[0].at - tries[0].at;
  EXPECT_GE(lasted, seconds(4));
  EXPECT_LE(lasted, milliseconds(5200));
  const Duration again = tries[1].at - tries[0].at;
  EXPECT_GE(again, seconds(8));
  EXPECT_LE(again, milliseconds(9200));
  EXPECT_FALSE(has_new_master(fixture));
}

TEST(SentinelFailover, HealthyMasterCausesNoFailover) {
  SentinelFixture fixture;
  fixture.run_to(seconds(60));
  EXPECT_FALSE(fixture.saw("+sdown"));
  EXPECT_FALSE(fixture.saw("+tilt"));
  EXPECT_FALSE(fixture.saw("+new-epoch"));
}

TEST(SentinelFailover, ARestartWithinDownAfterIsNotNoticed) {
  SentinelFixture fixture({.down_after = seconds(2)});
  fixture.run_to(seconds(20));
  fixture.write("n1");
  fixture.run_for(milliseconds(50));
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(milliseconds(74));
  fixture.server("n1").restart(Persistence::none);
  fixture.run_for(seconds(15));
  EXPECT_FALSE(fixture.saw("+sdown"));
  EXPECT_FALSE(fixture.saw("+try-failover"));
  for (const char* node : {"n1", "n2", "n3"}) EXPECT_EQ(fixture.server(node).keys(), 0U) << node;
}

TEST(SentinelFailover, TakesTheReplicaThatIsMostUpToDate) {
  for (const char* behind : {"n2", "n3"}) {
    SentinelFixture fixture;
    fixture.run_to(seconds(20));
    fixture.link(behind).hold_stream(true);
    fixture.write("n1");
    fixture.run_for(milliseconds(50));
    fixture.server("n1").crash(CrashKind::kill);
    ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(9)));
    EXPECT_FALSE(fixture.server(behind).is_master()) << behind;
  }
}

// Sentinel breaks the tie by run id, which is random, so scenarios must see both outcomes.
TEST(SentinelFailover, SeedBreaksTieBetweenEqualReplicas) {
  int second = 0;
  constexpr int kSeeds = 20;
  for (int seed = 1; seed <= kSeeds; ++seed) {
    SentinelFixture fixture({.seed = static_cast<std::uint64_t>(seed)});
    fixture.run_to(seconds(12));
    fixture.server("n1").crash(CrashKind::kill);
    ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(9)));
    if (fixture.server("n2").is_master()) ++second;
  }
  EXPECT_GT(second, kSeeds / 5);
  EXPECT_LT(second, kSeeds - kSeeds / 5);
}

TEST(SentinelFailover, PriorityCountsMoreThanTheOffsetAndZeroMeansNever) {
  for (const char* priority : {"10", "0"}) {
    SentinelFixture fixture;
    EXPECT_EQ(fixture.call("n2", Command{"CONFIG", "SET", "replica-priority", priority}), "+OK");
    fixture.run_to(seconds(20));
    fixture.link(priority[0] == '0' ? "n3" : "n2").hold_stream(true);
    fixture.write("n1");
    fixture.run_for(milliseconds(50));
    fixture.server("n1").crash(CrashKind::kill);
    ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(9)));
    EXPECT_EQ(fixture.server("n2").is_master(), priority[0] != '0');
  }
}

TEST(SentinelFailover, AReplicaThatIsDownIsNoCandidate) {
  SentinelFixture fixture({.replicas = 1, .failover_timeout = seconds(5)});
  fixture.run_to(seconds(20));
  fixture.server("n2").pause();
  fixture.run_for(seconds(3));
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(6));
  EXPECT_TRUE(fixture.saw("-failover-abort-no-good-slave"));
  EXPECT_FALSE(fixture.server("n2").is_master());
}

// The old master accepts writes until the sentinels demote it after its next INFO reply.
TEST(SentinelFailover, ForcedFailoverLosesTenSecondsOfOldMasterWrites) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  const Duration asked = fixture.now();
  EXPECT_EQ(fixture.call("s2", Command{"SENTINEL", "FAILOVER", "mymaster"}), "+OK");
  EXPECT_EQ(fixture.call("s2", Command{"SENTINEL", "FAILOVER", "mymaster"}),
            "-INPROG Failover already in progress");
  ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(5)));
  Duration last{};
  for (int i = 0; i < 20'000; ++i) {
    fixture.run_for(milliseconds(1));
    if (fixture.write("n1") == "+OK") last = fixture.now();
  }
  EXPECT_GE(last - asked, milliseconds(10'500));
  EXPECT_LE(last - asked, milliseconds(12'800));
  EXPECT_FALSE(fixture.server("n1").is_master());
  EXPECT_EQ(fixture.server("n1").keys(), 0U);
}

TEST(ManualFailover, HoldsWritesForAMomentAndLosesNone) {
  SentinelFixture fixture({.sentinels = 0});
  fixture.run_to(milliseconds(20'300));
  EXPECT_EQ(fixture.write("n1"), "+OK");
  EXPECT_EQ(fixture.call("n1", Command{"FAILOVER"}), "+OK");
  EXPECT_EQ(fixture.call("n1", Command{"FAILOVER"}), "-ERR FAILOVER already in progress.");
  EXPECT_EQ(fixture.write("n1"), "none");
  const Duration begin = fixture.now();
  ASSERT_TRUE(fixture.run_until([&] { return fixture.last_reply != "none"; }, seconds(3)));
  EXPECT_EQ(fixture.last_reply.substr(0, 9), "-READONLY");
  EXPECT_LE(fixture.now() - begin, milliseconds(1100));
  ASSERT_TRUE(has_new_master(fixture));
  RedisServer& master = fixture.server(fixture.server("n2").is_master() ? "n2" : "n3");
  EXPECT_TRUE(master.holds("k", "1"));
  fixture.run_for(seconds(1));
  EXPECT_EQ(fixture.server("n1").master(), &master);
  EXPECT_TRUE(fixture.server("n1").holds("k", "1"));
}

TEST(ManualFailover, WaitsForTheReplicaUntilItsTimeoutOrForcesIt) {
  for (const bool force : {false, true}) {
    SentinelFixture fixture({.replicas = 1, .sentinels = 0});
    fixture.run_to(seconds(20));
    fixture.call("n2", {"CONFIG", "SET", "repl-diskless-sync-delay", "0"});
    fixture.link("n2").hold_stream(true);
    fixture.write("n1");
    Command command{"FAILOVER", "TO", "n2", "6379"};
    if (force) command.add("FORCE");
    command.add("TIMEOUT").add("500");
    EXPECT_EQ(fixture.call("n1", command), "+OK");
    EXPECT_EQ(fixture.write("n1"), "none");
    fixture.run_for(milliseconds(490));
    EXPECT_EQ(fixture.last_reply, "none");
    fixture.run_for(milliseconds(20));
    EXPECT_EQ(fixture.last_reply.substr(0, 3), force ? "-RE" : "+OK");
    EXPECT_EQ(fixture.server("n2").is_master(), force);
    EXPECT_EQ(fixture.server("n1").is_master(), !force);
  }
}

TEST(ManualFailover, RejectsInvalidRequests) {
  SentinelFixture fixture({.replicas = 1, .sentinels = 0});
  fixture.run_to(seconds(20));
  const auto failover = [&](const std::string& node, Command command) {
    return fixture.call(node, std::move(command));
  };
  EXPECT_EQ(failover("n1", Command{"FAILOVER", "ABORT"}), "-ERR No failover in progress.");
  EXPECT_EQ(failover("n2", Command{"FAILOVER"}),
            "-ERR FAILOVER is not valid when server is a replica.");
  EXPECT_EQ(failover("n1", Command{"FAILOVER", "TO", "n9", "1"}),
            "-ERR FAILOVER target HOST and PORT is not a replica.");
  EXPECT_EQ(failover("n1", Command{"FAILOVER", "TIMEOUT", "0"}),
            "-ERR FAILOVER timeout must be greater than 0");
  EXPECT_EQ(failover("n1", Command{"FAILOVER", "NOW"}), "-ERR syntax error");
}

TEST(ReplicaOf, ChangesTheRoleByCommand) {
  SentinelFixture fixture({.sentinels = 0});
  fixture.run_to(seconds(20));
  EXPECT_EQ(fixture.call("n2", Command{"REPLICAOF", "NO", "ONE"}), "+OK");
  EXPECT_TRUE(fixture.server("n2").is_master());
  EXPECT_EQ(fixture.call("n2", Command{"SLAVEOF", "n1", "6379"}), "+OK");
  EXPECT_EQ(fixture.server("n2").master(), &fixture.server("n1"));
  EXPECT_EQ(fixture.call("n2", Command{"REPLICAOF", "n1", "6379"}),
            "+OK Already connected to specified master");
  EXPECT_EQ(fixture.call("n2", Command{"REPLICAOF", "n1", "x"}), "-ERR Invalid master port");
}

}  // namespace
}  // namespace holdfast::sim
