// Tests LockOptions::replicas (WAIT).
#include <gtest/gtest.h>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

UsePlan plan_of(Duration work, int replicas) {
  UsePlan plan;
  plan.options.ttl = 9s;
  plan.options.request_timeout = 500ms;
  plan.options.replicas = replicas;
  plan.work = work;
  return plan;
}

TEST(Replicas, AcquiredKeyIsOnReplica) {
  LockFixture fixture(1, 1);
  fixture.start_client(fixture.a, plan_of(20s, 1));
  fixture.run(1s);
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_TRUE(fixture.holds(kN2, fixture.a.all(Kind::acquired)[0].token));
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_GE(fixture.a.count(Kind::renewed), 6u);
}

TEST(Replicas, MissingAckFailsAndCleansUp) {
  LockFixture fixture(1, 1);
  fixture.link(kN2).hold_stream(true);
  fixture.start_client(fixture.a, plan_of(20s, 1));
  fixture.run(3s);
  EXPECT_EQ(fixture.a.use().outcome(), AcquireOutcome::no_replica_ack);
  EXPECT_EQ(fixture.a.use().acquired->replicas_acknowledged, 0);
  EXPECT_LE(fixture.a.use().acquired_at, 500ms);
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::attempt_sent)[0].token), 0u);
  EXPECT_EQ(fixture.a.count(Kind::quorum_counted), 0u);
}

TEST(Replicas, TooFewAcksFailAndAreReported) {
  LockFixture fixture(1, 2);
  fixture.link(3).hold_stream(true);
  fixture.start_client(fixture.a, plan_of(20s, 2));
  fixture.run(3s);
  EXPECT_EQ(fixture.a.use().outcome(), AcquireOutcome::no_replica_ack);
  EXPECT_EQ(fixture.a.use().acquired->replicas_acknowledged, 1);
  EXPECT_EQ(fixture.a.use().acquired->text,
            "n1: 1 of 2 replicas confirmed in time; restore them, or lower "
            "the option `replicas`");

  LockFixture enough(1, 2);
  enough.link(3).hold_stream(true);
  enough.start_client(enough.a, plan_of(1s, 1));
  enough.run(3s);
  EXPECT_TRUE(enough.a.use().ok());
}

TEST(Replicas, UnacknowledgedRenewalDoesNotExtendLease) {
  LockFixture fixture(1, 1);
  UsePlan plan = plan_of(20s, 1);
  plan.abort_on_loss = true;
  fixture.start_client(fixture.a, plan);
  fixture.at(1s, [&] { fixture.link(kN2).hold_stream(true); });
  fixture.run();
  const auto acquired = fixture.a.all(Kind::acquired).at(0);
  const auto lost = fixture.a.all(Kind::lost).at(0);
  EXPECT_EQ(lost.loss, LossReason::expired);
  EXPECT_EQ(lost.when, acquired.when + acquired.left);
  EXPECT_GE(fixture.executed_count("extend", kA), 2u);  // The master did extend the key.
  EXPECT_EQ(fixture.a.count(Kind::renewed), 0u);
  EXPECT_GE(fixture.a.count(Kind::renewal_failed), 1u);
}

TEST(Replicas, RenewalNeedsNoAckWithoutConfirmRenewals) {
  LockFixture fixture(1, 1);
  UsePlan plan = plan_of(20s, 1);
  plan.options.confirm_renewals = false;
  fixture.start_client(fixture.a, plan);
  fixture.at(1s, [&] { fixture.link(kN2).hold_stream(true); });
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_GE(fixture.a.count(Kind::renewed), 6u);
}

TEST(Replicas, ValidityIsCheckedAfterWait) {
  LockFixture fixture(1, 1);
  fixture.link(kN2).hold_stream(true);
  fixture.at(200ms, [&] { fixture.link(kN2).hold_stream(false); });
  UsePlan plan = plan_of(1s, 1);
  plan.options.request_timeout = 1s;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  ASSERT_TRUE(fixture.a.use().ok());
  EXPECT_GE(fixture.a.all(Kind::validity_checked).at(0).when, 200ms);
  const auto sent = fixture.a.all(Kind::attempt_sent).at(0);
  const auto checked = fixture.a.all(Kind::validity_checked).at(0);
  // Validity is still measured from the send time.
  EXPECT_EQ(checked.when + checked.left, sent.when + 9s - 92ms);
}

// The release queues behind a renewal's WAIT. Closing the connection would make Redis discard it.
TEST(Replicas, AReleaseThatIsLateBehindAWaitIsStillExecuted) {
  LockFixture fixture(1, 1);
  fixture.start_client(fixture.a, plan_of(6200ms, 1));
  fixture.at(5900ms, [&] {
    fixture.world.partition(kA, kN1, Direction::to_server, PartitionMode::buffer);
  });
  fixture.at(9s, [&] { fixture.world.heal(kA, kN1); });
  fixture.run(11s);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::unknown);
  EXPECT_LE(fixture.a.use().released_at, 6750ms);
  EXPECT_EQ(fixture.executed_count("extend", kA), 2u);
  EXPECT_EQ(fixture.nodes_holding(fixture.a.all(Kind::acquired)[0].token), 0u);
}

Task<void> count_clients(Env& env, Endpoint node, std::vector<Duration> times,
                         std::vector<int>& counts) {
  const auto connection = env.connect(node, Role::commands);
  const Instant start = env.now();
  for (const Duration time : times) {
    co_await Sleep(env, start + time);
    Command info = {"INFO", "clients"};
    const Instant soon = env.now() + 1s;
    const CallResult result = co_await Call(*connection, std::move(info), soon);
    const std::string field = "connected_clients:";
    const std::size_t at = result.reply.text.find(field);
    counts.push_back(
        at == std::string::npos ? -1 : std::stoi(result.reply.text.substr(at + field.size())));
  }
}

// Each failed acquire keeps a connection open for its unanswered release.
TEST(Replicas, ConnectionsToPausedNodeAreBounded) {
  LockFixture fixture(1, 1);
  UsePlan plan = plan_of(0s, 1);
  plan.options.ttl = 600s;
  plan.options.request_timeout = 50ms;
  plan.options.retry = 1ms;
  plan.options.max_extra_connections = 64;
  plan.times = 500;
  plan.linger = 1min;
  fixture.start_client(fixture.a, plan);
  fixture.at(1ms, [&] { fixture.world.server(kN1).pause(); });
  fixture.at(40s, [&] { fixture.world.server(kN1).resume(); });
  std::vector<int> counts;
  const std::vector<Duration> when = {40s + 1ms, 45s};
  const Endpoint node = fixture.endpoints()[0];
  fixture.world.process(kB).start([&](Env& env) { return count_clients(env, node, when, counts); });
  fixture.run(50s);
  ASSERT_EQ(counts.size(), 2u);
  EXPECT_GT(counts[0], 20);
  EXPECT_LT(counts[0], 80);
  EXPECT_LT(counts[1], 20);  // The connections close soon after the node resumes.
}

TEST(Replicas, AShortCleanupBudgetDoesNotKeepTheOwnerFromReleasing) {
  LockFixture fixture(1, 1);
  UsePlan plan = plan_of(1s, 0);
  plan.options.cleanup_budget = 1us;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
}

}  // namespace
}  // namespace holdfast::test
