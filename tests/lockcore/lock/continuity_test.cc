#include "lockcore/src/lock/continuity.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace holdfast {
namespace {

void confirm(Continuity& held, std::initializer_list<std::size_t> nodes, std::uint64_t round) {
  for (const std::size_t node : nodes) held.confirm(node, round, round);
}

TEST(Continuity, ProofNeedsQuorumWithEarlierConfirmation) {
  Continuity held(5, 3);
  confirm(held, {0, 1, 2}, 0);
  EXPECT_FALSE(held.proven_in(0));
  EXPECT_FALSE(held.proven_in(1));
  confirm(held, {0, 1, 3}, 1);  // Node 3 confirms for the first time.
  EXPECT_FALSE(held.proven_in(1));
  confirm(held, {2}, 1);
  EXPECT_TRUE(held.proven_in(1));
  EXPECT_FALSE(held.proven_in(2));
}

TEST(Continuity, NodeThatLostKeyProvesNothing) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {0, 1}, 1);
  held.mark_absent(1, 1);
  EXPECT_FALSE(held.proven_in(1));
  confirm(held, {2}, 1);
  EXPECT_TRUE(held.proven_in(1));
}

TEST(Continuity, RepairedNodeCountsOnceQuorumSpansGap) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.mark_absent(0, 1);
  held.begin_repair(0, 1);
  held.confirm_repair(0, 1, 1);
  EXPECT_TRUE(held.pending(0));
  confirm(held, {0, 1}, 2);
  EXPECT_FALSE(held.counts(0));  // Node 2 may have lost the key in the meantime.
  confirm(held, {2}, 2);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, RepairedNodesCannotVouchForEachOther) {
  Continuity held(5, 3);
  confirm(held, {0, 1, 2, 3, 4}, 0);
  confirm(held, {2, 3, 4}, 1);
  for (const std::size_t node : {0U, 1U}) {
    held.mark_absent(node, 1);
    held.begin_repair(node, 1);
    held.confirm_repair(node, 1, 1);
  }
  confirm(held, {0, 1, 2, 3}, 2);
  EXPECT_TRUE(held.pending(0));
  EXPECT_TRUE(held.pending(1));
  EXPECT_FALSE(held.proven_in(2));
  // Even in later rounds, only a node that never lost the key completes the proof.
  confirm(held, {0, 1, 2, 3}, 3);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {4}, 4);
  EXPECT_TRUE(held.counts(0));
  EXPECT_TRUE(held.counts(1));
}

TEST(Continuity, IgnoresConfirmationFromBeforeRepair) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.mark_absent(0, 1);
  held.begin_repair(0, 1);
  held.confirm_repair(0, 1, 1);
  confirm(held, {0}, 1);
  confirm(held, {1, 2}, 2);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0}, 2);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, RepairedNodeStaysPendingAfterDenial) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.mark_absent(0, 1);
  held.begin_repair(0, 1);
  held.confirm_repair(0, 1, 1);
  held.mark_absent(0, 2);       // This reply arrives after the repair was sent.
  confirm(held, {0, 1, 2}, 3);  // The key is first seen on node 0 in round 3.
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0, 1}, 4);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {2}, 4);
  EXPECT_TRUE(held.counts(0));
}

// The repair executes after the other nodes confirmed the next round, so that round proves nothing.
TEST(Continuity, ProofNeedsRoundSentAfterRepairArrived) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.mark_absent(0, 1);
  held.begin_repair(0, 1);
  confirm(held, {1, 2}, 2);
  held.confirm(0, 2, 3);  // The reply to round 2 arrives after round 3 was sent.
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0, 1, 2}, 3);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0, 1}, 4);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {2}, 4);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, IgnoresReplyToSupersededRepair) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.mark_absent(0, 1);
  held.begin_repair(0, 1);
  confirm(held, {1, 2}, 2);
  held.mark_absent(0, 2);
  held.begin_repair(0, 2);
  held.confirm_repair(0, 1, 2);
  confirm(held, {1, 2}, 3);
  held.confirm(0, 3, 3);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {1, 2}, 4);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, RepairedNodeContributesToLaterProofs) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.mark_absent(0, 1);
  held.begin_repair(0, 1);
  held.confirm_repair(0, 1, 1);
  confirm(held, {1, 2, 0}, 2);
  held.mark_absent(1, 2);
  EXPECT_FALSE(held.proven_in(2));  // Node 0 counts only from round 2.
  confirm(held, {0, 2}, 3);
  EXPECT_TRUE(held.proven_in(3));
}

}  // namespace
}  // namespace holdfast
