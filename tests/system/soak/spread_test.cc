// What a replica's taking over may cost.
#include "tests/system/soak/spread.h"

#include <gtest/gtest.h>

namespace holdfast::soak {
namespace {

void expect_lost(const Lost& lost, std::int64_t above, std::int64_t up_to) {
  EXPECT_EQ(lost.above, above);
  EXPECT_EQ(lost.up_to, up_to);
}

TEST(SoakSpread, WhatAnotherReplicaHadMayBeLost) {
  Spread spread;
  spread.reached("n2", 5);
  spread.reached("n3", 7);
  expect_lost(spread.taken_over_by("n2"), 5, 7);
  expect_lost(spread.taken_over_by("n3"), 5, 5);  // its 6 and 7 were the first master's
}

TEST(SoakSpread, AReplicaThatDiedMayHaveHadAll) {
  Spread spread;
  spread.reached("n2", 5);
  spread.may_have_reached(8);
  spread.reached("n3", 0);
  expect_lost(spread.taken_over_by("n2"), 5, 8);
}

TEST(SoakSpread, NobodyHasAnythingOfAMasterThatBeginsAnew) {
  Spread spread;
  spread.reached("n2", 5);
  spread.begins_anew();
  expect_lost(spread.taken_over_by("n2"), 0, 0);
}

}  // namespace
}  // namespace holdfast::soak
