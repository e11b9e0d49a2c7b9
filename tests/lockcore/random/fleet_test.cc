#include "tests/lockcore/random/fleet.h"

#include <gtest/gtest.h>

namespace holdfast::random {
namespace {

TEST(FleetRuns, GrantCostsFewAttemptsWith64Clients) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) EXPECT_EQ(check_contention(seed), "") << seed;
}

TEST(FleetRuns, DepartedWaitersDelayTheNextOnlyBriefly) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed)
    EXPECT_EQ(check_departed_waiters(seed), "") << seed;
}

TEST(FleetRuns, QueueIsNeverMuchWorseThanPolling) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    EXPECT_EQ(check_queue_against_polling(seed), "") << seed;
  }
}

TEST(FleetRuns, NoWaiterStarvesWhateverItsOptions) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    EXPECT_EQ(check_no_waiter_starves(seed), "") << seed;
  }
}

TEST(FleetRuns, ConnectionsStayBounded) {
  for (std::uint64_t seed = 31; seed <= 42; ++seed) {
    EXPECT_EQ(check_connections_stay_bounded(seed), "") << seed;
  }
}

TEST(FleetRuns, MajorityOfSentinelsLeadsToTheMaster) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    EXPECT_EQ(check_master_is_found(seed), "") << seed;
  }
}

TEST(FleetRuns, ClientNeverReturnsToAReplacedMaster) {
  for (std::uint64_t seed = 61; seed <= 120; ++seed) {
    EXPECT_EQ(check_replaced_master_is_avoided(seed), "") << seed;
  }
}

TEST(FleetRuns, OnlyOneSideOfASplitGetsLocks) {
  for (std::uint64_t seed = 1; seed <= 64; ++seed) {
    EXPECT_EQ(check_split_has_one_side(seed), "") << seed;
  }
}

TEST(FleetRuns, MaintenanceCostsNoLeaseAndOnlyAShortPause) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    EXPECT_EQ(check_maintenance_keeps_locks(seed), "") << seed;
  }
}

TEST(FleetRuns, LeaseThatNoReplicaHasEndsBeforeAFailover) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    EXPECT_EQ(check_unreplicated_lease_ends_in_time(seed), "") << seed;
  }
}

TEST(FleetRuns, ReleasedKeyDoesNotComeBackAfterAFailover) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    EXPECT_EQ(check_released_key_stays_away(seed), "") << seed;
  }
}

TEST(FleetRuns, NewClientWaitsOutAProvenRestart) {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    EXPECT_EQ(check_restart_is_waited_out(seed), "") << seed;
  }
}

TEST(FleetRuns, WaitersForAHungReplicaGiveUpInTime) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    EXPECT_EQ(check_waiters_give_up_in_time(seed), "") << seed;
  }
}

TEST(FleetRuns, TicketThatArrivesTwiceGivesOneHolder) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) EXPECT_EQ(check_hand_over(seed), "") << seed;
}

TEST(FleetRuns, TicketThatSplitsTheVoteLosesNoJob) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    EXPECT_EQ(check_split_hand_over(seed), "") << seed;
  }
}

}  // namespace
}  // namespace holdfast::random
