// Waiting for a release by pub/sub.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

// Tries at its start and, when nothing wakes it, every `retry` after that.
UsePlan waiter(Duration start, Wake wake = Wake::publish, Duration retry = 10s) {
  UsePlan plan;
  plan.start = start;
  plan.options.ttl = 30s;
  plan.options.request_timeout = 250ms;
  plan.options.watchdog = false;
  plan.options.durable_nodes = true;
  plan.options.wait = 60s;
  plan.options.retry = retry;
  plan.options.retry_jitter = 0.0;
  plan.options.wake = wake;
  plan.work = 100ms;
  plan.warm = true;
  return plan;
}
UsePlan holder(Duration work, Wake wake = Wake::publish) {
  UsePlan plan = waiter(0s, wake);
  plan.work = work;
  return plan;
}

// The hundredth part of the pause, in which a woken waiter tries, and a few round trips.
constexpr Duration kAtOnce = 130ms;

// What `node` answers to one command of C's at `when`.
void ask_at(LockLab& lab, Duration when, Command question, Reply& answer) {
  struct Asking {
    static Task<void> run(Env& env, Endpoint node, Instant at, Command command, Reply& reply) {
      const auto client = env.connect(node, Role::commands);
      co_await Sleep(env, at);
      const Instant deadline = env.now() + 1s;
      CallResult result = co_await Call(*client, std::move(command), deadline);
      reply = std::move(result.reply);
    }
  };
  lab.world.process(kC).start([&lab, when, question, &answer](Env& env) {
    return Asking::run(env, lab.endpoints()[0], env.now() + when, question, answer);
  });
}

TEST(Waiting, AReleaseWakesTheWaiter) {
  for (const std::size_t nodes : {1u, 3u, 5u}) {
    LockLab lab(nodes);
    lab.play(lab.a, holder(2s));
    lab.play(lab.b, waiter(500ms));
    lab.run();
    ASSERT_TRUE(lab.b.use().ok()) << nodes;
    EXPECT_GT(lab.b.use().acquired_at, lab.a.use().release_called_at);
    EXPECT_LT(lab.b.use().acquired_at, lab.a.use().released_at + kAtOnce) << nodes;
    EXPECT_EQ(lab.b.count(Kind::attempt_sent), 3u);  // taken, once more when subscribed, acquired
  }
}

TEST(Waiting, WithoutItTheWaiterSleepsItsPause) {
  LockLab lab(1);
  lab.play(lab.a, holder(2s, Wake::poll));
  lab.play(lab.b, waiter(500ms, Wake::poll));
  lab.run();
  EXPECT_GE(lab.b.use().acquired_at, 10500ms);
}

TEST(Waiting, AReleaseThatIsNotPublishedCostsThePauseBetweenTries) {
  LockLab lab(1);
  lab.play(lab.a, holder(2s, Wake::poll));
  lab.play(lab.b, waiter(500ms, Wake::publish, 1s));
  lab.run();
  EXPECT_GE(lab.b.use().acquired_at, 2300ms);
  EXPECT_LT(lab.b.use().acquired_at, 3000ms + kAtOnce);
}

// A's release comes when B has seen the lock taken and is not subscribed yet.
TEST(Waiting, ItTriesAgainAfterItHasSubscribed) {
  LockLab lab(1);
  lab.play(lab.a, holder(900ms));
  lab.play(lab.b, waiter(500ms));
  lab.on_point(kB, Failpoint::acquire_sent, 1, [&lab] {
    lab.world.delay(kB, kN1, Direction::to_server, 300ms);
    lab.at(1050ms, [&lab] { lab.world.delay(kB, kN1, Direction::to_server, 0s); });
    return FailpointAction::proceed;
  });
  lab.run();
  EXPECT_LT(lab.a.use().released_at, 1s);
  EXPECT_LT(lab.b.use().acquired_at, 1200ms + kAtOnce);
}

TEST(Waiting, AConnectionThatDiedIsMadeAgain) {
  LockLab lab(1);
  lab.play(lab.a, holder(2s));
  lab.play(lab.b, waiter(500ms));
  lab.at(1s, [&lab] { lab.world.reset_connections(kB, kN1); });
  lab.run();
  EXPECT_LT(lab.b.use().acquired_at, lab.a.use().released_at + kAtOnce);
}

// The message finds nobody: what was missed is looked for when the connection is back.
TEST(Waiting, WhatWasMissedMeanwhileIsLookedFor) {
  LockLab lab(1);
  lab.play(lab.a, holder(2s));
  lab.play(lab.b, waiter(500ms));
  lab.at(1900ms, [&lab] { lab.world.partition(kB, kN1, Direction::both, CutMode::refuse); });
  lab.at(3s, [&lab] { lab.world.heal(kB, kN1); });
  lab.run();
  EXPECT_GT(lab.b.use().acquired_at, 3s);
  EXPECT_LT(lab.b.use().acquired_at, 3s + 250ms + kAtOnce);  // the longest pause to connect
}

TEST(Waiting, ItSleepsNoLongerThanTheKeysLive) {
  for (const std::size_t nodes : {1u, 3u}) {
    LockLab lab(nodes);
    UsePlan plan = holder(100ms);
    plan.options.ttl = 3s;
    plan.release = false;
    lab.play(lab.a, plan);
    lab.play(lab.b, waiter(500ms));
    lab.run();
    EXPECT_GE(lab.b.use().acquired_at, 3s);
    EXPECT_LT(lab.b.use().acquired_at, 3s + 2ms + kAtOnce) << nodes;
  }
}

// Each of the dead owners costs what its key had left.
TEST(Waiting, NorAfterAnotherOwnerThatDied) {
  LockLab lab(1);
  UsePlan plan = holder(100ms);
  plan.options.ttl = 3s;
  plan.release = false;
  lab.play(lab.a, plan);
  plan.start = 2900ms;
  plan.options.wake = Wake::poll;
  plan.options.retry = 1ms;
  lab.play(lab.c, plan);
  lab.play(lab.b, waiter(500ms));
  lab.run();
  EXPECT_LT(lab.c.use().acquired_at, lab.b.use().acquired_at);
  EXPECT_GE(lab.b.use().acquired_at, 6s);
  EXPECT_LT(lab.b.use().acquired_at, 6s + 10ms + kAtOnce);
}

TEST(Waiting, AKeyWithoutTtlIsPolled) {
  LockLab lab(1);
  lab.occupy(kN1);
  UsePlan plan = waiter(0s, Wake::publish, 1s);
  plan.options.wait = 5s;
  lab.play(lab.a, plan);
  lab.run();
  EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::taken);
  EXPECT_LE(lab.a.count(Kind::attempt_sent), 7u);  // every second, once more when subscribed
  EXPECT_GE(lab.a.count(Kind::attempt_sent), 6u);
}

TEST(Waiting, EveryWaiterTriesOnceForARelease) {
  LockLab lab(1);
  lab.play(lab.a, holder(2s));
  lab.play(lab.b, waiter(500ms));
  lab.play(lab.c, waiter(500ms));
  lab.run();
  ASSERT_TRUE(lab.b.use().ok());
  ASSERT_TRUE(lab.c.use().ok());
  const auto& first = lab.b.use().acquired_at < lab.c.use().acquired_at ? lab.b : lab.c;
  const auto& second = &first == &lab.b ? lab.c : lab.b;
  EXPECT_LT(first.use().acquired_at, lab.a.use().released_at + kAtOnce);
  EXPECT_LT(second.use().acquired_at, first.use().released_at + kAtOnce);
  EXPECT_EQ(first.count(Kind::attempt_sent), 3u);
  EXPECT_EQ(second.count(Kind::attempt_sent), 4u);
}

// How often others were given the lock while `waiter` waited for it: the longest of its waits.
std::size_t passed_over(const Client& waiter, std::initializer_list<const Client*> others) {
  std::size_t most = 0;
  for (const Use& wait : waiter.uses) {
    std::size_t passed = 0;
    for (const Client* other : others) {
      passed += static_cast<std::size_t>(
          std::count_if(other->uses.begin(), other->uses.end(), [&](const Use& use) {
            return use.ok() && use.acquired_at > wait.called_at &&
                   (!wait.ok() || use.acquired_at < wait.acquired_at);
          }));
    }
    most = std::max(most, passed);
  }
  return most;
}

// Without a pause in between: its next try would be there before those whom its release wakes.
TEST(Waiting, WhoTakesItAgainAndAgainLetsOthersFirst) {
  for (const Wake wake : {Wake::publish, Wake::poll}) {
    for (const std::size_t nodes : {1u, 3u}) {
      LockLab lab(nodes);
      UsePlan again_and_again = holder(20ms, wake);
      again_and_again.times = 1000;
      lab.play(lab.a, again_and_again);
      lab.play(lab.b, waiter(500ms, wake, 200ms));
      lab.run(20s);
      const std::size_t passed = passed_over(lab.b, {&lab.a});
      if (wake == Wake::publish) {
        EXPECT_LE(passed, 1u) << nodes;
      } else {
        EXPECT_GT(passed, 20u) << "as lock.h warns";
      }
    }
  }
}

// Listens, and stands still: it is let first a few times a second, not at each release. When it
// goes on, it has its turn.
TEST(Waiting, WhoStandsStillMeanwhileCostsOthersLittle) {
  LockLab lab(1);
  UsePlan again_and_again = holder(5ms);
  again_and_again.options.retry = 200ms;
  again_and_again.times = 10'000;
  lab.play(lab.a, again_and_again);
  lab.play(lab.b, waiter(500ms, Wake::publish, 200ms));
  lab.pause_at(kB, Failpoint::acquire_sent, 2, 9500ms);  // it has just subscribed
  lab.run(10s);
  EXPECT_TRUE(lab.b.uses.at(0).acquired == std::nullopt);
  EXPECT_GT(lab.a.uses.size(), 1300u);  // with a pause of 20 ms after each use: 400
  lab.run(20s);
  ASSERT_TRUE(lab.b.use().ok());
  EXPECT_LT(lab.b.use().acquired_at, 11500ms);
}

// A monitor that hears all channels by a pattern waits for none.
TEST(Waiting, WhoListensToAPatternIsNoWaiter) {
  LockLab lab(1);
  UsePlan again_and_again = holder(5ms);
  again_and_again.options.retry = 200ms;
  again_and_again.times = 1000;
  lab.play(lab.a, again_and_again);
  sim::RedisServer& server = lab.world.server(kN1);
  Command listen = {"PSUBSCRIBE", "*"};
  server.receive(server.open_session(9), std::move(listen));
  Reply patterns;
  ask_at(lab, 1s, {"PUBSUB", "NUMPAT"}, patterns);
  lab.run(2s);
  EXPECT_EQ(patterns, Reply::number(1));
  EXPECT_GT(lab.a.uses.size(), 300u);  // with a pause of 20 ms after each use: 90
}

// Of two that wait at each release, one is passed over k times with a probability of 2^-k.
TEST(Waiting, AllWhoWaitHaveTheSameChance) {
  LockLab lab(1);
  UsePlan plan = waiter(0s, Wake::publish, 200ms);
  plan.work = 10ms;
  plan.times = 1000;
  for (Client* client : {&lab.a, &lab.b, &lab.c}) lab.play(*client, plan);
  lab.run(30s);
  EXPECT_LT(passed_over(lab.a, {&lab.b, &lab.c}), 20u);
  EXPECT_LT(passed_over(lab.b, {&lab.a, &lab.c}), 20u);
  EXPECT_LT(passed_over(lab.c, {&lab.a, &lab.b}), 20u);
  EXPECT_GT(lab.a.uses.size() + lab.b.uses.size() + lab.c.uses.size(), 1500u);
}

TEST(Waiting, ItEndsByItsBoundAndByTheStopFlag) {
  LockLab lab(1);
  lab.occupy(kN1);
  UsePlan bounded = waiter(0s);
  bounded.options.wait = 2s;
  lab.play(lab.a, bounded);
  UsePlan stopped = waiter(0s);
  std::stop_source source;
  stopped.stop = source.get_token();
  lab.play(lab.b, stopped);
  lab.at(1s, [&source] { source.request_stop(); });
  lab.run();
  EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::taken);
  EXPECT_LT(lab.a.use().acquired_at, 2100ms);
  EXPECT_EQ(lab.b.use().outcome(), AcquireOutcome::cancelled);
  EXPECT_LT(lab.b.use().acquired_at, 1050ms);
}

TEST(Waiting, ItSubscribesWhileItWaitsAndNoLonger) {
  const Command question = {"PUBSUB", "CHANNELS"};
  for (const Duration when : {1s, 3s}) {
    LockLab lab(1);
    lab.play(lab.a, holder(2s));
    lab.play(lab.b, waiter(500ms));
    Reply answer;
    ask_at(lab, when, question, answer);
    lab.run();
    const Reply waiting = Reply::array({Reply::bulk("{jobs/42}:released")});
    EXPECT_EQ(answer, when == 1s ? waiting : Reply::array({}));
  }
}

TEST(Waiting, AClientThatDiesMeanwhileSendsNothing) {
  LockLab lab(1);
  lab.play(lab.a, holder(2s));
  lab.play(lab.b, waiter(500ms));
  lab.at(1s, [&lab] { lab.world.process(kB).crash(); });
  Reply answer;
  const Command question = {"PUBSUB", "CHANNELS"};
  ask_at(lab, 1500ms, question, answer);
  lab.run();
  EXPECT_EQ(answer, Reply::array({}));
  EXPECT_EQ(lab.a.use().released, ReleaseOutcome::released);
}

// Only the owner's release is news: over several nodes the waiters' own failed tries delete keys
// all the time.
TEST(Waiting, ReleasesBehindFailedTriesWakeNobody) {
  LockLab lab(3);
  lab.occupy(kN1);
  lab.occupy(kN2);
  UsePlan plan = waiter(0s);
  plan.options.wait = 5s;
  lab.play(lab.a, plan);
  lab.play(lab.b, plan);
  lab.run();
  EXPECT_LE(lab.a.count(Kind::attempt_sent), 3u);
  EXPECT_LE(lab.b.count(Kind::attempt_sent), 3u);
}

// n2 and n3 have no key that one could wait for, and no vote until 30 s are over.
TEST(Waiting, NodesThatAreFreeButGiveNothingAreNotAskedWithoutAPause) {
  LockLab lab(3);
  lab.occupy(kN1);
  for (const history::NodeId node : {kN2, kN3}) {
    lab.at(100ms, [&lab, node] {
      lab.world.server(node).crash(sim::CrashKind::kill);
      lab.world.server(node).restart(sim::Persistence::none);
    });
  }
  UsePlan plan = waiter(1s, Wake::publish, 1s);
  plan.options.durable_nodes = false;
  plan.options.wait = 5s;
  lab.play(lab.a, plan);
  lab.run();
  EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::refused);
  EXPECT_GE(lab.a.count(Kind::attempt_sent), 6u);
  EXPECT_LE(lab.a.count(Kind::attempt_sent), 13u);  // every second, and once more when free
}

}  // namespace
}  // namespace holdfast::test
