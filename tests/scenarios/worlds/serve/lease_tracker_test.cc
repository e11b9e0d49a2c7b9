#include "scenarios/src/worlds/serve/lease_tracker.h"

#include <gtest/gtest.h>

#include "scenarios/src/worlds/serve/lease_history.h"

namespace holdfast::serve {
namespace {

constexpr Nanos kSecond = 1'000'000'000;

InferredLease lease(const std::string& token, ClientNumber client, Nanos granted_at, Nanos until,
                    history::NodeId master = 1) {
  return {master, "jobs/42", token, client, granted_at * kSecond, until * kSecond};
}

const std::string kA = "token-of-a", kB = "token-of-b";

// Passes each new holder to the checker, without any recorded events.
std::optional<PossibleOverlap> checked(const Holders& holders) {
  LeaseHistory history(1);
  for (const char* node : {"n1", "n2", "n3", "n4", "n5"}) {
    history.base().setup.nodes.push_back(
        {static_cast<history::NodeId>(history.base().nodes.intern(node))});
  }
  return history.check(holders);
}

TEST(LeaseHistory, MemoryDoesNotGrowWithTheNumberOfEvents) {
  LeaseHistory leases(1);
  for (int i = 0; i < 50'000; ++i) {
    leases.add_node_event({.at = i, .kind = history::Kind::link_up, .node = 1});
    for (const std::string& token : {kA, std::to_string(i)}) {
      leases.add_key_event({{0, "job"}, token},
                           {.at = i, .kind = history::Kind::key_set, .node = 1});
    }
    leases.prune([](const auto& key) { return key.second == kA; });
  }
  EXPECT_LT(leases.stored_events(), 10'000U);
}

TEST(LeaseTracker, ReportsTwoConcurrentHolders) {
  LeaseTracker tracker(1);
  EXPECT_FALSE(checked(tracker.acquired(lease(kA, 1, 0, 10))));
  const auto overlap = checked(tracker.acquired(lease(kB, 2, 4, 12)));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kA);
  EXPECT_EQ(overlap->second.client, 2U);
  EXPECT_EQ(overlap->first.until, 10 * kSecond);
}

TEST(LeaseTracker, ReportsAnOverlapOnce) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  EXPECT_TRUE(checked(tracker.acquired(lease(kB, 2, 4, 12))));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 5, 13))));
}

TEST(LeaseTracker, IgnoresAcquireAfterRelease) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  tracker.relinquish(1, "jobs/42", kA, 1);
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 12))));
  tracker.deleted(1, "jobs/42", kB, 2);
  EXPECT_FALSE(checked(tracker.acquired(lease(kA, 1, 6, 16))));
}

TEST(LeaseTracker, IgnoresAcquireAfterExpiry) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 10, 20))));
}

TEST(LeaseTracker, AllowsForClockDrift) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  InferredLease early = lease(kB, 2, 0, 20);
  early.granted_at = 10 * kSecond - 90'000'000;  // 0.9 % of the TTL
  EXPECT_FALSE(checked(tracker.acquired(early)));
  LeaseTracker other(1);
  other.acquired(lease(kA, 1, 0, 10));
  early.granted_at = 10 * kSecond - 110'000'000;
  EXPECT_TRUE(checked(other.acquired(early)));
}

TEST(LeaseTracker, RenewalExtendsTheLease) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  tracker.renewed(lease(kA, 1, 5, 15));
  const auto overlap = checked(tracker.acquired(lease(kB, 2, 12, 22)));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.until, 15 * kSecond);
}

TEST(LeaseTracker, EqualTokensMeanOneHolderUnlessShort) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  EXPECT_FALSE(checked(tracker.acquired(lease(kA, 2, 4, 14))));
  LeaseTracker constant(1);
  constant.acquired(lease("1", 1, 0, 10));
  EXPECT_TRUE(checked(constant.acquired(lease("1", 2, 4, 14))));
}

TEST(LeaseTracker, LateDelDoesNotEndAnotherClientsLease) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  tracker.acquired(lease(kB, 2, 11, 21));
  tracker.deleted(1, "jobs/42", kB, 1);  // A deletes B's key.
  const auto overlap = checked(tracker.acquired(lease("token-of-c", 3, 13, 23)));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kB);
}

TEST(LeaseTracker, DelFromUnknownClientCountsAsRelease) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10));
  tracker.deleted(1, "jobs/42", kA, 7);
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14))));
}

TEST(LeaseTracker, MastersAreIndependentWithoutQuorum) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 10, 1));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 2))));
}

TEST(LeaseTracker, BothHoldersNeedAQuorum) {
  LeaseTracker tracker(2);  // Three masters.
  tracker.acquired(lease(kA, 1, 0, 10, 1));
  tracker.acquired(lease(kA, 1, 0, 10, 2));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 3))));
  const auto overlap = checked(tracker.acquired(lease(kB, 2, 4, 14, 2)));  // n2 lost A's key.
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->first.token, kA);

  LeaseTracker one_of_three(2);
  one_of_three.acquired(lease(kA, 1, 0, 10, 1));
  one_of_three.acquired(lease(kB, 2, 4, 14, 3));
  EXPECT_FALSE(checked(one_of_three.acquired(lease(kB, 2, 4, 14, 2))));
}

TEST(LeaseTracker, OverlapStartsWhenTheSecondQuorumIsComplete) {
  LeaseTracker tracker(3);  // Five masters.
  for (history::NodeId node = 1; node <= 5; ++node) {
    const InferredLease one = lease(kA, 1, 0, 10, node);
    tracker.acquired(one);
    EXPECT_EQ(tracker.completes_quorum(one), node == 3);
  }
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 4))));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 5))));
  const auto overlap = checked(tracker.acquired(lease(kB, 2, 5, 15, 3)));
  ASSERT_TRUE(overlap);
  EXPECT_EQ(overlap->second.granted_at, 5 * kSecond);
}

TEST(LeaseTracker, ReleaseOnOneMasterEndsTheLock) {
  LeaseTracker tracker(2);  // Three masters.
  for (history::NodeId node = 1; node <= 3; ++node) tracker.acquired(lease(kA, 1, 0, 10, node));
  tracker.released(1, "jobs/42", kA, 7);  // A uses another connection.
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 1))));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 2))));
}

TEST(LeaseTracker, CleanupOfAnEarlierAttemptDoesNotEndTheLock) {
  LeaseTracker tracker(2);  // Three masters.
  for (history::NodeId node = 1; node <= 3; ++node) tracker.acquired(lease(kA, 1, 0, 20, node));
  tracker.released(3, "jobs/42", kA, 1);
  tracker.acquired(lease(kA, 1, 1, 21, 3));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 1))));
  EXPECT_TRUE(checked(tracker.acquired(lease(kB, 2, 4, 14, 2))));
}

TEST(LeaseTracker, OneMissingKeyDoesNotEndAQuorumLock) {
  for (const bool is_deleted : {false, true}) {
    LeaseTracker tracker(2);  // Three masters.
    for (history::NodeId node = 1; node <= 3; ++node) tracker.acquired(lease(kA, 1, 0, 10, node));
    if (is_deleted) {
      tracker.deleted(1, "jobs/42", kA, 7);
    } else {
      tracker.missed(1, "jobs/42", 1);
    }
    EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 4, 14, 1))));
    EXPECT_TRUE(checked(tracker.acquired(lease(kB, 2, 4, 14, 2)))) << is_deleted;
  }
}

TEST(LeaseTracker, RenewalAfterExpiryCanOverlap) {
  LeaseTracker tracker(1);
  tracker.acquired(lease(kA, 1, 0, 1));
  EXPECT_FALSE(checked(tracker.acquired(lease(kB, 2, 2, 12))));
  EXPECT_TRUE(checked(tracker.renewed(lease(kA, 1, 3, 20))));
  EXPECT_FALSE(checked(tracker.renewed(lease(kA, 1, 4, 21)))) << "the overlap was already reported";
}

}  // namespace
}  // namespace holdfast::serve
