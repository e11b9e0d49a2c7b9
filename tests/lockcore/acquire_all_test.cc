// Several locks at once, and one lock several times.
#include <gtest/gtest.h>

#include <holdfast/acquire_all.h>
#include <holdfast/reentrant_lock.h>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

class Attempts final : public Observer {
 public:
  void on_event(const LockEvent& event) override {
    if (event.kind == Kind::attempt_sent) keys.emplace_back(event.key);
    if (event.kind == Kind::renewed) ++renewals;
    if (event.kind == Kind::release_sent) ++releases;
    if (event.kind == Kind::acquire_failed) ++failures;
  }
  std::vector<std::string> keys;
  int renewals = 0, releases = 0, failures = 0;
};

LockOptions all_options(Duration wait) {
  LockOptions options;
  options.ttl = 9s;
  options.request_timeout = 250ms;
  options.retry = 200ms;
  options.wait = wait;
  return options;
}

struct Together {
  std::vector<std::string> keys;
  LockOptions options = all_options(60s);
  Duration start = 0s;
  Duration work = 1s;
};
struct Outcome {
  AcquireAllResult result = {};
  Duration acquired_at{};
  bool held_at_the_end = false;
  std::optional<ReleaseOutcome> released = {};
  Attempts seen = {};
};

Task<void> take_together(Env& env, LockLab& lab, Together plan, Outcome& outcome) {
  LockClient locks(env, lab.endpoints(), outcome.seen);
  const Instant start = env.now() + plan.start;
  co_await Sleep(env, start);
  const std::stop_token never;
  outcome.result = co_await acquire_all(locks, plan.keys, plan.options, never);
  outcome.acquired_at = lab.now();
  if (outcome.result.leases) {
    const Instant end = env.now() + plan.work;
    co_await Sleep(env, end);
    outcome.held_at_the_end = outcome.result.leases->held();
    outcome.released = co_await outcome.result.leases->release();
  }
  outcome.result.leases = nullptr;
  const Instant later = env.now() + 2s;
  co_await Sleep(env, later);
}

void play_together(LockLab& lab, history::ActorId actor, Together plan, Outcome& outcome) {
  lab.world.process(actor).start([&lab, plan = std::move(plan), &outcome](Env& env) {
    return take_together(env, lab, plan, outcome);
  });
}

// Another owner's key, gone after `ttl`.
void occupy_key(LockLab& lab, history::NodeId node, const std::string& key, Duration ttl) {
  Command set = {"SET", key, "other:1", "PX", std::to_string(ttl / 1ms)};
  lab.world.server(node).receive(lab.world.server(node).open_session(9), std::move(set));
}

TEST(AcquireAll, TakesThemByTheBytesOfTheirKeysAndEachOnce) {
  LockLab lab(3);
  Outcome outcome;
  play_together(lab, kA, {{"b", "a", "\xff", "b", "B"}}, outcome);
  lab.run();
  EXPECT_EQ(outcome.seen.keys, (std::vector<std::string>{"B", "a", "b", "\xff"}));
  EXPECT_EQ(outcome.result.outcome, AcquireOutcome::acquired);
  EXPECT_TRUE(outcome.held_at_the_end);
  EXPECT_EQ(outcome.released, ReleaseOutcome::released);
  EXPECT_EQ(outcome.seen.releases, 4);
}

Task<void> take_again_and_again(Env& env, LockLab& lab) {
  Attempts seen;
  LockClient locks(env, lab.endpoints(), seen);
  const std::vector<std::string> keys = {kLock, "jobs/43"};
  const std::stop_token never;
  while (lab.now() < 20s) {
    const AcquireAllResult all = co_await acquire_all(locks, keys, all_options(60s), never);
    const Instant end = env.now() + 50ms;
    co_await Sleep(env, end);
    co_await all.leases->release();
  }
}

TEST(AcquireAll, WhoTakesThemAgainAndAgainLetsOthersFirst) {
  LockLab lab(1);
  lab.world.process(kA).start([&lab](Env& env) { return take_again_and_again(env, lab); });
  UsePlan waiter;
  waiter.start = 500ms;
  waiter.options = all_options(60s);
  lab.play(lab.b, waiter);
  lab.run();
  EXPECT_LT(lab.b.use().acquired_at, 500ms + 60ms);
}

TEST(AcquireAll, NeedsAKey) {
  LockLab lab(1);
  Outcome outcome;
  play_together(lab, kA, {{}}, outcome);
  lab.run();
  EXPECT_EQ(outcome.result.outcome, AcquireOutcome::invalid);
}

TEST(AcquireAll, AWaitThatCannotBeIsRefusedHoweverTheyAreTaken) {
  for (const std::size_t nodes : {1U, 3U}) {
    for (const Duration wait : {Duration(-1), Duration::min(), Duration::max()}) {
      LockLab lab(nodes);
      Outcome outcome;
      play_together(lab, kA, {{"a", "b"}, all_options(wait)}, outcome);
      lab.run();
      EXPECT_EQ(outcome.result.outcome, AcquireOutcome::invalid);
      const std::string& text = outcome.result.text;
      EXPECT_TRUE(text.ends_with("wait must be 0 to 365 days")) << text;
      EXPECT_TRUE(outcome.seen.keys.empty());
      EXPECT_GT(outcome.seen.failures, 0);
    }
  }
}

TEST(AcquireAll, NoneIsKeptWhenOneCannotBeHad) {
  LockLab lab(3);
  for (history::NodeId node : {kN1, kN2, kN3}) occupy_key(lab, node, "c", 100s);
  Outcome first;
  Together in_vain = {{"a", "b", "c"}, all_options(1s)};
  in_vain.options.min_hold = 8s;  // of what is held
  play_together(lab, kA, in_vain, first);
  Outcome second;
  Together after = {{"a", "b"}, all_options(0s)};
  after.start = 3s;
  play_together(lab, kB, after, second);
  lab.run();
  EXPECT_EQ(first.result.outcome, AcquireOutcome::taken);
  EXPECT_EQ(first.result.text.substr(0, 3), "c: ");
  EXPECT_EQ(second.result.outcome, AcquireOutcome::acquired) << second.result.text;
}

TEST(AcquireAll, TwoInOppositeOrdersDoNotWaitForEachOther) {
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    LockLab lab(3, 0, seed);
    Outcome a, b;
    play_together(lab, kA, {{"x", "y"}}, a);
    play_together(lab, kB, {{"y", "x"}}, b);
    lab.run();
    EXPECT_EQ(a.result.outcome, AcquireOutcome::acquired);
    EXPECT_EQ(b.result.outcome, AcquireOutcome::acquired);
    EXPECT_LT(std::max(a.acquired_at, b.acquired_at), 10s);
    EXPECT_EQ(a.released, ReleaseOutcome::released);
    EXPECT_EQ(b.released, ReleaseOutcome::released);
  }
}

TEST(AcquireAll, EarlyOnesAreRenewedWhileLaterOnesAreWaitedFor) {
  LockLab lab(3);
  for (history::NodeId node : {kN1, kN2, kN3}) occupy_key(lab, node, "y", 25s);
  Outcome outcome;
  play_together(lab, kA, {{"x", "y"}}, outcome);
  lab.run();
  EXPECT_EQ(outcome.result.outcome, AcquireOutcome::acquired) << outcome.result.text;
  EXPECT_GT(outcome.acquired_at, 25s);
  EXPECT_GE(outcome.seen.renewals, 7);
  EXPECT_TRUE(outcome.held_at_the_end);
}

// Not from the first key on: all of them would be given up as soon as they are there.
TEST(AcquireAll, MaxHoldCountsFromWhenAllAreThere) {
  LockLab lab(3);
  for (history::NodeId node : {kN1, kN2, kN3}) occupy_key(lab, node, "y", 10s);
  for (const Duration work : {4s, 6s}) {
    Outcome outcome;
    Together plan = {{"x", "y"}};
    plan.options.max_hold = 5s;
    plan.work = work;
    plan.start = work == 4s ? 0s : 30s;
    play_together(lab, work == 4s ? kA : kB, plan, outcome);
    lab.run(work == 4s ? 30s : 60s);
    EXPECT_EQ(outcome.result.outcome, AcquireOutcome::acquired) << outcome.result.text;
    EXPECT_EQ(outcome.held_at_the_end, work == 4s);
  }
}

TEST(AcquireAll, WhenTheFirstHasEndedBeforeTheLastIsThereAllAreAskedForAgain) {
  LockLab lab(3);
  for (history::NodeId node : {kN1, kN2, kN3}) occupy_key(lab, node, "y", 25s);
  Together plan = {{"x", "y"}};
  plan.options.watchdog = false;
  Outcome outcome;
  play_together(lab, kA, plan, outcome);
  lab.run();
  EXPECT_EQ(outcome.result.outcome, AcquireOutcome::acquired) << outcome.result.text;
  EXPECT_GT(outcome.acquired_at, 25s);
  EXPECT_LT(outcome.acquired_at, 26s);
  EXPECT_TRUE(outcome.held_at_the_end);
  EXPECT_EQ(outcome.released, ReleaseOutcome::released);
}

Task<void> extend_together(Env& env, LockLab& lab, std::vector<std::string> keys, Outcome& outcome,
                           Duration& took) {
  LockClient locks(env, lab.endpoints(), outcome.seen);
  const LockOptions options = all_options(0s);
  const std::stop_token never;
  outcome.result = co_await acquire_all(locks, std::move(keys), options, never);
  const Instant later = env.now() + 1s;
  co_await Sleep(env, later);
  const Duration begun = lab.now();
  outcome.held_at_the_end = co_await outcome.result.leases->extend();
  took = lab.now() - begun;
}

TEST(AcquireAll, ExtendsAllAtTheSameTimeWithinTheirDeadlines) {
  for (const bool hangs : {false, true}) {
    LockLab lab(1);
    std::vector<std::string> keys;
    for (int i = 0; i < 40; ++i) keys.push_back("k" + std::to_string(i));
    Outcome outcome;
    Duration took{};
    lab.world.process(kA).start(
        [&](Env& env) { return extend_together(env, lab, keys, outcome, took); });
    if (hangs) lab.at(900ms, [&lab] { lab.world.server(kN1).pause(); });
    lab.run(5s);
    ASSERT_TRUE(outcome.result.text.empty()) << outcome.result.text;
    EXPECT_EQ(outcome.held_at_the_end, !hangs);
    EXPECT_GT(took, 0s);
    EXPECT_LE(took, 510ms);
  }
}

TEST(AcquireAll, TheWholeIsValidUntilItsFirstLeaseEndsAndReleasesAsItsWorst) {
  LockLab lab(1);
  Together plan = {{"x", "y"}};
  plan.options.watchdog = false;
  plan.work = 3s;
  Outcome outcome;
  play_together(lab, kA, plan, outcome);
  lab.at(1s, [&lab] {
    Command del = {"SET", "y", "thief:1"};
    lab.world.server(1).receive(lab.world.server(1).open_session(9), std::move(del));
  });
  lab.run();
  EXPECT_TRUE(outcome.held_at_the_end);  // nobody has told it
  EXPECT_EQ(outcome.released, ReleaseOutcome::not_owner);
}

TEST(AcquireAll, ASingleInstanceIsAskedOnceForAllOfThem) {
  LockLab lab(1);
  occupy_key(lab, 1, "y", 5s);
  Together plan = {{"x", kLock, "y"}};
  plan.options.fencing = true;
  Outcome outcome;
  play_together(lab, kA, plan, outcome);
  lab.run(3s);
  EXPECT_EQ(outcome.seen.renewals, 0);  // none is held while "y" is waited for
  lab.run();
  EXPECT_EQ(outcome.result.outcome, AcquireOutcome::acquired) << outcome.result.text;
  EXPECT_GT(outcome.acquired_at, 5s);
  EXPECT_TRUE(outcome.held_at_the_end);
  EXPECT_EQ(outcome.released, ReleaseOutcome::released);
  EXPECT_EQ(outcome.seen.releases, 3);  // nothing was left by the tries that failed
}

TEST(AcquireAll, AReleaseOnASingleInstanceWakesTheWaiter) {
  LockLab lab(1);
  Outcome owner, other_owner, waiter;
  play_together(lab, kA, {{"x"}}, owner);
  Together longer = {{"y"}};
  longer.work = 3s;
  play_together(lab, kB, longer, other_owner);
  Together plan = {{"x", "y", "z"}};
  plan.start = 500ms;
  plan.options.retry = 30s;
  play_together(lab, kC, plan, waiter);
  lab.run();
  EXPECT_EQ(waiter.result.outcome, AcquireOutcome::acquired) << waiter.result.text;
  EXPECT_GT(waiter.acquired_at, 3s);
  EXPECT_LT(waiter.acquired_at, 3500ms);
}

TEST(AcquireAll, ATryThatIsNotAnsweredIsCleanedUpAndDoesNotBlockTheNext) {
  LockLab lab(1);
  Together plan = {{"x", "y"}};
  plan.start = 1s;
  Outcome outcome;
  play_together(lab, kA, plan, outcome);
  lab.at(900ms, [&lab] { lab.world.partition(kA, 1, Direction::to_client, CutMode::hold); });
  lab.at(2s, [&lab] { lab.world.heal(kA, 1); });
  lab.run();
  EXPECT_EQ(outcome.result.outcome, AcquireOutcome::acquired) << outcome.result.text;
  EXPECT_LT(outcome.acquired_at, 3s);
  EXPECT_EQ(outcome.released, ReleaseOutcome::released);
}

TEST(AcquireAll, RivalsForOverlappingSetsOnOneInstanceGetThemInTurn) {
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    LockLab lab(1, 0, seed);
    Outcome a, b, c;
    play_together(lab, kA, {{"x", "y"}}, a);
    play_together(lab, kB, {{"y", "z"}}, b);
    play_together(lab, kC, {{"z", "x"}}, c);
    lab.run();
    for (const Outcome* one : {&a, &b, &c}) {
      EXPECT_EQ(one->result.outcome, AcquireOutcome::acquired);
      EXPECT_EQ(one->released, ReleaseOutcome::released);
      for (const Outcome* other : {&a, &b, &c}) {
        if (one == other) continue;
        const Duration apart = one->acquired_at > other->acquired_at
                                   ? one->acquired_at - other->acquired_at
                                   : other->acquired_at - one->acquired_at;
        EXPECT_GE(apart, 1s);
      }
    }
  }
}

Task<void> take_twice(Env& env, LockLab& lab, Attempts& seen, bool lose, bool& done) {
  LockClient locks(env, lab.endpoints(), seen);
  const std::string key = kLock;
  ReentrantLock lock(locks, key, all_options(0s));
  ReentrantLock other(locks, key, all_options(0s));
  const std::stop_token never;
  const ReleaseOutcome nothing = co_await lock.release();
  EXPECT_EQ(nothing, ReleaseOutcome::not_owner);
  const AcquireResult outer = co_await lock.acquire(never);
  EXPECT_EQ(outer.outcome, AcquireOutcome::acquired);
  const AcquireResult rival = co_await other.acquire(never);
  EXPECT_EQ(rival.outcome, AcquireOutcome::taken);
  EXPECT_EQ(other.depth(), 0);
  if (lose) {
    lab.world.server(1).flush();
    const Instant later = env.now() + 10s;
    co_await Sleep(env, later);
    const AcquireResult inner = co_await lock.acquire(never);
    EXPECT_EQ(inner.outcome, AcquireOutcome::too_late);
    EXPECT_EQ(lock.depth(), 1);
  } else {
    const AcquireResult inner = co_await lock.acquire(never);
    EXPECT_EQ(inner.lease, outer.lease);
    EXPECT_EQ(lock.depth(), 2);
    const ReleaseOutcome one = co_await lock.release();
    EXPECT_EQ(one, ReleaseOutcome::released);
    EXPECT_TRUE(outer.lease->held());
    const ReleaseOutcome two = co_await lock.release();
    EXPECT_EQ(two, ReleaseOutcome::released);
    EXPECT_FALSE(outer.lease->held());
    const AcquireResult again = co_await other.acquire(never);
    EXPECT_EQ(again.outcome, AcquireOutcome::acquired);
  }
  done = true;
}

TEST(ReentrantLock, CountsInTheHandleAndReleasesOnce) {
  LockLab lab(1);
  Attempts seen;
  bool done = false;
  lab.world.process(kA).start([&](Env& env) { return take_twice(env, lab, seen, false, done); });
  lab.run();
  EXPECT_TRUE(done);
  EXPECT_EQ(seen.keys.size(), 3u);  // outer, rival, and the rival's second
  EXPECT_EQ(lab.executed_count("release", kA), 1u);
}

Task<void> retry_release(Env& env, LockLab& lab, std::vector<ReleaseOutcome>& said) {
  Attempts seen;
  LockClient locks(env, lab.endpoints(), seen);
  const std::string key = kLock;
  ReentrantLock lock(locks, key, all_options(0s));
  const std::stop_token never;
  const AcquireResult outer = co_await lock.acquire(never);
  EXPECT_EQ(outer.outcome, AcquireOutcome::acquired);
  const Instant later = env.now() + 2s;
  co_await Sleep(env, later);
  for (int time = 0; time < 2; ++time) {
    const ReleaseOutcome outcome = co_await lock.release();
    said.push_back(outcome);
  }
}

TEST(ReentrantLock, ARetriedReleaseAnswersTheSame) {
  for (const bool answered : {true, false}) {
    LockLab lab(1);
    std::vector<ReleaseOutcome> said;
    lab.world.process(kA).start([&](Env& env) { return retry_release(env, lab, said); });
    if (!answered) {
      lab.at(1s, [&lab] { lab.world.partition(kA, 1, Direction::to_client, CutMode::hold); });
    }
    lab.run();
    const auto outcome = answered ? ReleaseOutcome::released : ReleaseOutcome::unknown;
    EXPECT_EQ(said, std::vector(2, outcome));
  }
}

Task<void> lose_inside(Env& env, LockLab& lab, std::vector<ReleaseOutcome>& said) {
  Attempts seen;
  LockClient locks(env, lab.endpoints(), seen);
  const std::string key = kLock;
  ReentrantLock lock(locks, key, all_options(0s));
  const std::stop_token never;
  for (int time = 0; time < 3; ++time) {
    const AcquireResult result = co_await lock.acquire(never);
    EXPECT_EQ(result.outcome, AcquireOutcome::acquired);
  }
  const ReleaseOutcome before = co_await lock.release();
  said.push_back(before);
  lab.world.server(1).flush();
  const Instant later = env.now() + 10s;
  co_await Sleep(env, later);
  for (int time = 0; time < 2; ++time) {
    const ReleaseOutcome after = co_await lock.release();
    said.push_back(after);
  }
}

TEST(ReentrantLock, AnInnerReleaseTellsThatTheLeaseHasEnded) {
  LockLab lab(1);
  std::vector<ReleaseOutcome> said;
  lab.world.process(kA).start([&](Env& env) { return lose_inside(env, lab, said); });
  lab.run();
  EXPECT_EQ(said, (std::vector{ReleaseOutcome::released, ReleaseOutcome::already_expired,
                               ReleaseOutcome::already_expired}));
  EXPECT_EQ(lab.executed_count("release", kA), 1u);
}

TEST(ReentrantLock, AnInnerSectionDoesNotBeginOnALostLease) {
  LockLab lab(1);
  Attempts seen;
  bool done = false;
  lab.world.process(kA).start([&](Env& env) { return take_twice(env, lab, seen, true, done); });
  lab.run();
  EXPECT_TRUE(done);
}

}  // namespace
}  // namespace holdfast::test
