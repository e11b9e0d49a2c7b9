// Possible overlaps, found in what clients were told.
#include "scenarios/serve/overlap_detector.h"

#include <gtest/gtest.h>

namespace holdfast::serve {
namespace {

constexpr Nanos kSecond = 1'000'000'000;

InferredLease lease(const std::string& token, ClientNumber client, Nanos told, Nanos until,
                    history::NodeId master = 1) {
  return {master, "jobs/42", token, client, told * kSecond, until * kSecond};
}

const std::string kA = "token-of-a", kB = "token-of-b";

TEST(Leases, TwoHoldersAtOneTimeOverlap) {
  OverlapDetector detector(1);
  EXPECT_FALSE(detector.acquired(lease(kA, 1, 0, 10)));
  const auto overlap = detector.acquired(lease(kB, 2, 4, 12));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kA);
  EXPECT_EQ(overlap->second.client, 2U);
  EXPECT_EQ(overlap->until, 10 * kSecond);
}

TEST(Leases, AnOverlapIsToldOnce) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  EXPECT_TRUE(detector.acquired(lease(kB, 2, 4, 12)));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 5, 13)));
}

TEST(Leases, AHandOverIsNone) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.let_go(1, "jobs/42", kA, 1);
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 12)));
  detector.deleted(1, "jobs/42", kB, 2, 5 * kSecond);
  EXPECT_FALSE(detector.acquired(lease(kA, 1, 6, 16)));
}

TEST(Leases, TheEndOfTheTtlIsNone) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 10, 20)));
}

TEST(Leases, WhatClocksMayDriftIsNone) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  InferredLease early = lease(kB, 2, 0, 20);
  early.told = 10 * kSecond - 90'000'000;  // 0.9 % of the TTL
  EXPECT_FALSE(detector.acquired(early));
  OverlapDetector other(1);
  other.acquired(lease(kA, 1, 0, 10));
  early.told = 10 * kSecond - 110'000'000;
  EXPECT_TRUE(other.acquired(early));
}

TEST(Leases, ARenewalCounts) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.renewed(lease(kA, 1, 5, 15));
  const auto overlap = detector.acquired(lease(kB, 2, 12, 22));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->until, 15 * kSecond);
}

TEST(Leases, TheSameTokenIsTheSameHolderUnlessItIsAConstant) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  EXPECT_FALSE(detector.acquired(lease(kA, 2, 4, 14)));
  OverlapDetector constant(1);
  constant.acquired(lease("1", 1, 0, 10));
  EXPECT_TRUE(constant.acquired(lease("1", 2, 4, 14)));
}

TEST(Leases, ALateDelOfItsOwnDoesNotReleaseAnothers) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.acquired(lease(kB, 2, 11, 21));
  detector.deleted(1, "jobs/42", kB, 1, 12 * kSecond);  // A's own, long over
  const auto overlap = detector.acquired(lease("token-of-c", 3, 13, 23));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kB);
  ASSERT_EQ(overlap->losses.size(), 1U);
  EXPECT_NE(overlap->losses[0].why.find("client 1 deleted the key"), std::string::npos);
}

TEST(Leases, ADelOfSomebodyUnknownIsTakenForTheHoldersRelease) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.deleted(1, "jobs/42", kA, 7, 2 * kSecond);
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14)));
}

TEST(Leases, SaysHowTheServersLostIt) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.lost(1, "jobs/42", kA, 3 * kSecond, "n1 was flushed");
  const auto overlap = detector.acquired(lease(kB, 2, 4, 14));
  ASSERT_TRUE(overlap);
  ASSERT_EQ(overlap->losses.size(), 1U);
  EXPECT_EQ(overlap->losses[0].why, "n1 was flushed");
  EXPECT_EQ(overlap->losses[0].at, 3 * kSecond);
}

TEST(Leases, MastersOfDifferentLocksHaveNothingToDoWithEachOther) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10, 1));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 2)));
}

TEST(Leases, OverAQuorumBothMustHaveIt) {
  OverlapDetector detector(2);  // of 3
  detector.acquired(lease(kA, 1, 0, 10, 1));
  detector.acquired(lease(kA, 1, 0, 10, 2));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 3)));
  const auto overlap = detector.acquired(lease(kB, 2, 4, 14, 2));  // n2 had lost A's
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kA);

  OverlapDetector one_of_three(2);
  one_of_three.acquired(lease(kA, 1, 0, 10, 1));
  one_of_three.acquired(lease(kB, 2, 4, 14, 3));
  EXPECT_FALSE(one_of_three.acquired(lease(kB, 2, 4, 14, 2)));
}

TEST(Leases, OverAQuorumTheLossesCountWhereTheSecondGotIt) {
  OverlapDetector detector(3);  // of 5
  for (history::NodeId node = 1; node <= 5; ++node) {
    const InferredLease one = lease(kA, 1, 0, 10, node);
    detector.acquired(one);
    EXPECT_EQ(detector.completes(one), node == 3);
  }
  detector.lost(1, "jobs/42", kA, kSecond, "n1 went down");
  detector.lost(5, "jobs/42", kA, 3 * kSecond, "n5 was flushed");
  detector.lost(4, "jobs/42", kA, 2 * kSecond, "n4 went down");
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 4)));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 5)));
  detector.lost(3, "jobs/42", kA, 4 * kSecond, "n3 was flushed");
  const auto overlap = detector.acquired(lease(kB, 2, 5, 15, 3));
  ASSERT_TRUE(overlap);
  ASSERT_EQ(overlap->losses.size(), 3U);
  EXPECT_EQ(overlap->losses[0].why, "n4 went down");
  EXPECT_EQ(overlap->losses[1].why, "n5 was flushed");
  EXPECT_EQ(overlap->losses[2].why, "n3 was flushed");
}

// The others may not have heard of it.
TEST(Leases, OverAQuorumWhoGivesItBackAnywhereHasStopped) {
  OverlapDetector detector(2);  // of 3
  for (history::NodeId node = 1; node <= 3; ++node) detector.acquired(lease(kA, 1, 0, 10, node));
  detector.released(1, "jobs/42", kA, 7);  // by another connection of the same
  detector.lost(2, "jobs/42", kA, 2 * kSecond, "n2 was flushed");
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 1)));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 2)));
}

// It was an earlier try with the same token that it gave back.
TEST(Leases, OverAQuorumWhoGoesOnHasNotStopped) {
  OverlapDetector detector(2);  // of 3
  for (history::NodeId node = 1; node <= 3; ++node) detector.acquired(lease(kA, 1, 0, 20, node));
  detector.released(3, "jobs/42", kA, 1);
  detector.acquired(lease(kA, 1, 1, 21, 3));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 1)));
  EXPECT_TRUE(detector.acquired(lease(kB, 2, 4, 14, 2)));
}

// Who finds it gone on one has a quorum still, and so has he of whom another deletes one key.
TEST(Leases, OverAQuorumOneMissingKeyIsNoRelease) {
  for (const bool is_deleted : {false, true}) {
    OverlapDetector detector(2);  // of 3
    for (history::NodeId node = 1; node <= 3; ++node) detector.acquired(lease(kA, 1, 0, 10, node));
    if (is_deleted) {
      detector.deleted(1, "jobs/42", kA, 7, kSecond);
    } else {
      detector.missed(1, "jobs/42", 1);
    }
    detector.lost(2, "jobs/42", kA, 2 * kSecond, "n2 was flushed");
    EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 1)));
    EXPECT_TRUE(detector.acquired(lease(kB, 2, 4, 14, 2))) << is_deleted;
  }
}

// The answer came when the lease was over and another had the lock.
TEST(Leases, ALeaseThatBeginsAnewMayOverlap) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 1));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 2, 12)));
  EXPECT_TRUE(detector.renewed(lease(kA, 1, 3, 20)));
  EXPECT_FALSE(detector.renewed(lease(kA, 1, 4, 21))) << "it is the same one";
}

}  // namespace
}  // namespace holdfast::serve
