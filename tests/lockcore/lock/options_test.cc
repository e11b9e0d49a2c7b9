#include <gtest/gtest.h>

#include <functional>
#include <string>

#include <holdfast/lock_client.h>

#include "lockcore/src/lock/resolved_options.h"

namespace holdfast {
namespace {

using std::chrono::days;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Refused {
  std::string name;
  std::function<void(LockOptions&)> modify;
  std::size_t nodes;
  std::string expected;
};

TEST(Options, TheDefaultsAreValidForOneInstanceAndForSeveral) {
  EXPECT_EQ(validate_options("jobs/42", {}, 1), "");
  EXPECT_EQ(validate_options("jobs/42", {}, 5), "");
}

TEST(Options, ErrorNamesInvalidOption) {
  const std::vector<Refused> table = {
      {"no nodes", [](LockOptions&) {}, 0, "node"},
      {"too many nodes", [](LockOptions&) {}, 17, "16"},
      {"no ttl", [](LockOptions& o) { o.ttl = Duration::zero(); }, 1, "ttl"},
      {"negative ttl", [](LockOptions& o) { o.ttl = -seconds(10); }, 1, "ttl"},
      {"short ttl", [](LockOptions& o) { o.ttl = microseconds(9'999); }, 1, "ttl"},
      {"long ttl", [](LockOptions& o) { o.ttl = days(365) + seconds(1); }, 1, "ttl"},
      {"maximum duration", [](LockOptions& o) { o.ttl = Duration::max(); }, 1, "ttl"},
      {"wait", [](LockOptions& o) { o.wait = Duration::max(); }, 1, "wait"},
      {"negative wait", [](LockOptions& o) { o.wait = -seconds(1); }, 1, "wait"},
      {"no retry", [](LockOptions& o) { o.retry = Duration::zero(); }, 1, "retry"},
      {"jitter", [](LockOptions& o) { o.retry_jitter = 1.5; }, 1, "retry_jitter"},
      {"request timeout 0", [](LockOptions& o) { o.request_timeout = Duration(); }, 1,
       "request_timeout"},
      {"request timeout ttl", [](LockOptions& o) { o.request_timeout = o.ttl; }, 1,
       "request_timeout"},
      {"drift rate", [](LockOptions& o) { o.drift_ppm = 1'000'000; }, 1, "drift_ppm"},
      {"drift exceeds ttl", [](LockOptions& o) { o.drift_ppm = 400'000; }, 1, "drift"},
      {"min validity", [](LockOptions& o) { o.min_validity = o.ttl; }, 1, "min_validity"},
      {"negative min validity", [](LockOptions& o) { o.min_validity = -seconds(1); }, 1, "min_val"},
      {"replicas of a quorum", [](LockOptions& o) { o.replicas = 1; }, 3, "replicas"},
      {"negative replicas", [](LockOptions& o) { o.replicas = -1; }, 1, "replicas"},
      {"max hold", [](LockOptions& o) { o.max_hold = Duration::zero(); }, 1, "max_hold"},
      {"min hold", [](LockOptions& o) { o.min_hold = o.ttl + seconds(1); }, 1, "min_hold"},
      {"endless max hold", [](LockOptions& o) { o.max_hold = Duration::max(); }, 1, "max_hold"},
      {"cleanup", [](LockOptions& o) { o.cleanup_budget = Duration(); }, 1, "cleanup_budget"},
      {"endless cleanup", [](LockOptions& o) { o.cleanup_budget = Duration::max(); }, 1, "cleanup"},
  };
  for (const auto& refused : table) {
    LockOptions options;
    refused.modify(options);
    EXPECT_NE(validate_options("jobs/42", options, refused.nodes).find(refused.expected),
              std::string::npos)
        << refused.name << ": " << validate_options("jobs/42", options, refused.nodes);
  }
  EXPECT_NE(validate_options("", {}, 1), "");
  EXPECT_EQ(validate_options(std::string(kMaxKeyBytes, 'k'), {}, 1), "");
  EXPECT_NE(validate_options(std::string(kMaxKeyBytes + 1, 'k'), {}, 1), "");
}

TEST(Options, BoundsAreInclusive) {
  LockOptions options;
  options.ttl = milliseconds(10);
  EXPECT_EQ(validate_options("k", options, 1), "");
  options.ttl = days(365);
  EXPECT_EQ(validate_options("k", options, 1), "");
}

TEST(ResolvedOptions, DefaultRequestTimeoutIsClampedFractionOfTtl) {
  LockOptions options;
  options.ttl = milliseconds(10);
  EXPECT_EQ(ResolvedOptions(options, 1).request_timeout, milliseconds(5));
  options.ttl = seconds(2);
  EXPECT_EQ(ResolvedOptions(options, 1).request_timeout, milliseconds(400));
  EXPECT_EQ(ResolvedOptions(options, 3).request_timeout, milliseconds(100));
  options.ttl = seconds(30);
  EXPECT_EQ(ResolvedOptions(options, 1).request_timeout, seconds(2));
  EXPECT_EQ(ResolvedOptions(options, 3).request_timeout, milliseconds(250));
  options.request_timeout = seconds(1);
  EXPECT_EQ(ResolvedOptions(options, 1).request_timeout, seconds(1));
}

TEST(ResolvedOptions, ComputesDefaultDriftAndMinValidity) {
  LockOptions options;
  options.ttl = seconds(10);
  const ResolvedOptions resolved(options, 1);
  EXPECT_EQ(resolved.drift, milliseconds(102));
  EXPECT_EQ(resolved.min_validity, milliseconds(204));
}

TEST(ResolvedOptions, RoundsTtlDownToMilliseconds) {
  LockOptions options;
  options.ttl = microseconds(10'999);
  const ResolvedOptions resolved(options, 1);
  EXPECT_EQ(resolved.ttl, milliseconds(10));
  EXPECT_EQ(resolved.ttl_ms, "10");
}

TEST(ResolvedOptions, AQuorumIsTheMajority) {
  EXPECT_EQ(ResolvedOptions({}, 1).quorum, 1u);
  EXPECT_EQ(ResolvedOptions({}, 2).quorum, 2u);
  EXPECT_EQ(ResolvedOptions({}, 3).quorum, 2u);
  EXPECT_EQ(ResolvedOptions({}, 4).quorum, 3u);
  EXPECT_EQ(ResolvedOptions({}, 5).quorum, 3u);
}

TEST(ResolvedOptions, ConfirmRenewalsControlsWait) {
  LockOptions options;
  options.replicas = 2;
  EXPECT_EQ(ResolvedOptions(options, 1).on_acquire.replicas, 2);
  EXPECT_EQ(ResolvedOptions(options, 1).on_renewal.replicas, 2);
  options.confirm_renewals = false;
  EXPECT_EQ(ResolvedOptions(options, 1).on_acquire.replicas, 2);
  EXPECT_EQ(ResolvedOptions(options, 1).on_renewal.replicas, 0);
}

TEST(BackOff, StaysWithinJitterRange) {
  const Duration retry = milliseconds(200);
  EXPECT_EQ(jittered(retry, 0.5, 0), milliseconds(100));
  Duration shortest = retry;
  Duration longest = retry;
  for (std::uint64_t random = 1; random < 1000; ++random) {
    const Duration pause = jittered(retry, 0.5, random * 0x9E3779B97F4A7C15u);
    shortest = std::min(shortest, pause);
    longest = std::max(longest, pause);
    ASSERT_GE(pause, milliseconds(100));
    ASSERT_LE(pause, milliseconds(300));
  }
  EXPECT_LT(shortest, milliseconds(110));
  EXPECT_GT(longest, milliseconds(290));
  EXPECT_EQ(jittered(retry, 0.0, 12345), retry);
  EXPECT_GE(jittered(days(365), 1.0, ~std::uint64_t{0}), Duration::zero());
}

}  // namespace
}  // namespace holdfast
