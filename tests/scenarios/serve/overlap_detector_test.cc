#include "scenarios/serve/overlap_detector.h"

#include <gtest/gtest.h>

namespace holdfast::serve {
namespace {

constexpr Nanos kSecond = 1'000'000'000;

InferredLease lease(const std::string& token, ClientNumber client, Nanos granted_at, Nanos until,
                    history::NodeId master = 1) {
  return {master, "jobs/42", token, client, granted_at * kSecond, until * kSecond};
}

const std::string kA = "token-of-a", kB = "token-of-b";

TEST(OverlapDetector, ReportsTwoConcurrentHolders) {
  OverlapDetector detector(1);
  EXPECT_FALSE(detector.acquired(lease(kA, 1, 0, 10)));
  const auto overlap = detector.acquired(lease(kB, 2, 4, 12));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kA);
  EXPECT_EQ(overlap->second.client, 2U);
  EXPECT_EQ(overlap->until, 10 * kSecond);
}

TEST(OverlapDetector, ReportsAnOverlapOnce) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  EXPECT_TRUE(detector.acquired(lease(kB, 2, 4, 12)));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 5, 13)));
}

TEST(OverlapDetector, IgnoresAcquireAfterRelease) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.relinquish(1, "jobs/42", kA, 1);
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 12)));
  detector.deleted(1, "jobs/42", kB, 2, 5 * kSecond);
  EXPECT_FALSE(detector.acquired(lease(kA, 1, 6, 16)));
}

TEST(OverlapDetector, IgnoresAcquireAfterExpiry) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 10, 20)));
}

TEST(OverlapDetector, AllowsForClockDrift) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  InferredLease early = lease(kB, 2, 0, 20);
  early.granted_at = 10 * kSecond - 90'000'000;  // 0.9 % of the TTL
  EXPECT_FALSE(detector.acquired(early));
  OverlapDetector other(1);
  other.acquired(lease(kA, 1, 0, 10));
  early.granted_at = 10 * kSecond - 110'000'000;
  EXPECT_TRUE(other.acquired(early));
}

TEST(OverlapDetector, RenewalExtendsTheLease) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.renewed(lease(kA, 1, 5, 15));
  const auto overlap = detector.acquired(lease(kB, 2, 12, 22));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->until, 15 * kSecond);
}

TEST(OverlapDetector, EqualTokensMeanOneHolderUnlessShort) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  EXPECT_FALSE(detector.acquired(lease(kA, 2, 4, 14)));
  OverlapDetector constant(1);
  constant.acquired(lease("1", 1, 0, 10));
  EXPECT_TRUE(constant.acquired(lease("1", 2, 4, 14)));
}

TEST(OverlapDetector, LateDelDoesNotEndAnotherClientsLease) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.acquired(lease(kB, 2, 11, 21));
  detector.deleted(1, "jobs/42", kB, 1, 12 * kSecond);  // A deletes B's key.
  const auto overlap = detector.acquired(lease("token-of-c", 3, 13, 23));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kB);
  ASSERT_EQ(overlap->losses.size(), 1U);
  EXPECT_NE(overlap->losses[0].reason.find("client 1 deleted the key"), std::string::npos);
}

TEST(OverlapDetector, DelFromUnknownClientCountsAsRelease) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.deleted(1, "jobs/42", kA, 7, 2 * kSecond);
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14)));
}

TEST(OverlapDetector, ReportsHowTheKeyWasLost) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10));
  detector.lost(1, "jobs/42", kA, 3 * kSecond, "n1 was flushed");
  const auto overlap = detector.acquired(lease(kB, 2, 4, 14));
  ASSERT_TRUE(overlap);
  ASSERT_EQ(overlap->losses.size(), 1U);
  EXPECT_EQ(overlap->losses[0].reason, "n1 was flushed");
  EXPECT_EQ(overlap->losses[0].at, 3 * kSecond);
}

TEST(OverlapDetector, MastersAreIndependentWithoutQuorum) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 10, 1));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 2)));
}

TEST(OverlapDetector, BothHoldersNeedAQuorum) {
  OverlapDetector detector(2);  // Three masters.
  detector.acquired(lease(kA, 1, 0, 10, 1));
  detector.acquired(lease(kA, 1, 0, 10, 2));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 3)));
  const auto overlap = detector.acquired(lease(kB, 2, 4, 14, 2));  // n2 lost A's key.
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kA);

  OverlapDetector one_of_three(2);
  one_of_three.acquired(lease(kA, 1, 0, 10, 1));
  one_of_three.acquired(lease(kB, 2, 4, 14, 3));
  EXPECT_FALSE(one_of_three.acquired(lease(kB, 2, 4, 14, 2)));
}

TEST(OverlapDetector, ListsLossesOnlyOnTheSecondHoldersMasters) {
  OverlapDetector detector(3);  // Five masters.
  for (history::NodeId node = 1; node <= 5; ++node) {
    const InferredLease one = lease(kA, 1, 0, 10, node);
    detector.acquired(one);
    EXPECT_EQ(detector.completes_quorum(one), node == 3);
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
  EXPECT_EQ(overlap->losses[0].reason, "n4 went down");
  EXPECT_EQ(overlap->losses[1].reason, "n5 was flushed");
  EXPECT_EQ(overlap->losses[2].reason, "n3 was flushed");
}

TEST(OverlapDetector, ReleaseOnOneMasterEndsTheLock) {
  OverlapDetector detector(2);  // Three masters.
  for (history::NodeId node = 1; node <= 3; ++node) detector.acquired(lease(kA, 1, 0, 10, node));
  detector.released(1, "jobs/42", kA, 7);  // A uses another connection.
  detector.lost(2, "jobs/42", kA, 2 * kSecond, "n2 was flushed");
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 1)));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 2)));
}

TEST(OverlapDetector, CleanupOfAnEarlierAttemptDoesNotEndTheLock) {
  OverlapDetector detector(2);  // Three masters.
  for (history::NodeId node = 1; node <= 3; ++node) detector.acquired(lease(kA, 1, 0, 20, node));
  detector.released(3, "jobs/42", kA, 1);
  detector.acquired(lease(kA, 1, 1, 21, 3));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 4, 14, 1)));
  EXPECT_TRUE(detector.acquired(lease(kB, 2, 4, 14, 2)));
}

TEST(OverlapDetector, OneMissingKeyDoesNotEndAQuorumLock) {
  for (const bool is_deleted : {false, true}) {
    OverlapDetector detector(2);  // Three masters.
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

TEST(OverlapDetector, RenewalAfterExpiryCanOverlap) {
  OverlapDetector detector(1);
  detector.acquired(lease(kA, 1, 0, 1));
  EXPECT_FALSE(detector.acquired(lease(kB, 2, 2, 12)));
  EXPECT_TRUE(detector.renewed(lease(kA, 1, 3, 20)));
  EXPECT_FALSE(detector.renewed(lease(kA, 1, 4, 21))) << "the overlap was already reported";
}

}  // namespace
}  // namespace holdfast::serve
