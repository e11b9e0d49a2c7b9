// Tests which grants a failover can lose.
#include "tests/lockcore/soak/replica_progress.h"

#include <gtest/gtest.h>

namespace holdfast::soak {
namespace {

void expect_lost(const TokenRange& lost, std::int64_t above, std::int64_t up_to) {
  EXPECT_EQ(lost.above, above);
  EXPECT_EQ(lost.up_to, up_to);
}

TEST(SoakReplicaProgress, GrantsOnlyOnAnotherReplicaAreLost) {
  ReplicaProgress progress;
  progress.reached("n2", 5);
  progress.reached("n3", 7);
  expect_lost(progress.promote("n2"), 5, 7);
  expect_lost(progress.promote("n3"), 5, 5);  // Tokens 6 and 7 came from the first master.
}

TEST(SoakReplicaProgress, CrashedReplicaMayHaveAcknowledgedEverything) {
  ReplicaProgress progress;
  progress.reached("n2", 5);
  progress.may_have_reached(8);
  progress.reached("n3", 0);
  expect_lost(progress.promote("n2"), 5, 8);
}

TEST(SoakReplicaProgress, EmptyRestartResetsProgress) {
  ReplicaProgress progress;
  progress.reached("n2", 5);
  progress.reset();
  expect_lost(progress.promote("n2"), 0, 0);
}

}  // namespace
}  // namespace holdfast::soak
