// Tests how the soak checker finds and explains violations.
#include "tests/lockcore/soak/verdict.h"

#include <gtest/gtest.h>

namespace holdfast::soak {
namespace {

using namespace std::chrono_literals;

Instant at(Duration since_begin) { return Instant(100s + since_begin); }

GrantRecord grant(const std::string& name, Duration requested_at, Duration acquired_at,
                  Duration valid_until, std::int64_t token = 0) {
  static std::int64_t next = 100;  // By default, tokens increase with each call.
  return {name, at(requested_at), at(acquired_at), at(valid_until), token == 0 ? ++next : token};
}

Observations seen(std::vector<GrantRecord> grants) {
  Observations all;
  all.begun = at(0s);
  all.grants = std::move(grants);
  return all;
}

TEST(SoakVerdict, ConsecutiveLeasesDoNotOverlap) {
  const SoakStats stats = check_soak(
      seen({grant("b", 1s, 3s, 5s, 2), grant("a", 0s, 1s, 3s, 1), grant("c", 4s, 5s, 5s, 3)}));
  EXPECT_EQ(stats.acquisitions, 3U);
  EXPECT_EQ(stats.lease_overlaps, 0U);
}

TEST(SoakVerdict, LeaseWithSeveralOverlapsCountsOnce) {
  const SoakStats stats =
      check_soak(seen({grant("a", 0s, 1s, 10s, 1), grant("b", 1s, 2s, 3s, 2),
                       grant("c", 4s, 5s, 6s, 3), grant("d", 10s, 11s, 12s, 4)}));
  EXPECT_EQ(stats.lease_overlaps, 1U);
  EXPECT_EQ(stats.unexplained, 1U);
  EXPECT_EQ(
      stats.lines,
      std::vector<std::string>{
          "2.000 s: the lease of a (valid until 10.000 s) overlaps b and 1 more; unexplained"});
}

TEST(SoakVerdict, DisruptionBetweenGrantsExplainsOverlap) {
  Observations all = seen({grant("a", 0s, 1s, 5s), grant("b", 3s, 4s, 6s)});
  all.disruptions = {{at(2s), at(2s), "n1 was killed"}, {at(4500ms), at(9s), "too late"}};
  const SoakStats stats = check_soak(all);
  EXPECT_EQ(stats.lease_overlaps, 1U);
  EXPECT_EQ(stats.unexplained, 0U);
  EXPECT_EQ(stats.lines.at(0),
            "4.000 s: the lease of a (valid until 5.000 s) overlaps b; n1 was killed at 2.000 s");
}

TEST(SoakVerdict, DisruptionExplainsOnlyGrantsInItsLostRange) {
  Observations all = seen({grant("a", 0s, 1s, 5s, 7), grant("b", 3s, 4s, 6s, 7)});
  const auto unexplained = [&all](const TokenRange& lost) {
    all.disruptions = {{at(2s), at(2s), "n1 was killed", lost}};
    return check_soak(all).unexplained;
  };
  EXPECT_EQ(unexplained({6, 7}), 0U);
  EXPECT_EQ(unexplained({7, 9}), 2U);  // The promoted replica had the grant.
  EXPECT_EQ(unexplained({5, 6}), 2U);  // No replica had it, so WAIT should have failed.
}

TEST(SoakVerdict, DisruptionExplainsOverlapsForOnlyOneTtl) {
  Observations all = seen({grant("a", 0s, 1s, 9s, 7), grant("b", 3s, 4s, 6s, 8)});
  all.disruptions = {{at(2s), at(2s), "n1 was killed"}};
  all.ttl = 2s;
  EXPECT_EQ(check_soak(all).unexplained, 0U);
  all.ttl = 1999ms;
  EXPECT_EQ(check_soak(all).unexplained, 1U);
}

TEST(SoakVerdict, LostRenewalExplainsOverlap) {
  Observations all = seen({grant("a", 0s, 1s, 5s, 7), grant("b", 3s, 4s, 6s, 8)});
  all.disruptions = {{at(2s), at(2s), "n1 was killed", {7, 7}}};
  all.ttl = 3s;
  EXPECT_EQ(check_soak(all).unexplained, 0U);
  all.ttl = 4s;
  EXPECT_EQ(check_soak(all).unexplained, 1U);
}

TEST(SoakVerdict, DetectsStaleWrite) {
  Observations all = seen({grant("a", 0s, 1s, 2s, 7), grant("b", 3s, 4s, 5s, 7)});
  all.fenced = {"a", "b", "b"};
  EXPECT_EQ(check_soak(all).stale_accepted, 0U);
  all.fenced = {"a", "b", "a", "b"};
  EXPECT_EQ(check_soak(all).stale_accepted, 1U);
}

TEST(SoakVerdict, ConcurrentGrantsAreNotStale) {
  Observations all = seen({grant("a", 0s, 4s, 5s), grant("b", 1s, 2s, 3s)});
  all.fenced = {"a", "b"};
  EXPECT_EQ(check_soak(all).stale_accepted, 0U);
}

TEST(SoakVerdict, TokenRegressionCountsOnce) {
  const SoakStats stats = check_soak(seen({grant("a", 0s, 1s, 2s, 7), grant("b", 2s, 3s, 4s, 2),
                                           grant("c", 4s, 5s, 6s, 7), grant("d", 6s, 7s, 8s, 8)}));
  EXPECT_EQ(stats.token_regressions, 1U);
  EXPECT_EQ(stats.lines, std::vector<std::string>{
                             "3.000 s: b has token 2, but the earlier a had 7; unexplained"});
}

TEST(SoakVerdict, RepeatedCounterValueIsALostUpdate) {
  Observations all = seen({grant("a", 0s, 1s, 2s), grant("b", 3s, 4s, 5s)});
  all.counter = {{1, "a"}, {2, "b"}};
  EXPECT_EQ(check_soak(all).lost_updates, 0U);
  all.counter = {{1, "a"}, {1, "b"}};
  const SoakStats stats = check_soak(all);
  EXPECT_EQ(stats.lost_updates, 1U);
  EXPECT_EQ(stats.unexplained, 1U);
}

TEST(SoakVerdict, StalledWriteIsNotBlamedOnTheLock) {
  Observations all = seen({grant("a", 0s, 1s, 2s), grant("b", 3s, 4s, 5s)});
  all.grants[0].wrote_late = true;
  all.counter = {{1, "b"}, {1, "a"}};
  all.fenced = {"b", "a"};  // Fencing should have rejected this despite the stall.
  const SoakStats stats = check_soak(all);
  EXPECT_EQ(stats.lost_updates, 1U);
  EXPECT_EQ(stats.stalled_writes, 1U);
  EXPECT_EQ(stats.stale_accepted, 1U);
  EXPECT_EQ(stats.unexplained, 1U);
}

TEST(SoakRecord, RoundTripsAndRejectsTruncatedLine) {
  GrantRecord record = grant("w2:17", 1s, 2s, 3s, 42);
  record.stale_refused = 1;
  record.loss_notified = true;
  const std::string line = to_line(record);
  EXPECT_EQ(parse_grant_record(line), record);
  EXPECT_EQ(parse_grant_record(line.substr(0, line.size() - 2)), std::nullopt);
}

}  // namespace
}  // namespace holdfast::soak
