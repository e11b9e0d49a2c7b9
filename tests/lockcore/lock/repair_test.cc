// Tests restoring the key on nodes that lost it.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_fixture.h"

namespace holdfast::test {
namespace {

// Returns a plan that renews every 3 s.
UsePlan repair_plan(bool repair, Duration work = 30s) {
  UsePlan plan;
  plan.options.ttl = 9s;
  plan.options.request_timeout = 250ms;
  plan.options.repair = repair;
  plan.work = work;
  return plan;
}

void flush_at(LockFixture& fixture, Duration when, history::NodeId node) {
  fixture.at(when, [&fixture, node] { fixture.world.server(node).flush(); });
}

std::vector<history::NodeId> nodes_with_key(LockFixture& fixture) {
  std::vector<history::NodeId> nodes;
  for (std::size_t i = 1; i <= fixture.endpoints().size(); ++i) {
    const auto node = static_cast<history::NodeId>(i);
    bool there = fixture.holds(node, fixture.a.all(Kind::acquired).at(0).token);
    for (const auto& sent : fixture.a.all(Kind::repair_sent)) {
      there = there || fixture.holds(node, sent.token);
    }
    if (there) nodes.push_back(node);
  }
  return nodes;
}

// Delays the repair that A sends to n1 after its second renewal by `length`. The renewal itself
// reaches n1 on time.
void delay_repair_of_n1(LockFixture& fixture, Duration length = 2s) {
  fixture.on_failpoint(kA, Failpoint::before_renew, 2, [&fixture, length] {
    for (history::NodeId node : {kN1, kN2, kN3}) {
      fixture.world.delay(kA, node, Direction::to_client, 20ms);
    }
    fixture.at(fixture.now() + 10ms,
               [&fixture, length] { fixture.world.delay(kA, 1, Direction::to_server, length); });
    fixture.at(fixture.now() + 100ms,
               [&fixture] { fixture.world.delay(kA, 1, Direction::to_server, 0s); });
    return FailpointAction::proceed;
  });
}

TEST(Repair, NextRenewalRestoresKey) {
  LockFixture fixture(5);
  fixture.start_client(fixture.a, repair_plan(true));
  flush_at(fixture, 2s, kN1);
  flush_at(fixture, 2s, kN4);
  fixture.run(3500ms);
  ASSERT_EQ(fixture.a.count(Kind::repair_sent), 2u);
  EXPECT_EQ(nodes_with_key(fixture).size(), 5u);
  const auto sent = fixture.a.all(Kind::repair_sent);
  EXPECT_EQ(sent[0].token.substr(0, 33), fixture.a.all(Kind::acquired)[0].token.substr(0, 33));
  EXPECT_NE(sent[0].token, fixture.a.all(Kind::acquired)[0].token);
  EXPECT_NE(sent[0].token, sent[1].token);
  fixture.run();
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_EQ(fixture.a.count(Kind::repair_sent), 2u);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  EXPECT_TRUE(nodes_with_key(fixture).empty());  // The repaired keys are released too.
}

TEST(Repair, LockSurvivesRollingKeyLoss) {
  for (const bool repair : {true, false}) {
    LockFixture fixture(3);
    fixture.start_client(fixture.a, repair_plan(repair));
    flush_at(fixture, 2s, kN1);
    flush_at(fixture, 8s, kN2);
    flush_at(fixture, 14s, kN3);
    fixture.run();
    EXPECT_EQ(fixture.a.count(Kind::lost), repair ? 0u : 1u);
    EXPECT_EQ(fixture.a.count(Kind::repair_sent), repair ? 3u : 0u);
  }
}

TEST(Repair, NothingIsRepairedWhenAQuorumHasLostTheKey) {
  LockFixture fixture(3);
  fixture.start_client(fixture.a, repair_plan(true));
  flush_at(fixture, 2s, kN1);
  flush_at(fixture, 2s, kN2);
  fixture.run();
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
  EXPECT_EQ(fixture.a.count(Kind::repair_sent), 0u);
}

TEST(Repair, DoesNotOverwriteAnotherOwner) {
  LockFixture fixture(3);
  fixture.start_client(fixture.a, repair_plan(true));
  fixture.at(2s, [&fixture] { fixture.occupy(kN1); });
  fixture.run(20s);
  EXPECT_EQ(fixture.a.count(Kind::repair_sent), 0u);
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  EXPECT_TRUE(fixture.holds(kN1, "other-owner:1"));
}

// n1 loses the key at 5 s, and its repair at 6 s is delayed. n2 loses the key at 6.5 s. B acquires
// and releases both nodes before the repair arrives.
TEST(Repair, DetectsOtherOwnerDuringGap) {
  LockFixture fixture(3);
  UsePlan of_a = repair_plan(true);
  of_a.options.fencing = true;
  fixture.start_client(fixture.a, of_a);
  delay_repair_of_n1(fixture);
  flush_at(fixture, 5s, kN1);
  flush_at(fixture, 6500ms, kN2);
  UsePlan of_b = repair_plan(true, 100ms);
  of_b.start = 7s;
  fixture.start_client(fixture.b, of_b);
  fixture.run(8500ms);
  ASSERT_TRUE(fixture.b.use().ok());
  EXPECT_EQ(fixture.b.use().released, ReleaseOutcome::released);
  ASSERT_EQ(fixture.a.count(Kind::repair_sent), 1u);
  EXPECT_LT(fixture.a.all(Kind::repair_sent)[0].when, 6100ms);
  // The repair arrived after B's release.
  EXPECT_TRUE(fixture.holds(kN1, fixture.a.all(Kind::repair_sent)[0].token));
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  fixture.run(10s);
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
}

// Here the repair is delayed past the renewal at 9 s, and B acquires after that renewal.
TEST(Repair, DetectsOtherOwnerAfterNextRenewal) {
  LockFixture fixture(3);
  fixture.keep_stalled_connections();
  UsePlan of_a = repair_plan(true);
  of_a.options.fencing = true;
  fixture.start_client(fixture.a, of_a);
  delay_repair_of_n1(fixture, 4s);
  flush_at(fixture, 5s, kN1);
  flush_at(fixture, 9200ms, kN2);
  UsePlan of_b = repair_plan(true, 100ms);
  of_b.start = 9300ms;
  fixture.start_client(fixture.b, of_b);
  fixture.run(10500ms);
  ASSERT_TRUE(fixture.b.use().ok());
  EXPECT_EQ(fixture.b.use().released, ReleaseOutcome::released);
  ASSERT_EQ(fixture.a.count(Kind::repair_sent), 1u);
  // The repair arrived after B's release.
  EXPECT_TRUE(fixture.holds(kN1, fixture.a.all(Kind::repair_sent)[0].token));
  EXPECT_EQ(fixture.a.count(Kind::lost), 0u);
  fixture.run(13s);
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  EXPECT_EQ(fixture.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
}

// The repair is delayed until 8 s. The client replaces that connection and releases at 7 s.
TEST(Repair, ASetThatAReplacedConnectionDeliversIsReleased) {
  LockFixture fixture(3);
  UsePlan plan = repair_plan(true, 7s);
  plan.options.fencing = true;
  delay_repair_of_n1(fixture);
  fixture.start_client(fixture.a, plan);
  flush_at(fixture, 5s, kN1);
  fixture.run(7900ms);
  const std::size_t before = fixture.executed_count("acquire", kA);
  EXPECT_EQ(fixture.a.use().released, ReleaseOutcome::released);
  fixture.run(9s);
  EXPECT_EQ(fixture.executed_count("acquire", kA), before + 1);
  EXPECT_FALSE(fixture.holds(kN1, fixture.a.all(Kind::repair_sent).at(0).token));
}

// The repair is delayed until 8 s, but max_hold ends the lease at 6.5 s.
TEST(Repair, ASetThatArrivesAfterTheLossIsReleased) {
  LockFixture fixture(3);
  fixture.keep_stalled_connections();
  UsePlan plan = repair_plan(true, 60s);
  plan.options.fencing = true;
  plan.options.max_hold = 6500ms;
  delay_repair_of_n1(fixture);
  fixture.start_client(fixture.a, plan);
  flush_at(fixture, 5s, kN1);
  fixture.run(7900ms);
  ASSERT_EQ(fixture.a.count(Kind::lost), 1u);
  ASSERT_EQ(fixture.a.count(Kind::repair_sent), 1u);
  const std::string token = fixture.a.all(Kind::repair_sent)[0].token;
  EXPECT_FALSE(fixture.holds(kN1, token));
  fixture.run(8030ms);
  EXPECT_TRUE(fixture.holds(kN1, token));
  fixture.run(9s);
  EXPECT_FALSE(fixture.holds(kN1, token));
}

}  // namespace
}  // namespace holdfast::test
