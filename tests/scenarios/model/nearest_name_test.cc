#include "scenarios/src/model/text/nearest_name.h"

#include <gtest/gtest.h>

namespace holdfast::model {
namespace {

const std::vector<std::string> kKnown{"ttl", "watchdog", "retry", "replicas"};

TEST(NearestName, CountsChangesInsertionsDeletionsAndSwaps) {
  EXPECT_EQ(edit_distance("", "abc"), 3U);
  EXPECT_EQ(edit_distance("abc", "abc"), 0U);
  EXPECT_EQ(edit_distance("abc", "acb"), 1U);
  EXPECT_EQ(edit_distance("abc", "axc"), 1U);
  EXPECT_EQ(edit_distance("kitten", "sitting"), 3U);
}

TEST(NearestName, CorrectsTypos) {
  EXPECT_EQ(nearest_name("ttll", kKnown), "ttl");
  EXPECT_EQ(nearest_name("watchdgo", kKnown), "watchdog");
  EXPECT_EQ(nearest_name("replica", kKnown), "replicas");
}

TEST(NearestName, IsEmptyWithoutCloseMatch) {
  EXPECT_EQ(nearest_name("fencing", kKnown), "");
  EXPECT_EQ(nearest_name("x", kKnown), "");
  EXPECT_EQ(nearest_name("x", {"y"}), "");
}

TEST(NearestName, SuggestionFallsBackToFullList) {
  EXPECT_EQ(suggestion("ttll", kKnown), "; did you mean \"ttl\"?");
  EXPECT_EQ(suggestion("fencing", kKnown), "; expected one of: ttl, watchdog, retry, replicas");
  EXPECT_EQ(suggestion("fencing", {}), "");
}

TEST(OptionSynonyms, MapOtherLibrariesNamesToLockOptions) {
  EXPECT_EQ(equivalent_lock_option("wait_replicas"), "replicas");
  EXPECT_EQ(equivalent_lock_option("leaseTime"), "ttl");
  EXPECT_EQ(equivalent_lock_option("timeout"), "ttl");
  EXPECT_EQ(equivalent_lock_option("blocking_timeout"), "wait");
  EXPECT_EQ(equivalent_lock_option("waitTime"), "wait");
  EXPECT_EQ(equivalent_lock_option("lockWatchdogTimeout"), "watchdog");
  EXPECT_EQ(equivalent_lock_option("auto-renewal"), "watchdog");
  EXPECT_EQ(equivalent_lock_option("retryDelay"), "retry");
  EXPECT_EQ(equivalent_lock_option("driftFactor"), "drift_ppm");
  EXPECT_EQ(equivalent_lock_option("colour"), "");
  EXPECT_EQ(equivalent_lock_option(""), "");
}

}  // namespace
}  // namespace holdfast::model
