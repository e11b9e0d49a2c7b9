// Tests automatic and manual failover in Redis Cluster.
#include <algorithm>

#include "tests/sim/redis/cluster/cluster_fixture.h"

namespace holdfast::sim {
namespace {

constexpr std::size_t kRuns = 6;

struct Range {
  std::int64_t low, high;
  bool has(std::int64_t value, std::int64_t tolerance) const {
    return value >= low - tolerance && value <= high + tolerance;
  }
};

Duration some_time(std::uint64_t seed) { return seconds(8) + milliseconds(137) * seed; }

// Each range comes from three to five runs of a real cluster. The time of the last PONG before the
// crash shifts the results by up to half the node timeout.
TEST(ClusterFailover, TimingMatchesRealCluster) {
  struct Row {
    int node_timeout;
    Range fails, writable;  // In milliseconds after the master was killed.
    std::int64_t tolerance;
  };
  constexpr Row kTable[] = {{1000, {1361, 1597}, {2069, 2691}, 300},
                            {2000, {2780, 3206}, {3635, 4320}, 300},
                            {5000, {6897, 7282}, {7621, 8134}, 700}};
  for (const Row& row : kTable) {
    std::size_t fits = 0;
    for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
      ClusterFixture fixture({.node_timeout = milliseconds(row.node_timeout), .seed = seed});
      fixture.run_to(some_time(seed));
      ASSERT_TRUE(fixture.accepts_writes(1));
      fixture.server(1).crash(CrashKind::kill);
      const std::int64_t fails = fixture.ms_until([&] { return !fixture.is_ok(2); });
      const std::int64_t writable =
          fails + fixture.ms_until([&] { return fixture.accepts_writes(4); });
      const bool is_near =
          row.fails.has(fails, row.tolerance) && row.writable.has(writable, row.tolerance);
      fits += is_near ? 1U : 0U;
      EXPECT_GE(fails, row.node_timeout);
      EXPECT_LE(fails, 2 * row.node_timeout);
      EXPECT_GE(writable, fails + 500);
      EXPECT_LE(writable, fails + 1500);
      fixture.run_for(seconds(2));
      EXPECT_TRUE(fixture.is_ok(2)) << "the cluster should have recovered";
      EXPECT_EQ(fixture.write(2), "-MOVED 3300 n4:6379");
    }
    EXPECT_GE(fits, kRuns - 2) << row.node_timeout;
  }
}

TEST(ClusterFailover, WholeClusterIsDownUntilFailoverEnds) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.server(1).crash(CrashKind::kill);
  ASSERT_GT(fixture.ms_until([&] { return !fixture.is_ok(2); }), 0);
  EXPECT_EQ(fixture.call(2, {"SET", "c", "x"}), "-CLUSTERDOWN The cluster is down")
      << "its own slot";
}

TEST(ClusterFailover, ServesTheOtherSlotsWithoutFullCoverage) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.call(2, {"CONFIG", "SET", "cluster-require-full-coverage", "no"});
  fixture.server(1).crash(CrashKind::kill);
  fixture.run_for(milliseconds(1800));
  EXPECT_FALSE(fixture.is_ok(3));
  EXPECT_EQ(fixture.call(2, {"SET", "c", "x"}), "+OK");
}

TEST(ClusterFailover, NeedsAMajorityOfTheMasters) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.server(1).crash(CrashKind::kill);
  fixture.server(2).crash(CrashKind::kill);
  fixture.run_for(seconds(30));
  EXPECT_FALSE(fixture.server(4).is_master());
  EXPECT_FALSE(fixture.server(5).is_master());
  EXPECT_EQ(fixture.call(3, {"SET", "a", "x"}), "-CLUSTERDOWN The cluster is down");
}

TEST(ClusterFailover, NeedsAReplica) {
  ClusterFixture fixture({.replicas = 0});
  fixture.run_to(seconds(8));
  fixture.server(1).crash(CrashKind::kill);
  fixture.run_for(seconds(30));
  EXPECT_EQ(fixture.call(2, {"SET", "c", "x"}), "-CLUSTERDOWN The cluster is down");
}

TEST(ClusterFailover, ReplicaWithHighestOffsetWins) {
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    ClusterFixture fixture({.masters = 3, .replicas = 6, .seed = seed});
    fixture.run_to(some_time(seed));
    fixture.link(4).hold_stream(true);  // n4 and n7 are the replicas of n1.
    for (int i = 0; i < 10; ++i) fixture.write(1);
    fixture.run_for(seconds(2));
    fixture.server(1).crash(CrashKind::kill);
    EXPECT_GE(fixture.ms_until(
                  [&] { return fixture.server(4).is_master() || fixture.server(7).is_master(); }),
              0);
    EXPECT_TRUE(fixture.server(7).is_master()) << seed;
    fixture.run_for(seconds(3));
    EXPECT_EQ(fixture.server(4).master(), &fixture.server(7))
        << "the other replica should follow the winner";
  }
}

TEST(ClusterFailover, StaleReplicaDoesNotFailOver) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.link(4).refuse(true);
  fixture.run_for(seconds(25));  // Exceeds the limit of 10 s plus 11 node timeouts.
  fixture.server(1).crash(CrashKind::kill);
  fixture.run_for(seconds(30));
  EXPECT_FALSE(fixture.server(4).is_master());
  EXPECT_FALSE(fixture.is_ok(2));
}

TEST(ClusterFailover, HonoursReplicaNoFailover) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.call(4, {"CONFIG", "SET", "cluster-replica-no-failover", "yes"});
  fixture.server(1).crash(CrashKind::kill);
  fixture.run_for(seconds(8));
  EXPECT_FALSE(fixture.server(4).is_master());
  fixture.call(4, {"CONFIG", "SET", "cluster-replica-no-failover", "no"});
  fixture.run_for(seconds(8));
  EXPECT_TRUE(fixture.server(4).is_master());
}

// The old master is certain to stop first only if half the node timeout is shorter than the
// election delay. With longer timeouts, the order depends on the timing of the PINGs.
TEST(IsolatedMaster, StopsBeforeItsReplicaTakesOver) {
  struct Row {
    int node_timeout;
    std::int64_t stops, taken_over;
  };
  constexpr Row kTable[] = {{1000, 1452, 2186}, {2000, 3032, 4054}, {5000, 5949, 6487}};
  for (const Row& row : kTable) {
    std::size_t too_late = 0;
    for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
      ClusterFixture fixture({.node_timeout = milliseconds(row.node_timeout), .seed = seed});
      fixture.run_to(some_time(seed));
      fixture.isolate(1, true);
      const std::int64_t stops = fixture.ms_until([&] { return !fixture.accepts_writes(1); });
      EXPECT_EQ(fixture.write(1), "-CLUSTERDOWN The cluster is down");
      too_late += fixture.server(4).is_master() ? 1U : 0U;
      const std::int64_t taken_over =
          stops + fixture.ms_until([&] { return fixture.accepts_writes(4); });
      EXPECT_GE(stops, row.node_timeout);
      EXPECT_LE(stops, row.node_timeout * 3 / 2 + 200);
      EXPECT_LE(std::abs(taken_over - row.taken_over), row.node_timeout * 3 / 4 + 300);
      fixture.isolate(1, false);
      EXPECT_EQ(fixture.write(1), "-CLUSTERDOWN The cluster is down");
      const std::int64_t moved =
          fixture.ms_until([&] { return fixture.write(1) == "-MOVED 3300 n4:6379"; });
      EXPECT_GE(moved, 0);
      EXPECT_LE(moved, 1500);
      fixture.run_for(seconds(2));
      EXPECT_EQ(fixture.server(1).master(), &fixture.server(4)) << "it is a replica now";
    }
    EXPECT_LE(too_late, row.node_timeout == 1000 ? 0U : 2U) << row.node_timeout;
  }
}

TEST(IsolatedMaster, RemainsMasterAfterShortPartition) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.isolate(1, true);
  fixture.run_for(milliseconds(800));
  fixture.isolate(1, false);
  fixture.run_for(seconds(10));
  EXPECT_TRUE(fixture.accepts_writes(1));
  EXPECT_FALSE(fixture.server(4).is_master());
}

// A resumed master executes its buffered commands before it learns about the failover.
TEST(PausedMaster, ExecutesBufferedWritesThenRedirects) {
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    ClusterFixture fixture({.seed = seed});
    fixture.run_to(some_time(seed));
    fixture.server(1).pause();
    EXPECT_EQ(fixture.write(1), "none");
    ASSERT_GT(fixture.ms_until([&] { return fixture.accepts_writes(4); }), 0);
    fixture.run_for(seconds(2));
    const int before = fixture.reply_count;
    fixture.server(1).resume();
    EXPECT_EQ(fixture.reply_count, before + 1);
    EXPECT_EQ(fixture.last_reply, "+OK") << "the stale master should accept the write";
    const std::int64_t moved =
        fixture.ms_until([&] { return fixture.write(1) == "-MOVED 3300 n4:6379"; });
    EXPECT_GE(moved, 0);
    EXPECT_LE(moved, 120);
  }
}

TEST(RestartedMaster, WaitsTwoSecondsBeforeItServes) {
  ClusterFixture fixture({.node_timeout = seconds(5)});
  fixture.run_to(seconds(8));
  fixture.server(1).restart(Persistence::none);
  EXPECT_EQ(fixture.write(1), "-CLUSTERDOWN The cluster is down");
  const std::int64_t serves = fixture.ms_until([&] { return fixture.accepts_writes(1); });
  EXPECT_GE(serves, 1900);
  EXPECT_LE(serves, 2300);
}

TEST(RestartedMaster, BecomesAReplicaWhenItWasReplaced) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.server(1).crash(CrashKind::kill);
  ASSERT_GT(fixture.ms_until([&] { return fixture.accepts_writes(4); }), 0);
  fixture.run_for(seconds(2));
  fixture.server(1).restart(Persistence::none);
  while (fixture.server(1).is_master()) {
    ASSERT_NE(fixture.write(1), "+OK");
    fixture.run_for(milliseconds(1));
    ASSERT_LT(fixture.now(), seconds(60));
  }
  EXPECT_EQ(fixture.server(1).master(), &fixture.server(4));
}

// A real cluster lost no writes and paused them for 51 ms.
TEST(ClusterManualFailover, LosesNoWrites) {
  std::int64_t stalls = 0;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    ClusterFixture fixture({.seed = seed});
    fixture.run_to(some_time(seed));
    EXPECT_EQ(fixture.call(4, {"CLUSTER", "FAILOVER"}), "+OK");
    int acknowledged = 0;
    const std::int64_t stalls_after = fixture.ms_until(
        [&] {
          const bool taken = fixture.accepts_writes(1);
          if (taken) acknowledged = fixture.written;
          return !taken;
        },
        milliseconds(1));
    const std::int64_t stall =
        fixture.ms_until([&] { return fixture.server(4).is_master(); }, milliseconds(1));
    EXPECT_LE(stalls_after, 10);
    EXPECT_LE(stall, 220) << seed;
    stalls += stall;
    EXPECT_EQ(fixture.call(4, {"GET", ClusterFixture::kKey}), std::to_string(acknowledged));
    fixture.run_for(milliseconds(50));
    EXPECT_EQ(fixture.write(1), "-MOVED 3300 n4:6379");
  }
  EXPECT_GE(stalls, 10 * static_cast<std::int64_t>(kRuns));
}

TEST(ClusterManualFailover, ForceSkipsMasterHandshakeAndLosesWrites) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.link(4).hold_stream(true);
  ASSERT_TRUE(fixture.accepts_writes(1));
  EXPECT_EQ(fixture.call(4, {"CLUSTER", "FAILOVER", "FORCE"}), "+OK");
  const std::int64_t stops = fixture.ms_until([&] { return !fixture.accepts_writes(1); });
  EXPECT_GE(stops, 1);
  EXPECT_LE(stops, 250) << "the old master should stop accepting writes soon";
  EXPECT_TRUE(fixture.server(4).is_master());
  EXPECT_EQ(fixture.call(4, {"GET", ClusterFixture::kKey}), "nil")
      << "the acknowledged writes should be lost";
}

TEST(ClusterManualFailover, ForceNeedsTheMajority) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.server(2).crash(CrashKind::kill);
  fixture.server(3).crash(CrashKind::kill);
  EXPECT_EQ(fixture.call(4, {"CLUSTER", "FAILOVER", "FORCE"}), "+OK");
  fixture.run_for(seconds(10));
  EXPECT_FALSE(fixture.server(4).is_master());
  EXPECT_EQ(fixture.call(4, {"CLUSTER", "FAILOVER", "TAKEOVER"}), "+OK");
  EXPECT_TRUE(fixture.server(4).is_master()) << "TAKEOVER needs no votes";
}

TEST(ClusterManualFailover, RejectsInvalidRequests) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  EXPECT_EQ(fixture.call(1, {"CLUSTER", "FAILOVER"}),
            "-ERR You should send CLUSTER FAILOVER to a replica");
  EXPECT_EQ(fixture.call(4, {"CLUSTER", "FAILOVER", "SOON"}), "-ERR syntax error");
  fixture.server(1).crash(CrashKind::kill);
  fixture.run_for(milliseconds(200));
  EXPECT_EQ(fixture.call(4, {"CLUSTER", "FAILOVER"}),
            "-ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
}

TEST(ClusterClocks, ClockJumpOnOneNodeCausesNoFailover) {
  ClusterFixture fixture;
  fixture.run_to(seconds(8));
  fixture.server(2).step_wall(seconds(10));
  fixture.run_for(seconds(10));
  for (int node = 4; node <= 6; ++node) EXPECT_FALSE(fixture.server(node).is_master());
  EXPECT_TRUE(fixture.accepts_writes(1));
}

TEST(ClusterRuns, AreAFunctionOfTheSeed) {
  const auto fingerprint = [](std::uint64_t seed) {
    ClusterFixture fixture({.seed = seed});
    fixture.run_to(seconds(5));
    fixture.server(1).crash(CrashKind::kill);
    fixture.run_for(seconds(10));
    return fixture.kernel.fingerprint();
  };
  EXPECT_EQ(fingerprint(3), fingerprint(3));
  EXPECT_NE(fingerprint(3), fingerprint(4));
}

// The replica keeps its link until repl-timeout, but has had no data for longer than 21 s.
TEST(ClusterFitness, ReplicaWithASilentLinkIsNotPromoted) {
  ClusterFixture fixture;
  fixture.partition(1, 4, true);
  fixture.run_to(seconds(25));
  fixture.server(1).crash(CrashKind::kill);
  fixture.run_to(seconds(40));
  EXPECT_TRUE(fixture.server(4).master_link_up());
  EXPECT_FALSE(fixture.server(4).is_master());
}

TEST(ClusterChance, WriteToAPausedMasterCanOvertakeTheNewsOfItsFailover) {
  int accepted = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    ClusterFixture fixture({.seed = seed});
    fixture.run_to(seconds(1));
    fixture.server(1).pause();
    fixture.run_to(seconds(8));
    ASSERT_TRUE(fixture.server(4).is_master());
    fixture.write(1);
    fixture.server(1).resume();
    accepted += fixture.last_reply == "+OK" ? 1 : 0;
  }
  EXPECT_GT(accepted, 0);
  EXPECT_LT(accepted, 12);
}

TEST(ClusterChance, SeedDecidesTheNodeIds) {
  EXPECT_NE(ClusterFixture({.seed = 1}).call(1, {"CLUSTER", "MYID"}),
            ClusterFixture({.seed = 2}).call(1, {"CLUSTER", "MYID"}));
}

}  // namespace
}  // namespace holdfast::sim
