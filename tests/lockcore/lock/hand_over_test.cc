// Tests passing a blocking Lock to another process, on a FakeRedis.
#include <gtest/gtest.h>

#include <stdexcept>

#include <holdfast/lock.h>

#include "lockcore/src/blocking/client_core.h"
#include "scenarios/examples/library/ticket_worker.h"
#include "sim/fake_redis.h"

namespace holdfast::hand_over_test {
namespace {

using namespace std::chrono_literals;

struct HandOver : testing::Test {
  std::string new_ticket() { return LockGuard(sender).hand_over(); }
  bool deliver(const std::string& ticket) {
    return handle(receiver, ticket, [this] { return ++runs > 0; });
  }
  TakeOverOutcome outcome_of(const std::string& ticket) {
    const TakeOverResult result = receiver.take_over(ticket);
    return result.outcome;
  }

  sim::FakeRedis redis;
  Client client = redis.make_client(), worker = redis.make_client();
  Lock sender{client, "stock", {.fencing = true}}, receiver{worker, "stock", {.fencing = true}};
  int runs = 0;
};

TEST_F(HandOver, ReceiverOfATicketGetsANewLeaseAndTheSameToken) {
  LockGuard guard(sender);
  const std::int64_t token = guard.fencing_token();
  const std::string ticket = guard.hand_over();
  EXPECT_FALSE(guard || sender.held());
  EXPECT_THROW(static_cast<void>(sender.extend()), LockError);
  EXPECT_FALSE(sender.try_lock());

  redis.advance(25s);
  TakeOverResult result = receiver.take_over(ticket);
  ASSERT_EQ(result.outcome, TakeOverOutcome::acquired) << result.text;
  EXPECT_EQ(result.guard.fencing_token(), token);
  EXPECT_GT(result.guard.valid_for(), 29s);
  EXPECT_EQ(sender.take_over(ticket).outcome, TakeOverOutcome::try_later);
  redis.advance(60s);
  result.guard.mark_done();
  EXPECT_THROW(static_cast<void>(result.guard.hand_over()), LockError);
  EXPECT_EQ(result.guard.unlock().outcome, ReleaseOutcome::released);
  EXPECT_EQ(outcome_of(ticket), TakeOverOutcome::used);
}

TEST_F(HandOver, RejectsMisuse) {
  Lock lock(client, "job");
  EXPECT_THROW(static_cast<void>(LockGuard().hand_over()), LockError);
  EXPECT_THROW(LockGuard(lock).mark_done(), LockError);
  EXPECT_THROW(static_cast<void>(Lock::recursive(client, "job").take_over("")), LockError);
  const std::string ticket = LockGuard(lock).hand_over();
  const std::string id = ticket.substr(0, ticket.find(':'));
  for (const std::string& bad : {std::string(), std::string("job"), ticket + "\n", ticket.substr(1),
                                 id + ":/0", id + ":0/0"}) {
    EXPECT_EQ(lock.take_over(bad).outcome, TakeOverOutcome::invalid) << bad;
  }
  Lock fenced(client, "job", {.fencing = true});
  EXPECT_EQ(fenced.take_over(ticket).outcome, TakeOverOutcome::invalid);
  EXPECT_THROW(static_cast<void>(Lock(client, "other").take_over(ticket)), LockError);

  TakeOverResult result = lock.take_over(ticket);
  ASSERT_EQ(result.outcome, TakeOverOutcome::acquired);
  redis.pause(client, 60s);
  redis.advance(60s);
  EXPECT_THROW(static_cast<void>(result.guard.hand_over()), LockError);
  EXPECT_TRUE(lock.try_lock());
}

TEST_F(HandOver, RefusesTicketsOfOtherVersionsAndNamesNewerOnes) {
  const std::string ticket = new_ticket();
  const std::string unversioned = ticket.substr(ticket.find('/', 3) + 1);
  const TakeOverResult newer = receiver.take_over("v2/" + unversioned);
  EXPECT_EQ(newer.outcome, TakeOverOutcome::invalid);
  EXPECT_NE(newer.text.find("newer version"), std::string::npos) << newer.text;
  EXPECT_EQ(outcome_of(unversioned), TakeOverOutcome::invalid);
}

TEST_F(HandOver, FinishedJobIsSkippedAndLateJobRuns) {
  const std::string first = new_ticket();
  EXPECT_TRUE(deliver(first));
  const std::string second = new_ticket();
  redis.advance(31s);
  EXPECT_TRUE(deliver(first));
  EXPECT_EQ(runs, 1);
  EXPECT_TRUE(deliver(second));
  EXPECT_EQ(runs, 2);

  redis.advance(25h);
  EXPECT_TRUE(redis.call({"KEYS", "*"}).elements.empty());
}

// The server executes the take-over after the worker has given up.
TEST_F(HandOver, JobRunsAfterAnOutage) {
  const std::string ticket = new_ticket();
  EXPECT_FALSE(receiver.try_lock());
  redis.server().pause();
  EXPECT_FALSE(deliver(ticket));
  redis.server().resume();
  redis.advance(1s);
  EXPECT_TRUE(deliver(ticket));
  EXPECT_EQ(runs, 1);
}

TEST_F(HandOver, JobRunsAgainIfItsWorkerLostTheLease) {
  const std::string ticket = new_ticket();
  LockGuard guard = std::move(sender.take_over(ticket).guard);
  guard.mark_done();
  redis.pause(client, 40s);
  EXPECT_FALSE(deliver(ticket));
  redis.advance(40s);
  guard.unlock();
  EXPECT_TRUE(deliver(ticket));
  EXPECT_EQ(runs, 1);
}

TEST_F(HandOver, JobRunsAgainAfterAnException) {
  const std::string ticket = new_ticket();
  EXPECT_THROW(handle(receiver, ticket, []() -> bool { throw std::range_error("job"); }),
               std::range_error);
  EXPECT_TRUE(deliver(ticket));
  EXPECT_EQ(runs, 1);
}

TEST_F(HandOver, JobRunsAgainUnlessItWasMarkedAsDone) {
  const std::string ticket = new_ticket();
  EXPECT_FALSE(handle(receiver, ticket, [] { return false; }));
  EXPECT_TRUE(deliver(ticket));
  EXPECT_EQ(runs, 1);
}

TEST_F(HandOver, JobRunsAgainIfItsWorkerLostTheKeyUnawares) {
  for (const Command& loss : {Command{"DEL", "stock"}, Command{"SET", "stock", "x", "EX", "1"}}) {
    const std::string ticket = new_ticket();
    EXPECT_FALSE(handle(receiver, ticket, [&] { return !redis.call(loss).is_error(); }));
    EXPECT_TRUE(deliver(ticket));
  }
  EXPECT_EQ(runs, 2);
}

TEST_F(HandOver, TicketIsMarkedIfOnlyTheReleaseScriptIsCached) {
  EXPECT_TRUE(deliver(new_ticket()));
  const std::string ticket = new_ticket();
  EXPECT_TRUE(handle(receiver, ticket, [&] {
    redis.call({"SCRIPT", "FLUSH"});
    Lock other(worker, "other");
    LockGuard(other).unlock();
    return true;
  }));
  EXPECT_EQ(outcome_of(ticket), TakeOverOutcome::used);
}

TEST_F(HandOver, TicketWithALoweredTokenLeavesTheLockAlone) {
  const std::string ticket = new_ticket();
  EXPECT_EQ(outcome_of(ticket.substr(0, ticket.size() - 1)), TakeOverOutcome::expired);
  redis.advance(1s);
  EXPECT_EQ(outcome_of(ticket), TakeOverOutcome::acquired);
}

TEST_F(HandOver, PermanentRefusalMakesTicketsInvalidAndWarnsOnce) {
  const std::string ticket = new_ticket();
  EXPECT_FALSE(receiver.try_lock());
  redis.server().inject_error(0, "LOADING Redis is loading the dataset in memory", false);
  EXPECT_EQ(outcome_of(ticket), TakeOverOutcome::try_later);
  EXPECT_TRUE(worker.warnings().empty());

  redis.server().inject_error(0, "NOPERM No permissions to access a key", false);
  EXPECT_EQ(outcome_of(ticket), TakeOverOutcome::invalid);
  EXPECT_EQ(outcome_of(std::string(32, 'a') + ":1/1"), TakeOverOutcome::invalid);
  EXPECT_EQ(worker.warnings().size(), 1U);
}

TEST_F(HandOver, AlteredFencingTokenIsNeverAdopted) {
  const std::string ticket = new_ticket();
  EXPECT_EQ(outcome_of(ticket + "0"), TakeOverOutcome::expired);
  Lock unfenced(worker, "stock");
  EXPECT_THROW(static_cast<void>(unfenced.take_over(ticket + "0").guard.fencing_token()),
               LockError);

  std::string truncated = new_ticket();
  truncated.pop_back();
  EXPECT_EQ(outcome_of(truncated), TakeOverOutcome::expired);
}

// A ticket arrives after a second, while the test waits for the same Lock.
struct HandOverPastWaiter : HandOver {
  void SetUp() override {
    redis.after(1s, [this, ticket = new_ticket()] {
      guard = std::move(receiver.take_over(ticket).guard);
      EXPECT_TRUE(guard);
      EXPECT_LT(redis.elapsed(), 1100ms);
    });
  }

  LockGuard guard;
};

TEST_F(HandOverPastWaiter, WaiterGetsTheLockNext) {
  redis.after(3s, [&] { guard.unlock(); });
  ASSERT_TRUE(receiver.try_lock_for(10s));
  EXPECT_EQ(redis.elapsed() / 1s, 3);
  EXPECT_EQ(receiver.unlock().outcome, ReleaseOutcome::released);
}

TEST_F(HandOverPastWaiter, WaiterThatGivesUpLeavesTheReceiverItsLock) {
  EXPECT_FALSE(receiver.try_lock_for(2s));
  EXPECT_NE(receiver.holder_id(), "");
  EXPECT_EQ(guard.unlock().outcome, ReleaseOutcome::released);
  EXPECT_TRUE(receiver.try_lock());
}

TEST_F(HandOverPastWaiter, WaiterStaysOutUntilAReceiverWithoutKeyUnlocks) {
  redis.after(2s, [&] { redis.call({"DEL", "stock"}); });
  redis.after(15s, [&] { guard.unlock(); });
  ASSERT_TRUE(receiver.try_lock_for(20s));
  EXPECT_EQ(redis.elapsed() / 1s, 15);
  EXPECT_FALSE(receiver.lost().stop_requested());
}

TEST_F(HandOver, ReceiverWaitsForALocalHolderWhoseKeyIsLost) {
  LockGuard stale(receiver);
  redis.call({"DEL", "stock"});
  const std::string first = new_ticket();
  EXPECT_FALSE(deliver(first));

  redis.after(1s, [&] { stale.unlock(); });
  EXPECT_EQ(outcome_of(new_ticket()), TakeOverOutcome::acquired);
  EXPECT_FALSE(stale);
  EXPECT_EQ(outcome_of(first), TakeOverOutcome::expired);
}

TEST_F(HandOver, TicketExpiresIfItsKeyIsLostWhileTheReceiverWaits) {
  LockGuard stale(receiver);
  redis.call({"DEL", "stock"});
  const std::string ticket = new_ticket();
  redis.after(1s, [&] { redis.call({"DEL", "stock"}); });
  redis.after(2s, [&] { stale.unlock(); });
  EXPECT_EQ(outcome_of(ticket), TakeOverOutcome::expired);
  EXPECT_FALSE(receiver.held());
  EXPECT_TRUE(deliver(ticket));
  EXPECT_EQ(runs, 1);
}

// The action blocks, so its whole critical section passes before take_over() can go on.
TEST_F(HandOver, ReceiverNeverFollowsALocalHolderWithAHigherToken) {
  const std::string ticket = new_ticket();
  redis.after(50us, [&] {
    redis.advance(1s);
    redis.call({"DEL", "stock"});
    const detail::AsAnotherThread other_thread;
    LockGuard(receiver).unlock();
  });
  EXPECT_EQ(outcome_of(ticket), TakeOverOutcome::expired);
}

}  // namespace
}  // namespace holdfast::hand_over_test
