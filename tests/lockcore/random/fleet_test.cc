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
