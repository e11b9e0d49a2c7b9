// Tests what the lock does without options: the safeguards of DeploymentOptions.
#include "lockcore/src/lock/safeguards.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lockcore/src/redis/master_facts.h"
#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// Returns one attempt at `start` with the library's defaults.
UsePlan by_default(Duration start, Duration work = 10ms) {
  UsePlan plan;
  plan.options = FullLockOptions({.wait = 0s}, {});
  plan.start = start;
  plan.work = work;
  plan.abort_on_loss = true;
  return plan;
}

// Returns an attempt at 1 s, and a second one about `pause` later.
UsePlan twice_by_default(Duration pause) {
  UsePlan plan = by_default(1s);
  plan.times = 2;
  plan.pause = pause;
  return plan;
}

void lose_data(LockFixture& fixture, history::NodeId node) {
  fixture.world.server(node).crash(sim::CrashKind::kill);
  fixture.world.server(node).restart(sim::Persistence::none);
}

void configure(LockFixture& fixture, history::NodeId node, const char* name, const char* value) {
  fixture.world.server(node).administer({"CONFIG", "SET", name, value});
}

void let_evict(LockFixture& fixture, history::NodeId node, const char* policy) {
  configure(fixture, node, "maxmemory", "100mb");
  configure(fixture, node, "maxmemory-policy", policy);
}

TEST(WaitForReplica, RefusesALockThatNoReplicaHas) {
  for (const std::size_t sentinels : {0U, 3U}) {
    for (const bool is_on : {true, false}) {
      LockFixture fixture(1, 2, 1, sentinels);
      UsePlan known = twice_by_default(4s), fresh = by_default(9s);
      known.options.wait_for_replica = fresh.options.wait_for_replica = is_on;
      fixture.start_client(fixture.a, known);
      fixture.start_client(fixture.b, fresh);
      fixture.at(4s, [&] {
        for (const history::NodeId replica : {kN2, kN3}) fixture.link(replica).hold(true);
      });
      fixture.run(12s);

      const auto expected = is_on ? AcquireOutcome::no_replica_ack : AcquireOutcome::acquired;
      EXPECT_TRUE(fixture.a.use(0).ok());
      EXPECT_EQ(fixture.a.use(1).outcome(), expected) << fixture.a.use(1).acquired->text;
      EXPECT_EQ(fixture.b.use().outcome(), expected) << fixture.b.use().acquired->text;
      EXPECT_FALSE(fixture.holds(kN1, fixture.b.all(Kind::attempt_sent)[0].token));
    }
  }
}

Task<void> judge_failed_wait(Env& env, std::vector<Endpoint> nodes, Observer& observer,
                             NodeReply& answer) {
  const auto context = std::make_shared<ClientContext>(env, std::move(nodes), observer);
  LeaseState lease(context, kLock, FullLockOptions({}, {}), 1);
  const WriteResult written{.complete = true, .wait_error = "ERR not for your account"};
  Safeguards(lease, Safeguards::Write::attempt).count_replicas(answer, written, {.replicas = 1});
  co_return;
}

TEST(WaitForReplica, RefusalQuotesAnUnknownErrorOfWait) {
  LockFixture fixture(1);
  NodeReply answer{.kind = ReplyKind::yes};
  fixture.world.process(kA).start(
      [&](Env& env) { return judge_failed_wait(env, fixture.endpoints(), fixture.a, answer); });
  fixture.run(1s);
  EXPECT_EQ(answer.kind, ReplyKind::unacknowledged);
  EXPECT_THAT(answer.text, HasSubstr("\"ERR not for your account\"; allow WAIT, or set wait_for_"));
}

TEST(WaitForReplica, AppliesToALeaseThatBeganBeforeTheReplica) {
  LockFixture fixture(1, 1);
  fixture.world.server(kN2).administer({"REPLICAOF", "NO", "ONE"});
  UsePlan plan = by_default(1s, 60s);
  plan.options.ttl = 6s;
  fixture.start_client(fixture.a, plan);
  fixture.at(2s, [&] { fixture.world.server(kN2).administer({"REPLICAOF", "n1", "6379"}); });
  fixture.at(20s, [&] { fixture.link(kN2).hold(true); });
  fixture.run(40s);
  ASSERT_TRUE(fixture.a.use().left_at);
  EXPECT_GT(*fixture.a.use().left_at, 20s);
  EXPECT_LT(*fixture.a.use().left_at, 26s);
}

TEST(WaitForReplica, DeadReplicaCostsNeitherALeaseNorALock) {
  for (const std::size_t sentinels : {0U, 3U}) {
    for (const bool hangs : {false, true}) {
      LockFixture fixture(1, 1, 1, sentinels);
      fixture.start_client(fixture.a, by_default(1s, 70s));
      fixture.start_client(fixture.b, by_default(72s));
      fixture.at(10s, [&] {
        sim::RedisServer& replica = fixture.world.server(kN2);
        hangs ? replica.pause() : replica.crash(sim::CrashKind::kill);
      });
      fixture.run(80s);
      EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released) << sentinels << hangs;
      EXPECT_TRUE(fixture.b.use().ok()) << fixture.b.use().acquired->text;
    }
  }
}

TEST(WaitForReplica, AttemptSucceedsJustAfterTheReplicaHasCrashed) {
  LockFixture fixture(1, 1);
  fixture.start_client(fixture.a, twice_by_default(200ms));
  fixture.at(1100ms, [&] { fixture.world.server(kN2).crash(sim::CrashKind::kill); });
  fixture.run(5s);
  EXPECT_TRUE(fixture.a.use(1).ok()) << fixture.a.use(1).acquired->text;
}

TEST(WaitForReplica, ReplicaThatKeepsLoadingAFullSyncIsNotAwaited) {
  for (const auto& [replica, is_awaited] : {std::pair{"port=1,state=online,offset=0,lag=1", false},
                                            {"port=1,state=online,offset=14,lag=1", true},
                                            {"port=1,state=online,offset=0,lag=4", true},
                                            {"port=0,state=online,offset=0,lag=0", true}}) {
    const std::string info =
        std::string("role:master\r\nslave0:ip=h,") + replica + "\r\nmaster_repl_offset:42\r\n";
    MasterFacts facts;
    const auto is_online_at = [&](Duration time) {
      facts.update({"", info, ""}, Instant() + time, Instant() + time);
      return facts.replicas.state() == ReplicaStatus::State::online;
    };
    EXPECT_TRUE(is_online_at(0s) && is_online_at(1s)) << replica;
    EXPECT_EQ(is_online_at(4s), is_awaited) << replica;
  }
}

// The Sentinels can still promote such a replica.
TEST(WaitForReplica, ReplicaThatOnlyTheMasterCannotHearIsNotDead) {
  LockFixture fixture(1, 1, 1, 3);
  fixture.start_client(fixture.a, twice_by_default(30s));
  fixture.at(2s, [&] { fixture.link(kN2).hold(true); });
  fixture.run(40s);
  EXPECT_EQ(fixture.a.use(1).outcome(), AcquireOutcome::no_replica_ack);
}

// The master n1, its replicas n2 and n3, and the Sentinels s1 to s3.
class SentinelSafeguards : public testing::Test, Observer {
 protected:
  static constexpr history::NodeId kFirstSentinel = 4;

  SentinelSafeguards() { fixture_.a.forward_to = this; }
  void kill(history::NodeId node) { fixture_.world.server(node).crash(sim::CrashKind::kill); }

  LockFixture fixture_{1, 2, 1, 3};
  std::vector<std::string> warnings_;

 private:
  void on_event(const LockEvent&) override {}
  void on_warning(std::string_view text) override { warnings_.emplace_back(text); }
};

TEST_F(SentinelSafeguards, ClientInACutOffZoneLosesItsLeaseAndGetsNoOther) {
  for (const PartitionMode mode : {PartitionMode::buffer, PartitionMode::refuse}) {
    LockFixture fixture(1, 2, 1, 3);
    UsePlan plan = by_default(1s, 100s);
    plan.options.ttl = 3s;
    plan.times = 40;
    plan.pause = 3s;
    fixture.start_client(fixture.a, plan);
    fixture.at(5s, [&] {
      for (const history::NodeId far : std::array<history::NodeId, 4>{2, 3, 5, 6}) {
        fixture.world.partition(kA, far, Direction::both, mode);
        for (const history::NodeId near : {kN1, kFirstSentinel}) {
          fixture.world.partition(sim::node_actor(near), far, Direction::both, mode);
          fixture.world.partition(sim::node_actor(far), near, Direction::both, mode);
        }
      }
    });
    fixture.run(100s);  // The master gives up on its replicas after a minute.

    ASSERT_TRUE(fixture.a.use().left_at);
    EXPECT_LT(*fixture.a.use().left_at, 8s);
    EXPECT_EQ(fixture.a.count(Kind::acquired), 1u);
    EXPECT_THAT(fixture.a.all(Kind::acquire_failed).back().text,
                HasSubstr("require_sentinel_majority"));
  }
}

TEST_F(SentinelSafeguards, ReplicaKeepsALeaseWithoutSentinels) {
  UsePlan plan = by_default(1s, 20s);
  plan.options.ttl = 3s;
  plan.times = 2;
  fixture_.start_client(fixture_.a, plan);
  fixture_.at(1500ms, [this] {
    for (history::NodeId sentinel = kFirstSentinel; sentinel < 7; ++sentinel) kill(sentinel);
  });
  fixture_.at(10s, [this] { fixture_.world.reset_connections(kA, kN1); });
  fixture_.run(60s);
  for (const Use& use : fixture_.a.uses) EXPECT_EQ(use.released, ReleaseOutcome::released);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("no majority of the Sentinels of 'n1' replies")));
}

TEST_F(SentinelSafeguards, OneDeadSentinelAndAFailoverCauseNoWarning) {
  fixture_.start_client(fixture_.a, by_default(1s, 60s));
  fixture_.at(5s, [this] { kill(kFirstSentinel); });
  fixture_.at(9s, [this] { kill(kN1); });
  fixture_.run(70s);
  EXPECT_EQ(fixture_.a.use().released, ReleaseOutcome::released);
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(SentinelSafeguards, NewClientDoesNotTrustOneOfThreeSentinels) {
  kill(kFirstSentinel);
  kill(kFirstSentinel + 1);
  UsePlan trusting = by_default(5s);
  trusting.options.require_sentinel_majority = false;
  fixture_.start_client(fixture_.a, by_default(1s));
  fixture_.start_client(fixture_.b, trusting);
  fixture_.run(10s);
  EXPECT_THAT(fixture_.a.use().acquired->text, HasSubstr("no majority of the Sentinels agrees"));
  EXPECT_TRUE(fixture_.b.use().ok());
}

// Returns how many of A's locks are missing on the replica that a planned failover promotes.
std::size_t count_locks_lost_to_failover(std::uint64_t seed, bool waits_for_failover) {
  LockFixture fixture(1, 2, seed, 3);
  UsePlan plan = by_default(1s, 20ms);
  plan.options.wait_for_failover = waits_for_failover;
  plan.options.wait = 10s;
  plan.times = 300;
  fixture.start_client(fixture.a, plan);
  const history::NodeId leader = static_cast<history::NodeId>(4 + seed % 3);
  fixture.at(2s + seed * 130ms,
             [&] { fixture.world.server(leader).administer({"SENTINEL", "FAILOVER", "n1"}); });

  std::size_t lost = 0;
  for (Duration time = 1s; time < 20s; time += 10ms) {
    fixture.run(time);
    const bool is_held = !fixture.a.uses.empty() && fixture.a.uses.back().ok() &&
                         fixture.a.uses.back().release_called_at == 0s;
    for (const history::NodeId node : {kN2, kN3}) {
      if (!is_held || !fixture.world.server(node).is_master()) continue;
      if (!fixture.holds(node, fixture.a.uses.back().acquired->lease->token())) ++lost;
    }
  }
  EXPECT_FALSE(fixture.world.server(kN1).is_master());
  // Otherwise a release can be lost too, and its key then blocks the lock for a TTL.
  EXPECT_TRUE(!waits_for_failover || fixture.a.count(Kind::acquired) == 300u) << seed;
  return lost;
}

TEST(WaitForFailover, PlannedFailoverLosesNoLock) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    EXPECT_EQ(count_locks_lost_to_failover(seed, true), 0u) << seed;
  }
  EXPECT_GT(count_locks_lost_to_failover(1, false), 0u);
}

TEST(WaitForFailover, ReleaseDuringAPlannedFailoverReachesTheNewMaster) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    for (Duration held = 900ms; held < 4s; held += 170ms) {
      LockFixture fixture(1, 2, seed, 3);
      fixture.start_client(fixture.a, by_default(1s, held));
      fixture.start_client(fixture.b, by_default(20s));  // The TTL is 30 s.
      fixture.at(2s, [&] { fixture.world.server(4).administer({"SENTINEL", "FAILOVER", "n1"}); });
      fixture.run(21s);
      EXPECT_TRUE(fixture.b.use().ok()) << held.count() << fixture.b.use().acquired->text;
    }
  }
}

TEST(RequireSentinelMajority, WaitersThatSeeEachOthersAttemptsGiveUpInTime) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    LockFixture fixture(1, 2, seed, 3);
    UsePlan plan = twice_by_default(5s);
    plan.options = FullLockOptions({}, {});  // Gives up after 10 s of an outage.
    fixture.start_client(fixture.a, plan);
    fixture.start_client(fixture.b, plan);
    fixture.at(3s, [&] {
      for (const history::NodeId node : std::array<history::NodeId, 4>{2, 3, 5, 6}) {
        fixture.world.server(node).crash(sim::CrashKind::kill);
      }
    });
    fixture.run(20s);
    for (const auto* const client : {&fixture.a, &fixture.b}) {
      ASSERT_TRUE(client->use(1).acquired) << seed;
      EXPECT_THAT(client->use(1).acquired->text, HasSubstr("require_sentinel_majority"));
    }
  }
}

TEST_F(SentinelSafeguards, PauseAfterARestartIsAnnounced) {
  fixture_.start_client(fixture_.a, twice_by_default(3s));
  fixture_.at(2s, [this] { lose_data(fixture_, kN1); });
  fixture_.run(6s);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("has restarted")));
}

TEST(WaitAfterRestart, LockIsGrantedOnlyOnceTheOldLeaseIsOver) {
  for (const Duration restart : {2000ms, 2400ms, 2900ms, 25'000ms}) {
    LockFixture fixture(1);
    UsePlan waiter = twice_by_default(restart - 900ms);
    waiter.options = FullLockOptions({}, {});  // Gives up after 10 s of an outage.
    UsePlan holder = by_default(1500ms, 100s);
    fixture.start_client(fixture.a, holder);
    fixture.start_client(fixture.b, waiter);
    fixture.at(restart, [&] {
      fixture.world.partition(kA, kN1, Direction::both, PartitionMode::buffer);
      lose_data(fixture, kN1);
    });
    fixture.run(100s);

    ASSERT_TRUE(fixture.b.use(1).ok()) << fixture.b.use(1).acquired->text;
    EXPECT_GT(fixture.b.use(1).acquired_at, fixture.a.use().left_at.value());
    EXPECT_LT(fixture.b.use(1).acquired_at, restart + 32s);
  }
}

TEST(WaitAfterRestart, CostsNothingIfTheServerIsDurableOrNew) {
  enum class Case : std::uint8_t { empty, aof, durable, off };
  for (const Case one : {Case::empty, Case::aof, Case::durable, Case::off}) {
    LockFixture fixture(1);
    UsePlan known = twice_by_default(4s);
    if (one == Case::durable) known.options.durable_nodes = true;
    if (one == Case::off) known.options.wait_after_restart = false;
    fixture.start_client(fixture.a, known);
    fixture.start_client(fixture.b, by_default(4s));
    fixture.at(3s, [&] {
      lose_data(fixture, kN1);
      if (one == Case::aof) configure(fixture, kN1, "appendonly", "yes");
    });
    fixture.run(10s);

    EXPECT_TRUE(fixture.b.use().ok());
    EXPECT_EQ(fixture.a.use(1).ok(), one == Case::durable || one == Case::off);
    if (fixture.a.use(1).ok()) continue;
    EXPECT_THAT(fixture.a.use(1).acquired->text, HasSubstr("wait_after_restart"));
  }
}

TEST(WaitAfterRestart, EndsOnlyIfTheServerHasEveryWrite) {
  using sim::Persistence;
  struct Case {
    Persistence persistence;
    std::size_t replicas;
    bool is_orderly, loses_disk, waits;
  };
  for (const Case one :
       {Case{Persistence::aof_always, 0, false, false, false},
        Case{Persistence::aof_always, 0, false, true, true},
        Case{Persistence::aof_everysec, 0, false, false, true},
        Case{Persistence::rdb, 0, true, false, true}, Case{Persistence::rdb, 2, true, false, false},
        Case{Persistence::rdb, 2, false, false, true}}) {
    LockFixture fixture(1, one.replicas);
    sim::RedisServer& master = fixture.world.server(kN1);
    const char* const fsync = one.persistence == Persistence::aof_always ? "always" : "everysec";
    configure(fixture, kN1, "appendfsync", fsync);
    configure(fixture, kN1, "appendonly", one.persistence == Persistence::rdb ? "no" : "yes");
    configure(fixture, kN1, "save", "3600 1");
    master.administer({"SAVE"});
    fixture.start_client(fixture.a, twice_by_default(14s));
    fixture.at(3s,
               [&] { one.is_orderly ? master.terminate() : master.crash(sim::CrashKind::kill); });
    fixture.at(5s, [&] {
      if (one.loses_disk) master.erase_disk();
      master.restart(one.persistence);
    });
    fixture.run(20s);
    EXPECT_EQ(fixture.a.use(1).ok(), !one.waits)
        << static_cast<int>(one.persistence) << one.replicas << one.is_orderly << one.loses_disk;
  }
}

// Both would otherwise look as if the new master had all that its replicas had confirmed.
TEST(WaitAfterRestart, ReplicaThatHasLostItsKeysTooVouchesForNothing) {
  for (const bool is_promoted : {false, true}) {
    LockFixture fixture(1, 1, 1, is_promoted ? 3 : 0);
    const auto persistence = is_promoted ? sim::Persistence::none : sim::Persistence::rdb;
    fixture.start_client(fixture.a, twice_by_default(22s));
    fixture.at(3s, [&] {
      for (const history::NodeId node : {kN1, kN2}) fixture.world.server(node).administer({"SAVE"});
      for (const history::NodeId node : {kN2, kN1}) fixture.world.server(node).restart(persistence);
    });
    fixture.at(15s, [&] {
      if (is_promoted) fixture.world.server(3).administer({"SENTINEL", "FAILOVER", "n1"});
    });
    fixture.run(30s);
    EXPECT_EQ(fixture.world.server(kN2).is_master(), is_promoted);
    EXPECT_THAT(fixture.a.use(1).acquired->text, HasSubstr("has restarted")) << is_promoted;
  }
}

Task<void> lock_after_an_hourly_one(Env& env, LockFixture& fixture, Duration& granted) {
  AsyncClient locks(env, fixture.endpoints(), fixture.a);
  const LockOptions hourly{.ttl = 1h}, brief{.ttl = 5s};
  const std::stop_token never;
  const AcquireResult first = co_await locks.acquire("nightly", hourly, never);
  co_await first.lease->release();
  co_await rest(env, 3s);
  const AcquireResult second = co_await locks.acquire(kLock, brief, never);
  if (second.lease) granted = fixture.now();
}

TEST(WaitAfterRestart, KeyWaitsOnlyForItsOwnTtl) {
  LockFixture fixture(1);
  Duration granted{};
  fixture.world.process(kA).start(
      [&](Env& env) { return lock_after_an_hourly_one(env, fixture, granted); });
  fixture.at(2s, [&] { lose_data(fixture, kN1); });
  fixture.run(20s);
  EXPECT_GT(granted, 7s);
  EXPECT_LT(granted, 10s);
}

TEST(WaitAfterRestart, EitherTheUptimeOrTheRunIdRevealsARestart) {
  for (const auto& [before, after, is_restart] :
       {std::tuple{"uptime_in_seconds:100", "uptime_in_seconds:3", true},
        {"uptime_in_seconds:100", "uptime_in_seconds:111", false},
        {"uptime_in_seconds:0", "uptime_in_seconds:9", false},
        {"run_id:a", "run_id:b", true},
        {"run_id:0", "run_id:0", false},
        {"run_id:a", "", false},
        {"", "", false}}) {
    MasterFacts facts;
    facts.update({before, "", ""}, Instant() + 1h, Instant() + 1h);
    facts.update({after, "", ""}, Instant() + 1h + 10s, Instant() + 1h + 10s);
    EXPECT_EQ(facts.restarted_at() != Instant::min(), is_restart) << after;
  }
}

TEST_F(SentinelSafeguards, PromotionOfAYoungReplicaIsNoRestart) {
  UsePlan plan = by_default(1s, 500ms);
  plan.options.wait = 60s;
  plan.options.ttl = 40s;
  plan.pause = 500ms;
  plan.times = 30;
  fixture_.start_client(fixture_.a, plan);
  fixture_.at(2s, [this] {
    lose_data(fixture_, kN2);
    lose_data(fixture_, kN3);
  });
  fixture_.at(15s, [this] {
    fixture_.world.server(kFirstSentinel).administer({"SENTINEL", "FAILOVER", "n1"});
  });
  fixture_.run(40s);
  EXPECT_FALSE(fixture_.world.server(kN1).is_master());
  EXPECT_EQ(fixture_.a.count(Kind::acquired), 30u);
}

TEST(RequireNoeviction, EveryEvictingPolicyEndsTheCallAtOnce) {
  for (const char* policy : {"volatile-lru", "volatile-lfu", "volatile-ttl", "volatile-random",
                             "allkeys-lru", "allkeys-lfu", "allkeys-random"}) {
    LockFixture fixture(1);
    let_evict(fixture, kN1, policy);
    UsePlan plan = by_default(1s), accepting = by_default(2s);
    plan.options.wait = 60s;
    accepting.options.require_noeviction = false;
    fixture.start_client(fixture.a, plan);
    fixture.start_client(fixture.b, accepting);
    fixture.run(3s);

    ASSERT_EQ(fixture.a.use().outcome(), AcquireOutcome::refused);
    EXPECT_TRUE(fixture.a.use().acquired->is_permanent);
    EXPECT_THAT(fixture.a.use().acquired->text, HasSubstr("require_noeviction"));
    EXPECT_TRUE(fixture.b.use().ok());
  }
}

TEST(RequireNoeviction, FollowsChangesOfThePolicy) {
  LockFixture fixture(1);
  UsePlan plan = twice_by_default(1s);
  plan.times = 30;
  fixture.start_client(fixture.a, plan);
  fixture.at(2500ms, [&] { let_evict(fixture, kN1, "volatile-lru"); });
  fixture.at(20s, [&] { configure(fixture, kN1, "maxmemory-policy", "noeviction"); });
  fixture.run(40s);
  for (const Use& use : fixture.a.uses) {
    const bool is_unsafe = use.called_at > 12500ms && use.called_at < 20s;
    const bool is_safe = use.called_at < 2500ms || use.called_at > 21s;
    EXPECT_TRUE(use.ok() ? !is_unsafe : !is_safe) << use.called_at.count();
  }
}

TEST_F(SentinelSafeguards, PromotedReplicaThatEvictsIsRefused) {
  for (const history::NodeId replica : {kN2, kN3}) let_evict(fixture_, replica, "allkeys-lru");
  fixture_.start_client(fixture_.a, twice_by_default(8s));
  fixture_.at(2s, [this] { kill(kN1); });
  fixture_.run(20s);
  EXPECT_TRUE(fixture_.a.use(0).ok());
  EXPECT_THAT(fixture_.a.use(1).acquired->text, HasSubstr("allkeys-lru"));
}

TEST(RequireNoeviction, EvictingRedlockNodeHasNoVote) {
  for (const bool are_two : {false, true}) {
    LockFixture fixture(3);
    let_evict(fixture, kN1, "volatile-ttl");
    if (are_two) let_evict(fixture, kN2, "volatile-ttl");
    fixture.start_client(fixture.a, by_default(1s));
    fixture.run(5s);
    EXPECT_EQ(fixture.a.use().ok(), !are_two);
    EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::attempt_sent)[0].token), 0u);
  }
}

}  // namespace
}  // namespace holdfast::test
