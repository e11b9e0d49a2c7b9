// Checks that the search finds known library bugs from lock files alone.
#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>
#include <string>

#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/search/shrink.h"
#include "tests/scenarios/search/search_until.h"

namespace holdfast::search {
namespace {

void expect_rediscovery(const std::string& name, const std::string& group,
                        bool needs_fault = true) {
  const std::string file = HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/libraries/" + name + ".json";
  const auto subject =
      std::get<plan::Subject>(plan::parse_subject(model::read_text_file(file).value(), file));

  std::string key;
  const SearchResult result =
      search_until(subject, 2'000, [&](const auto& one) { return one.slug() == group; }, key);
  ASSERT_NE(key, "");

  const Example shrunk = shrink(subject, result.examples.at(key), [] { return false; });
  std::cout << "found in run " << result.totals.runs << ": "
            << subject.file_text(shrunk.trial).plain;
  EXPECT_EQ(shrunk.finding.slug(), group);
  EXPECT_EQ(subject.parse(shrunk.trial).value().faults.empty(), !needs_fault);
}

TEST(Rediscovery, RedlockMutexWaitsForOneNodeUntilItsKeysExpire) {
  // It states no deadline, so the contract cannot tell this from a pause of its caller.
  expect_rediscovery("redis-semaphore-redlock", "weakness-unchecked-validity");
}

TEST(Rediscovery, Redlock5ReturnsAnExpiredLock) {
  // It counts the validity from its first attempt, so a long wait is enough.
  expect_rediscovery("redlock5", "bug-validity", /*needs_fault=*/false);
}

TEST(Rediscovery, Redlock5DoesNotNotifyAPartitionedHolder) {
  expect_rediscovery("redlock5-using", "bug-loss-notification");
}

}  // namespace
}  // namespace holdfast::search
