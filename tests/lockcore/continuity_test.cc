// Which nodes have held the key without a gap.
#include "lockcore/src/lock/continuity.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace holdfast {
namespace {

void confirm(Continuity& held, std::initializer_list<std::size_t> nodes, std::uint64_t round) {
  for (const std::size_t node : nodes) held.confirm(node, round, round);
}

TEST(Continuity, ARoundIsProvenByAQuorumThatHadConfirmedBefore) {
  Continuity held(5, 3);
  confirm(held, {0, 1, 2}, 0);
  EXPECT_FALSE(held.proven_in(0));
  EXPECT_FALSE(held.proven_in(1));
  confirm(held, {0, 1, 3}, 1);  // node 3 for the first time
  EXPECT_FALSE(held.proven_in(1));
  confirm(held, {2}, 1);
  EXPECT_TRUE(held.proven_in(1));
  EXPECT_FALSE(held.proven_in(2));
}

TEST(Continuity, ANodeThatLostTheKeyIsNoWitness) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {0, 1}, 1);
  held.gone(1, 1);
  EXPECT_FALSE(held.proven_in(1));
  confirm(held, {2}, 1);
  EXPECT_TRUE(held.proven_in(1));
}

TEST(Continuity, ARepairedNodeCountsOnceAQuorumHasOutlastedItsGap) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.gone(0, 1);
  held.repaired(0, 1);
  held.set_again(0, 1, 1);
  EXPECT_TRUE(held.pending(0));
  confirm(held, {0, 1}, 2);
  EXPECT_FALSE(held.counts(0));  // node 2 may have been free meanwhile
  confirm(held, {2}, 2);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, NotByTheWordOfOtherRepairedNodes) {
  Continuity held(5, 3);
  confirm(held, {0, 1, 2, 3, 4}, 0);
  confirm(held, {2, 3, 4}, 1);
  for (const std::size_t node : {0U, 1U}) {
    held.gone(node, 1);
    held.repaired(node, 1);
    held.set_again(node, 1, 1);
  }
  confirm(held, {0, 1, 2, 3}, 2);
  EXPECT_TRUE(held.pending(0));
  EXPECT_TRUE(held.pending(1));
  EXPECT_FALSE(held.proven_in(2));
  // Even rounds later only a node that held it all the time closes the gap.
  confirm(held, {0, 1, 2, 3}, 3);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {4}, 4);
  EXPECT_TRUE(held.counts(0));
  EXPECT_TRUE(held.counts(1));
}

TEST(Continuity, AnAnswerFromBeforeTheRepairProvesNothing) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.gone(0, 1);
  held.repaired(0, 1);
  held.set_again(0, 1, 1);
  confirm(held, {0}, 1);
  confirm(held, {1, 2}, 2);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0}, 2);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, ADenialOfARepairedNodeDoesNotMakeItsNextYesCount) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.gone(0, 1);
  held.repaired(0, 1);
  held.set_again(0, 1, 1);
  held.gone(0, 2);  // read after the repair was sent: by a command from before it, or truly
  confirm(held, {0, 1, 2}, 3);  // 0 not before 3
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0, 1}, 4);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {2}, 4);
  EXPECT_TRUE(held.counts(0));
}

// Its key comes later than the others have confirmed the next round: what became of them in between
// only a round tells that is sent when the key is there.
TEST(Continuity, WitnessesFromBeforeTheRepairArrivedProveNothing) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.gone(0, 1);
  held.repaired(0, 1);
  confirm(held, {1, 2}, 2);
  held.confirm(0, 2, 3);  // read when round 3 was sent
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0, 1, 2}, 3);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {0, 1}, 4);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {2}, 4);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, OnlyTheAnswerOfTheLastRepairSaysThatTheKeyIsThere) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.gone(0, 1);
  held.repaired(0, 1);
  confirm(held, {1, 2}, 2);
  held.gone(0, 2);
  held.repaired(0, 2);
  held.set_again(0, 1, 2);
  confirm(held, {1, 2}, 3);
  held.confirm(0, 3, 3);
  EXPECT_FALSE(held.counts(0));
  confirm(held, {1, 2}, 4);
  EXPECT_TRUE(held.counts(0));
}

TEST(Continuity, ARepairedNodeThatCountsIsAWitnessFromThenOn) {
  Continuity held(3, 2);
  confirm(held, {0, 1, 2}, 0);
  confirm(held, {1, 2}, 1);
  held.gone(0, 1);
  held.repaired(0, 1);
  held.set_again(0, 1, 1);
  confirm(held, {1, 2, 0}, 2);
  held.gone(1, 2);
  EXPECT_FALSE(held.proven_in(2));  // 0 counts since round 2, not since 1
  confirm(held, {0, 2}, 3);
  EXPECT_TRUE(held.proven_in(3));
}

}  // namespace
}  // namespace holdfast
