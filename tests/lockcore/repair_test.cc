// Setting the key again on nodes that lost it.
#include <gtest/gtest.h>

#include "tests/lockcore/lock_lab.h"

namespace holdfast::test {
namespace {

// Renewals at 3 s, 6 s ...
UsePlan repair_plan(bool repair, Duration work = 30s) {
  UsePlan plan;
  plan.options.ttl = 9s;
  plan.options.request_timeout = 250ms;
  plan.options.repair = repair;
  plan.work = work;
  return plan;
}

void flush_at(LockLab& lab, Duration when, history::NodeId node) {
  lab.at(when, [&lab, node] { lab.world.server(node).flush(); });
}

std::vector<history::NodeId> nodes_with_key(LockLab& lab) {
  std::vector<history::NodeId> nodes;
  for (std::size_t i = 1; i <= lab.endpoints().size(); ++i) {
    const auto node = static_cast<history::NodeId>(i);
    bool there = lab.holds(node, lab.a.all(Kind::acquired).at(0).token);
    for (const auto& sent : lab.a.all(Kind::repair_sent)) {
      there = there || lab.holds(node, sent.token);
    }
    if (there) nodes.push_back(node);
  }
  return nodes;
}

// What A sends to n1 from 10 ms after its second renewal, whose answers take 20 ms, comes 2 s
// later: the command that sets the key again (the scripts are known by then, with fencing also that
// one).
void hold_up_the_repair_of_n1(LockLab& lab, Duration length = 2s) {
  lab.on_point(kA, Failpoint::before_renew, 2, [&lab, length] {
    for (history::NodeId node : {kN1, kN2, kN3}) {
      lab.world.delay(kA, node, Direction::to_client, 20ms);
    }
    lab.at(lab.now() + 10ms,
           [&lab, length] { lab.world.delay(kA, 1, Direction::to_server, length); });
    lab.at(lab.now() + 100ms, [&lab] { lab.world.delay(kA, 1, Direction::to_server, 0s); });
    return FailpointAction::proceed;
  });
}

TEST(Repair, TheNextRenewalGivesTheKeyBack) {
  LockLab lab(5);
  lab.play(lab.a, repair_plan(true));
  flush_at(lab, 2s, kN1);
  flush_at(lab, 2s, kN4);
  lab.run(3500ms);
  ASSERT_EQ(lab.a.count(Kind::repair_sent), 2u);
  EXPECT_EQ(nodes_with_key(lab).size(), 5u);
  const auto sent = lab.a.all(Kind::repair_sent);
  EXPECT_EQ(sent[0].token.substr(0, 33), lab.a.all(Kind::acquired)[0].token.substr(0, 33));
  EXPECT_NE(sent[0].token, lab.a.all(Kind::acquired)[0].token);
  EXPECT_NE(sent[0].token, sent[1].token);
  lab.run();
  EXPECT_EQ(lab.a.count(Kind::lost), 0u);
  EXPECT_EQ(lab.a.count(Kind::repair_sent), 2u);
  EXPECT_EQ(lab.a.use().released, ReleaseOutcome::released);
  EXPECT_TRUE(nodes_with_key(lab).empty());  // also of the repaired nodes
}

TEST(Repair, ALockOutlivesTheLossOfAllItsKeysInTurn) {
  for (const bool repair : {true, false}) {
    LockLab lab(3);
    lab.play(lab.a, repair_plan(repair));
    flush_at(lab, 2s, kN1);
    flush_at(lab, 8s, kN2);
    flush_at(lab, 14s, kN3);
    lab.run();
    EXPECT_EQ(lab.a.count(Kind::lost), repair ? 0u : 1u);
    EXPECT_EQ(lab.a.count(Kind::repair_sent), repair ? 3u : 0u);
  }
}

TEST(Repair, NothingIsRepairedWhenAQuorumHasLostTheKey) {
  LockLab lab(3);
  lab.play(lab.a, repair_plan(true));
  flush_at(lab, 2s, kN1);
  flush_at(lab, 2s, kN2);
  lab.run();
  ASSERT_EQ(lab.a.count(Kind::lost), 1u);
  EXPECT_EQ(lab.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
  EXPECT_EQ(lab.a.count(Kind::repair_sent), 0u);
}

TEST(Repair, NothingIsTakenFromAnotherOwner) {
  LockLab lab(3);
  lab.play(lab.a, repair_plan(true));
  lab.at(2s, [&lab] { lab.occupy(kN1); });
  lab.run(20s);
  EXPECT_EQ(lab.a.count(Kind::repair_sent), 0u);
  EXPECT_EQ(lab.a.count(Kind::lost), 0u);
  EXPECT_TRUE(lab.holds(kN1, "somebody-else:1"));
}

// n1 loses its key at 5 s. The command that sets it again, after 6 s, is held up. n2 loses its key
// at 6.5 s, and B gets n1 and n2 and releases them. Then n1 is A's again.
TEST(Repair, AHandOverInTheGapIsNoticed) {
  LockLab lab(3);
  UsePlan of_a = repair_plan(true);
  of_a.options.fencing = true;
  lab.play(lab.a, of_a);
  hold_up_the_repair_of_n1(lab);
  flush_at(lab, 5s, kN1);
  flush_at(lab, 6500ms, kN2);
  UsePlan of_b = repair_plan(true, 100ms);
  of_b.start = 7s;
  lab.play(lab.b, of_b);
  lab.run(8500ms);
  ASSERT_TRUE(lab.b.use().ok());
  EXPECT_EQ(lab.b.use().released, ReleaseOutcome::released);
  ASSERT_EQ(lab.a.count(Kind::repair_sent), 1u);
  EXPECT_LT(lab.a.all(Kind::repair_sent)[0].when, 6100ms);
  EXPECT_TRUE(lab.holds(kN1, lab.a.all(Kind::repair_sent)[0].token));  // arrived after B
  EXPECT_EQ(lab.a.count(Kind::lost), 0u);
  lab.run(10s);
  ASSERT_EQ(lab.a.count(Kind::lost), 1u);
  EXPECT_EQ(lab.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
}

// The same; but the command is held up longer than until the others have confirmed the third
// renewal, of 9 s, and the hand-over is after that.
TEST(Repair, AHandOverBehindTheNextConfirmationsIsNoticed) {
  LockLab lab(3);
  UsePlan of_a = repair_plan(true);
  of_a.options.fencing = true;
  lab.play(lab.a, of_a);
  hold_up_the_repair_of_n1(lab, 4s);
  flush_at(lab, 5s, kN1);
  flush_at(lab, 9200ms, kN2);
  UsePlan of_b = repair_plan(true, 100ms);
  of_b.start = 9300ms;
  lab.play(lab.b, of_b);
  lab.run(10500ms);
  ASSERT_TRUE(lab.b.use().ok());
  EXPECT_EQ(lab.b.use().released, ReleaseOutcome::released);
  ASSERT_EQ(lab.a.count(Kind::repair_sent), 1u);
  EXPECT_TRUE(lab.holds(kN1, lab.a.all(Kind::repair_sent)[0].token));  // arrived after B
  EXPECT_EQ(lab.a.count(Kind::lost), 0u);
  lab.run(13s);
  ASSERT_EQ(lab.a.count(Kind::lost), 1u);
  EXPECT_EQ(lab.a.all(Kind::lost)[0].loss, LossReason::quorum_lost);
}

// The command that sets the key again is held up for 2 s; at 6.5 s the owner gives the lock up.
TEST(Repair, ASetThatArrivesAfterTheLossIsReleased) {
  LockLab lab(3);
  UsePlan plan = repair_plan(true, 60s);
  plan.options.fencing = true;
  plan.options.max_hold = 6500ms;
  hold_up_the_repair_of_n1(lab);
  lab.play(lab.a, plan);
  flush_at(lab, 5s, kN1);
  lab.run(7900ms);
  ASSERT_EQ(lab.a.count(Kind::lost), 1u);
  ASSERT_EQ(lab.a.count(Kind::repair_sent), 1u);
  const std::string token = lab.a.all(Kind::repair_sent)[0].token;
  EXPECT_FALSE(lab.holds(kN1, token));
  lab.run(8030ms);
  EXPECT_TRUE(lab.holds(kN1, token));
  lab.run(9s);
  EXPECT_FALSE(lab.holds(kN1, token));
}

}  // namespace
}  // namespace holdfast::test
