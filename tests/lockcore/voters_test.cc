// Who may vote, as locks meet it.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

UsePlan voter_plan(bool watchdog, Duration start, Duration work) {
  UsePlan plan;
  plan.options.ttl = 10s;
  plan.options.watchdog = watchdog;
  plan.options.request_timeout = 250ms;
  plan.options.retry = 100ms;
  plan.options.wake = Wake::poll;  // nobody is told of A's release before it is occupied
  plan.start = start;
  plan.work = work;
  return plan;
}

void restart_empty(LockLab& lab, history::NodeId node) {
  lab.world.server(node).crash(sim::CrashKind::kill);
  lab.world.server(node).restart(sim::Persistence::none);
}

// A holds n1-n3 of five. n3 restarts empty at 2 s. B comes at 3 s and can have n3, n4 and n5.
void amnesia(LockLab& lab, UsePlan of_b, Duration restart = 2s) {
  for (history::NodeId node : {kN4, kN5}) {
    lab.world.partition(kA, node, Direction::both, CutMode::refuse);
  }
  UsePlan of_a = voter_plan(true, 0s, 100s);
  lab.play(lab.a, of_a);
  lab.at(restart, [&lab] { restart_empty(lab, kN3); });
  // n1 and n2 stay out of B's reach when A notices and gives them back: B needs n3's vote.
  lab.at(2999ms, [&lab] {
    lab.occupy(1);
    lab.occupy(2);
  });
  lab.play(lab.b, of_b);
}

TEST(Voters, AYoungNodeHasNoVote) {
  LockLab lab(5);
  amnesia(lab, voter_plan(false, 3s, 1s));
  lab.run(5s);
  ASSERT_TRUE(lab.b.use().acquired);
  EXPECT_NE(lab.b.use().outcome(), AcquireOutcome::acquired);
  EXPECT_NE(lab.b.use().acquired->text.find("n3: is up for "), std::string::npos)
      << lab.b.use().acquired->text;
}

TEST(Voters, ItHasOneWhenNoLeaseFromBeforeItsStartCanLast) {
  LockLab lab(5);
  UsePlan plan = voter_plan(false, 3s, 1s);
  plan.options.wait = 60s;
  amnesia(lab, plan);
  lab.run(60s);
  ASSERT_TRUE(lab.b.use().ok());
  EXPECT_GT(lab.b.use().acquired_at, 12s);
  EXPECT_LT(lab.b.use().acquired_at, 13500ms);  // the uptime is in whole seconds
  // A has found out by its renewals that it had two nodes left.
  ASSERT_EQ(lab.a.count(Kind::lost), 1u);
  EXPECT_LT(lab.a.all(Kind::lost)[0].when, 3500ms);
}

// Redis counts the seconds that its clock has begun: 100 ms after this start it says that it is up
// for one. A lease that was given just before would not be over when it says ten.
TEST(Voters, OneThatStartsAtTheEndOfASecondIsNoOlderForThat) {
  LockLab lab(5);
  UsePlan plan = voter_plan(false, 3s, 1s);
  plan.options.wait = 60s;
  amnesia(lab, plan, 2900ms);
  lab.run(60s);
  ASSERT_TRUE(lab.b.use().ok());
  EXPECT_GT(lab.b.use().acquired_at, 12900ms);
}

TEST(Voters, LongerLeasesOfOthersAreWaitedForWhenNamed) {
  LockLab lab(5);
  UsePlan plan = voter_plan(false, 3s, 1s);
  plan.options.wait = 60s;
  plan.options.longest_ttl = 20s;
  amnesia(lab, plan);
  lab.run(60s);
  ASSERT_TRUE(lab.b.use().ok());
  EXPECT_GT(lab.b.use().acquired_at, 22s);
}

TEST(Voters, DurableNodesCountAtOnce) {
  LockLab lab(5);
  UsePlan plan = voter_plan(false, 3s, 1s);
  plan.options.durable_nodes = true;
  amnesia(lab, plan);
  lab.run(5s);
  EXPECT_TRUE(lab.b.use().ok());  // and it is wrong to call these nodes durable
}

TEST(Voters, ASingleInstanceIsAskedForItsAgeOnlyWhenWanted) {
  for (const bool wanted : {false, true}) {
    LockLab lab(1);
    lab.at(1s, [&lab] { restart_empty(lab, kN1); });
    UsePlan plan = voter_plan(false, 2s, 1s);
    if (wanted) plan.options.durable_nodes = false;
    lab.play(lab.a, plan);
    lab.run(5s);
    ASSERT_TRUE(lab.a.use().acquired);
    EXPECT_EQ(lab.a.use().outcome(), wanted ? AcquireOutcome::refused : AcquireOutcome::acquired);
  }
}

TEST(Voters, AServerBehindTwoEndpointsHasOneVote) {
  // n2's address leads to n1: two servers are left, and n3 is occupied: one vote.
  for (const bool renewal : {false, true}) {
    LockLab lab(3);
    const auto same = [&lab] { lab.world.redirect(kN2, kN1); };
    if (!renewal) {
      same();
      lab.occupy(3);
    }
    UsePlan plan = voter_plan(true, 1s, 20s);
    plan.options.durable_nodes = true;
    lab.play(lab.a, plan);
    if (renewal) {
      // n1, n2 and n3 hold it; then n3 loses it and n2's address leads to n1.
      lab.at(2s, [&] {
        same();
        lab.world.server(3).pause();
      });
    }
    lab.run(30s);
    if (renewal) {
      ASSERT_TRUE(lab.a.use().ok());
      EXPECT_EQ(lab.a.count(Kind::lost), 1u);
    } else {
      EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::refused);
      const std::string& text = lab.a.use().acquired->text;
      EXPECT_NE(text.find("is the same server as n"), std::string::npos) << text;
    }
  }
}

TEST(Voters, AReplicaHasNoVote) {
  LockLab lab(3, 1);
  lab.world.redirect(kN3, kN4);  // n1's replica
  lab.occupy(2);
  lab.play(lab.a, voter_plan(false, 1s, 1s));
  lab.run(5s);
  EXPECT_EQ(lab.a.use().outcome(), AcquireOutcome::refused) << lab.a.use().acquired->text;
}

TEST(Voters, ARestartThatAnotherLockMeetsIsLookedAtAtOnce) {
  // A holds n1-n3 with its renewals at 3.33 s, 6.67 s ... n3 restarts empty right after one. The
  // client's next lock at 4.0 s meets n3 anew, and the first one is renewed at once.
  LockLab lab(5);
  for (history::NodeId node : {kN4, kN5}) {
    lab.world.partition(kA, node, Direction::both, CutMode::refuse);
  }
  UsePlan plan = voter_plan(true, 0s, 20s);
  lab.at(3500ms, [&lab] { restart_empty(lab, kN3); });
  lab.world.process(kA).start([&](Env& env) {
    return [](Env& world, LockLab& its, UsePlan with) -> Task<void> {
      LockClient locks(world, its.endpoints(), its.a);
      const std::string key = kLock;
      AcquireResult held = co_await locks.acquire(key, with.options, with.stop);
      const Instant then = world.now() + 4s;
      co_await Sleep(world, then);
      const std::string other = "jobs/43";
      AcquireResult second = co_await locks.acquire(other, with.options, with.stop);
      EXPECT_NE(second.outcome, AcquireOutcome::acquired) << second.text;
      const Instant end = world.now() + 10s;
      co_await Sleep(world, end);
    }(env, lab, plan);
  });
  lab.run(20s);
  ASSERT_EQ(lab.a.count(Kind::lost), 1u);
  EXPECT_EQ(lab.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
  EXPECT_LT(lab.a.all(Kind::lost)[0].when, 4100ms);
}

TEST(Voters, WithoutRenewalsTheConfirmationIsTakenBack) {
  LockLab lab(5);
  UsePlan plan = voter_plan(false, 0s, 20s);
  for (history::NodeId node : {kN3, kN4, kN5}) {
    lab.at(3500ms, [&lab, node] { restart_empty(lab, node); });
  }
  lab.world.process(kA).start([&](Env& env) {
    return [](Env& world, LockLab& its, UsePlan with) -> Task<void> {
      LockClient locks(world, its.endpoints(), its.a);
      const std::string key = kLock;
      AcquireResult held = co_await locks.acquire(key, with.options, with.stop);
      EXPECT_TRUE(held.lease->held());
      const Instant then = world.now() + 4s;
      co_await Sleep(world, then);
      EXPECT_TRUE(held.lease->held());
      const std::string other = "jobs/43";
      co_await locks.acquire(other, with.options, with.stop);
      const Instant soon = world.now() + 10ms;
      co_await Sleep(world, soon);
      EXPECT_FALSE(held.lease->held());
    }(env, lab, plan);
  });
  lab.run(20s);
  ASSERT_EQ(lab.a.count(Kind::lost), 1u);
  EXPECT_EQ(lab.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
}

}  // namespace
}  // namespace holdfast::test
