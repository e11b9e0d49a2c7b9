// A lock whose master is found by Sentinels: what moves a client to another master, what does not,
// and what becomes of leases (FID-T4 to T9).
#include <gtest/gtest.h>

#include "lockcore/src/redis/connector.h"
#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

constexpr history::NodeId kS1 = 4, kS2 = 5, kS3 = 6;

LockOptions sentinel_options() {
  LockOptions options;
  options.ttl = 10s;
  options.wait = 20s;
  options.retry = 100ms;
  options.request_timeout = 250ms;
  return options;
}

// n1 with the replicas n2 and n3, and s1 to s3. A and B do what a test says.
class BySentinels : public testing::Test {
 protected:
  void kill(history::NodeId node) { lab_.world.server(node).crash(sim::CrashKind::kill); }
  void tell(history::NodeId node, Command command) {
    ASSERT_NE(node, 0);
    sim::RedisServer& server = lab_.world.server(node);
    server.receive(server.open_session(9), std::move(command));
  }
  history::NodeId new_master() {
    if (lab_.world.server(kN2).is_master()) return kN2;
    return lab_.world.server(kN3).is_master() ? kN3 : history::NodeId(0);
  }
  // Short uses of the lock, one after the other.
  static UsePlan busy(int times) {
    UsePlan plan;
    plan.start = 5s;
    plan.options = sentinel_options();
    plan.work = 50ms;
    plan.times = times;
    plan.options.watchdog = false;
    return plan;
  }
  static UsePlan long_hold() {
    UsePlan plan;
    plan.start = 5s;
    plan.options = sentinel_options();
    plan.work = 30s;
    plan.abort_on_loss = true;
    return plan;
  }
  static UsePlan once(Duration start) {
    UsePlan plan = busy(1);
    plan.start = start;
    return plan;
  }
  void cut_sentinels(history::ActorId client) {
    for (const history::NodeId sentinel : {kS1, kS2, kS3}) {
      lab_.world.partition(client, sentinel, Direction::both, CutMode::hold);
    }
  }

  // s1 knows nothing of the failover after 7 s; the others are dead from 13 s on, and the old
  // master is back.
  void old_news_from_13s() {
    lab_.at(6s, [this] { kill(kS1); });
    lab_.at(7s, [this] { kill(kN1); });
    lab_.at(13s, [this] {
      kill(kS2);
      kill(kS3);
      lab_.world.server(kN1).restart(sim::Persistence::none);
      lab_.world.server(kS1).restart(sim::Persistence::none);
    });
  }

  LockLab lab_{1, 2, 1, 3};
};

TEST_F(BySentinels, TheMasterIsFound) {
  lab_.play(lab_.a, once(1s));
  lab_.run(10s);
  ASSERT_TRUE(lab_.a.use().ok());
  EXPECT_EQ(lab_.a.use().released, ReleaseOutcome::released);
  EXPECT_EQ(lab_.executed_count("SET", kA), 1u);
  EXPECT_EQ(lab_.executed[0].node, kN1);
  EXPECT_LT(lab_.a.use().acquired_at - lab_.a.use().called_at, 20ms);
}

TEST_F(BySentinels, ALeaseThatWasReplicatedSurvivesTheFailover) {
  lab_.play(lab_.a, long_hold());
  lab_.at(10s, [this] { kill(kN1); });
  lab_.run(60s);
  ASSERT_TRUE(lab_.a.use().ok());
  EXPECT_FALSE(lab_.a.use().left_at);
  EXPECT_EQ(lab_.a.use().released, ReleaseOutcome::released);
  EXPECT_NE(new_master(), 0);
  EXPECT_FALSE(lab_.holds(new_master(), lab_.executed[0].token));
}

TEST_F(BySentinels, ALeaseThatTheNewMasterDoesNotKnowIsLost) {
  lab_.play(lab_.a, long_hold());
  lab_.at(9s, [this] { kill(kN1); });
  lab_.at(11s, [this] { tell(new_master(), Command{"FLUSHALL"}); });
  lab_.run(60s);
  ASSERT_TRUE(lab_.a.use().ok());
  ASSERT_TRUE(lab_.a.use().left_at);
  EXPECT_LT(*lab_.a.use().left_at, 15s);
  ASSERT_EQ(lab_.a.count(Kind::lost), 1u);
  EXPECT_EQ(lab_.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
  EXPECT_NE(lab_.a.use().released, ReleaseOutcome::released);
}

TEST_F(BySentinels, WhoWaitsGoesOnAtTheNewMaster) {
  UsePlan plan = busy(100);
  plan.options.ttl = 1s;  // a lock that could not be released at the old master is left at the new
  lab_.play(lab_.a, plan);
  lab_.at(7s, [this] { kill(kN1); });
  lab_.run(120s);
  ASSERT_EQ(lab_.a.uses.size(), 100u);
  Duration longest{};
  for (const Use& use : lab_.a.uses) {
    EXPECT_TRUE(use.ok()) << use.acquired->text;
    longest = std::max(longest, use.acquired_at - use.called_at);
  }
  // FID-T5: the new master is writable at about down-after + 0.35 s, and all sentinels say so
  // within 3 s more.
  EXPECT_GT(longest, 1s);
  EXPECT_LT(longest, 5s);
}

// FID-T10: the old master lives on, is told so by CLIENT KILL, and says READONLY.
TEST_F(BySentinels, AnOrderedFailoverIsFollowed) {
  lab_.play(lab_.a, busy(400));
  lab_.at(7s, [this] { tell(kS1, Command{"SENTINEL", "FAILOVER", "n1"}); });
  lab_.run(120s);
  ASSERT_EQ(lab_.a.uses.size(), 400u);
  for (const Use& use : lab_.a.uses) EXPECT_TRUE(use.ok()) << use.acquired->text;
  ASSERT_NE(new_master(), 0);
  Duration last_on_old{};
  for (const auto& one : lab_.executed) {
    if (one.node == kN1 && one.changed) last_on_old = one.when;
  }
  EXPECT_LT(last_on_old, 11s);  // it would take writes until 18 s
}

// FID-T7: the connection from before the freeze is still there, and the thawed master would take
// the lock. A heard of the new master, or asks before it trusts the old one again.
TEST_F(BySentinels, AThawedMasterIsLeftBeforeTheNextCall) {
  for (const bool deaf : {false, true}) {
    LockLab lab(1, 2, 1, 3);
    UsePlan plan = busy(2);
    plan.work = 7200ms;
    plan.options.request_timeout = 1s;
    plan.start = 1s;
    plan.release = false;
    lab.play(lab.a, plan);
    lab.play(lab.b, once(9s));
    if (deaf) {  // A's subscriptions are dropped before anything is said; its questions get through
      lab.at(2s, [&lab] {
        for (const history::NodeId sentinel : {kS1, kS2, kS3}) {
          lab.world.partition(kA, sentinel, Direction::both, CutMode::hold);
        }
      });
      lab.at(7500ms, [&lab] {
        for (const history::NodeId sentinel : {kS1, kS2, kS3}) {
          lab.world.reset_connections(kA, sentinel);
          lab.world.heal(kA, sentinel);
        }
      });
    }
    lab.at(2s, [&lab] { lab.world.server(kN1).pause(); });
    lab.at(8s, [&lab] { lab.world.server(kN1).resume(); });
    lab.run(30s);
    for (const auto& one : lab.executed) {
      EXPECT_TRUE(one.when < 2s || one.node != kN1) << one.verb << deaf;
    }
    EXPECT_TRUE(lab.b.use().ok());
  }
}

Task<void> idle(Env& env, const std::vector<Endpoint>& endpoints, std::uint64_t& generation) {
  Connector connector(env, endpoints);
  const auto client = connector.connect(0, Role::commands);
  const Instant soon = env.now() + 1s;
  Command ping = {"PING"};
  const CallResult pong = co_await Call(*client, std::move(ping), soon);
  EXPECT_TRUE(pong.answered());
  const Instant end = env.now() + 20s;
  co_await Sleep(env, end);
  generation = client->generation();
}

// Nobody calls, and the connection to the frozen master stays: only what is published moves it.
TEST_F(BySentinels, AHintMovesAnIdleConnection) {
  for (const bool deaf : {false, true}) {
    LockLab lab(1, 2, 1, 3);
    std::uint64_t generation = 0;
    lab.world.process(kA).start([&](Env& env) { return idle(env, lab.endpoints(), generation); });
    lab.at(2s, [&lab] { lab.world.server(kN1).pause(); });
    if (deaf) {
      lab.at(2s, [&lab] {
        for (const history::NodeId sentinel : {kS1, kS2, kS3}) {
          lab.world.partition(kA, sentinel, Direction::both, CutMode::hold);
        }
      });
    }
    lab.run(30s);
    EXPECT_EQ(generation, deaf ? 1u : 2u);
  }
}

// A call that had to wait for the search goes on in its own thread, which stands still from 2 s on.
TEST_F(BySentinels, AThreadThatWaitedForTheMasterIsStillItself) {
  std::uint64_t generation = 0;
  lab_.world.process(kA).start([&](Env& env) { return idle(env, lab_.endpoints(), generation); });
  lab_.at(2s, [this] { lab_.world.process(kA).pause(ThreadRole::caller); });
  lab_.run(60s);
  EXPECT_EQ(generation, 0u);
}

TEST_F(BySentinels, ThatNoneAnswersStopsNobody) {
  lab_.play(lab_.a, busy(50));
  lab_.at(6s, [this] { cut_sentinels(kA); });
  lab_.run(60s);
  ASSERT_EQ(lab_.a.uses.size(), 50u);
  Duration longest{};
  for (const Use& use : lab_.a.uses) {
    EXPECT_TRUE(use.ok()) << use.acquired->text;
    longest = std::max(longest, use.acquired_at - use.called_at);
  }
  EXPECT_LT(longest, 250ms);
}

// The same, with a doubt that they could settle: the renewal of 8.3 s was not answered in time.
// What is held already does not wait for them; what is not, waits until all of them have been
// asked.
class InDoubtBySentinels : public BySentinels {
 protected:
  UsePlan short_deadlines(Duration ttl) {
    UsePlan plan = long_hold();
    plan.options.ttl = ttl;
    plan.options.request_timeout = 20ms;
    return plan;
  }
  void silence_from_8s(Duration freeze_at, Duration freeze) {
    lab_.at(8s, [this] {
      cut_sentinels(kA);
      cut_sentinels(kB);
    });
    lab_.at(freeze_at, [this] { lab_.world.server(kN1).pause(); });
    lab_.at(freeze_at + freeze, [this] { lab_.world.server(kN1).resume(); });
  }
};

TEST_F(InDoubtBySentinels, AReleaseIsSent) {
  silence_from_8s(8300ms, 100ms);
  UsePlan plan = short_deadlines(10s);
  plan.work = 3500ms;
  lab_.play(lab_.a, plan);
  lab_.run(10s);
  ASSERT_TRUE(lab_.a.use().ok());
  ASSERT_EQ(lab_.a.count(Kind::renewal_failed), 1u);
  EXPECT_EQ(lab_.executed_count("release", kA), 1u);
  EXPECT_FALSE(lab_.holds(kN1, lab_.a.all(Kind::acquired)[0].token));
}

TEST_F(InDoubtBySentinels, ALeaseIsRenewed) {
  silence_from_8s(8s, 100ms);
  UsePlan plan = short_deadlines(300ms);
  plan.work = 10s;
  lab_.play(lab_.a, plan);
  lab_.run(30s);
  ASSERT_TRUE(lab_.a.use().ok());
  EXPECT_GT(lab_.a.count(Kind::renewal_failed), 0u);
  EXPECT_EQ(lab_.a.count(Kind::lost), 0u);
  EXPECT_EQ(lab_.a.use().released, ReleaseOutcome::released);
}

// n1 is one of three; A's second try fails by the word of the two others, and its SET still waits
// for the search that ends at 9.6 s. Its release must not go ahead of that.
TEST_F(InDoubtBySentinels, AReleaseDoesNotOvertakeItsAcquire) {
  LockLab lab(3, 2, 1, 3);
  UsePlan plan = long_hold();
  plan.options.request_timeout = 700ms;
  plan.options.cleanup_budget = 800ms;
  plan.options.wait = 0s;
  plan.works = {4050ms, 1s};
  plan.pause = 100ms;
  plan.times = 2;
  lab.play(lab.a, plan);
  lab.at(8s, [&lab] {
    for (history::NodeId sentinel = 6; sentinel <= 8; ++sentinel) {
      lab.world.partition(kA, sentinel, Direction::both, CutMode::hold);
    }
  });
  lab.at(8300ms, [&lab] { lab.world.server(kN1).pause(); });
  lab.at(9200ms, [&lab] { lab.world.server(kN1).resume(); });
  lab.at(9080ms, [&lab] {
    lab.occupy(kN2);
    lab.occupy(kN3);
  });
  lab.run(12s);
  ASSERT_EQ(lab.a.uses.size(), 2u);
  ASSERT_EQ(lab.a.use(1).outcome(), AcquireOutcome::taken);
  const std::string token = lab.a.all(Kind::attempt_sent)[1].token;
  Duration set_at{};
  for (const auto& one : lab.executed) {
    if (one.node == kN1 && one.token == token && one.verb == "SET") set_at = one.when;
  }
  EXPECT_GT(set_at, 9500ms);
  EXPECT_FALSE(lab.holds(kN1, token));
}

// Its tries that were not sent are no new doubts.
TEST_F(InDoubtBySentinels, AnAcquireWaitsForTheSearchAndNoLonger) {
  silence_from_8s(8s, 100ms);
  UsePlan plan = short_deadlines(10s);
  plan.options.retry = 50ms;
  plan.start = 7900ms;
  plan.works = {0ms, 1s};
  plan.pause = 120ms;
  plan.times = 2;
  lab_.play(lab_.a, plan);
  lab_.run(30s);
  ASSERT_EQ(lab_.a.uses.size(), 2u);
  ASSERT_TRUE(lab_.a.use(1).ok());
  EXPECT_GT(lab_.a.use(1).acquired_at, 8600ms);
  EXPECT_LT(lab_.a.use(1).acquired_at, 10s);
}

TEST_F(BySentinels, ThatNoneAnswersIsSaid) {
  for (const history::NodeId sentinel : {kS1, kS2, kS3}) kill(sentinel);
  UsePlan plan = once(1s);
  plan.options.wait = 3s;
  lab_.play(lab_.a, plan);
  lab_.run(20s);
  EXPECT_EQ(lab_.a.use().outcome(), AcquireOutcome::unreachable);
  const std::string& text = lab_.a.use().acquired->text;
  EXPECT_NE(text.find("no sentinel names the master 'n1': s"), std::string::npos) << text;
  EXPECT_NE(text.find("refused"), std::string::npos) << text;
}

// One that was dead during the failover names the old master, which was started again and says
// that it is one; the others are dead.
TEST_F(BySentinels, NewsThatAreOlderThanTheLastAreNotFollowed) {
  lab_.play(lab_.a, busy(100));
  old_news_from_13s();
  lab_.run(19s);
  EXPECT_NE(new_master(), 0);
  EXPECT_TRUE(lab_.world.server(kN1).is_master());
  for (const auto& one : lab_.executed) {
    EXPECT_TRUE(one.when < 7s || one.node != kN1) << one.verb;
  }
  EXPECT_GT(lab_.executed.back().when, 18s);
}

// The same; but the one sentinel that is left makes a replica of the new master.
TEST_F(BySentinels, OldNewsThatBecameTrueAreFollowed) {
  UsePlan plan = busy(1000);
  plan.options.ttl = 1s;
  lab_.play(lab_.a, plan);
  old_news_from_13s();
  lab_.run(60s);
  ASSERT_EQ(new_master(), 0);
  EXPECT_EQ(lab_.executed.back().node, kN1);
  EXPECT_GT(lab_.executed.back().when, 40s);
  EXPECT_TRUE(lab_.a.uses[lab_.a.uses.size() - 2].ok());
}

// Who has heard no news yet is sent to the old master, which is a replica by then.
TEST_F(BySentinels, WhatDoesNotSayMasterIsNotUsed) {
  lab_.at(6s, [this] { kill(kS1); });
  lab_.at(7s, [this] { kill(kN1); });
  lab_.at(10s, [this] { lab_.world.server(kN1).restart(sim::Persistence::none); });
  lab_.at(30s, [this] {
    EXPECT_FALSE(lab_.world.server(kN1).is_master());
    kill(kS2);
    kill(kS3);
    lab_.world.server(kS1).restart(sim::Persistence::none);
  });
  UsePlan plan = once(30s);
  plan.options.wait = 400ms;
  lab_.play(lab_.a, plan);
  lab_.run(60s);
  ASSERT_FALSE(lab_.a.use().ok());
  const std::string& text = lab_.a.use().acquired->text;
  EXPECT_NE(text.find("does not say that it is a master"), std::string::npos) << text;
  EXPECT_EQ(lab_.executed_count("SET", kA), 0u);
}

// A lock that WAITs has connections of its own; it asks as well.
TEST_F(BySentinels, ALockThatWaitsForReplicasFollowsToo) {
  UsePlan plan = busy(100);
  plan.options.replicas = 1;
  lab_.play(lab_.a, plan);
  lab_.at(7s, [this] { kill(kN1); });
  lab_.run(120s);
  ASSERT_EQ(lab_.a.uses.size(), 100u);
  for (const Use& use : lab_.a.uses) EXPECT_TRUE(use.ok()) << use.acquired->text;
}

TEST_F(BySentinels, AWaiterHearsOfReleasesAtTheNewMaster) {
  UsePlan holder = long_hold();
  holder.start = 12s;
  holder.work = 3s;
  holder.options.wake = Wake::publish;
  holder.options.wait = 20s;
  UsePlan waiter = holder;
  waiter.start = 5s;
  waiter.work = 1s;
  waiter.times = 2;
  waiter.options.retry = 5s;
  lab_.play(lab_.a, holder);
  lab_.play(lab_.b, waiter);
  lab_.at(8s, [this] { kill(kN1); });
  UsePlan second = waiter;
  second.start = 13s;
  second.times = 1;
  lab_.play(lab_.c, second);
  lab_.run(60s);
  ASSERT_TRUE(lab_.a.use().ok());
  ASSERT_TRUE(lab_.c.use().ok());
  EXPECT_LT(lab_.c.use().acquired_at - lab_.a.use().released_at, 100ms);
}

}  // namespace
}  // namespace holdfast::test
