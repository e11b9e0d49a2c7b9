#include "scenarios/src/analysis/batch_runner.h"

#include <gtest/gtest.h>

#include <set>
#include <stdexcept>

namespace holdfast::analysis {
namespace {

struct RunNumbers {
  std::multiset<std::uint64_t> all;
  void add(const RunNumbers& other) { all.insert(other.all.begin(), other.all.end()); }
};

TEST(BatchRunner, EachRunHappensOnceForAnyShardsAndJobs) {
  for (const std::uint64_t runs : {0U, 1U, 2U, 12U, 13U}) {
    std::multiset<std::uint64_t> expected;
    for (std::uint64_t i = 0; i < runs; ++i) expected.insert(i);
    const auto list = [runs](Share share) {
      RunNumbers numbers;
      for (std::uint64_t i = 0; i < share.size(runs); ++i) numbers.all.insert(share[i]);
      return numbers;
    };

    for (const std::uint64_t shards : {1U, 3U, 20U}) {
      for (const unsigned jobs : {1U, 4U, 20U}) {
        RunNumbers seen;
        for (std::uint64_t k = 0; k < shards; ++k)
          seen.add(run_batch(runs, {k, shards}, jobs, list));
        EXPECT_EQ(seen.all, expected) << shards << " shards, " << jobs << " jobs";
      }
    }
  }
}

TEST(BatchRunner, ShareOfTheLargestBatchDoesNotOverflow) {
  EXPECT_EQ(Share().size(UINT64_MAX), UINT64_MAX);
  EXPECT_EQ((Share{1, 2}.size(UINT64_MAX)), UINT64_MAX / 2);
}

TEST(BatchRunner, ExceptionOfAnyThreadReachesTheCaller) {
  const auto fail_last = [](Share share) {
    if (share.first == 3) throw std::runtime_error("failed");
    return RunNumbers();
  };
  EXPECT_THROW(run_batch(4, {}, 4, fail_last), std::runtime_error);
}

}  // namespace
}  // namespace holdfast::analysis
