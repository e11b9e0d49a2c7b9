// Compares Metrics with what the fixture recorded in the same run.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <new>
#include <optional>
#include <thread>

#include <holdfast/metrics.h>

#include "tests/lockcore/lock_fixture.h"

// Do not replace operator new under sanitizers, which need their own.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HOLDFAST_SANITIZED
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define HOLDFAST_SANITIZED
#endif
#endif

#ifndef HOLDFAST_SANITIZED
namespace {

thread_local std::size_t allocations = 0;

void* counted(std::size_t bytes) {
  ++allocations;
  if (void* memory = std::malloc(bytes)) return memory;
  throw std::bad_alloc();
}

}  // namespace

void* operator new(std::size_t bytes) { return counted(bytes); }
void* operator new[](std::size_t bytes) { return counted(bytes); }
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete[](void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }
void operator delete[](void* memory, std::size_t) noexcept { std::free(memory); }
#endif

namespace holdfast::test {
namespace {

constexpr double kMs = 1e6;

template <std::size_t N, class Enum>
std::uint64_t by(const std::array<std::uint64_t, N>& counts, Enum value) {
  return counts[static_cast<std::size_t>(value)];
}

TEST(Histogram, CountsUpToAndIncludingEachBound) {
  static constexpr std::array<std::int64_t, 3> kBounds = {10, 20, 50};
  Histogram histogram(kBounds);
  for (std::int64_t value : {0, 10, 11, 20, 50, 51, 70}) histogram.record(value);
  const HistogramSnapshot read = histogram.snapshot();
  EXPECT_EQ(read.counts, (std::vector<std::uint64_t>{2, 2, 1, 2}));
  EXPECT_EQ(read.count(), 7U);
  EXPECT_EQ(read.sum, 212);
  EXPECT_DOUBLE_EQ(read.mean(), 212.0 / 7);
}

TEST(Histogram, QuantileInterpolatesAndNeverExceedsMaximum) {
  static constexpr std::array<std::int64_t, 3> kBounds = {100, 200, 400};
  Histogram histogram(kBounds);
  EXPECT_EQ(histogram.snapshot().quantile(0.99), 0);
  EXPECT_EQ(histogram.snapshot().mean(), 0);
  for (int i = 0; i < 98; ++i) histogram.record(80);
  histogram.record(150);
  EXPECT_NEAR(histogram.snapshot().quantile(0.5), 50, 1);
  EXPECT_NEAR(histogram.snapshot().quantile(1), 150, 1e-9);
  histogram.record(900);  // Goes into the overflow bucket.
  EXPECT_NEAR(histogram.snapshot().quantile(0.99), 150, 51);
  EXPECT_NEAR(histogram.snapshot().quantile(1), 900, 1e-9);
}

TEST(Metrics, CountsUncontendedAcquireAndRelease) {
  LockFixture fixture(1);
  Metrics metrics({"n1"});
  fixture.a.forward_to = &metrics;
  UsePlan plan;
  plan.options.ttl = 9s;
  plan.work = 7s;
  plan.warm = true;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  const MetricsSnapshot seen = metrics.snapshot();
  const Use& use = fixture.a.use();
  EXPECT_EQ(seen.acquired(), 1U);
  EXPECT_EQ(seen.failed(), 0U);
  EXPECT_EQ(seen.attempts, 1U);
  EXPECT_EQ(by(seen.releases, ReleaseOutcome::released), 1U);
  EXPECT_EQ(seen.wait.sum, (use.acquired_at - use.called_at).count());
  EXPECT_NEAR(static_cast<double>(seen.hold.sum), 7000 * kMs, kMs);
  // Held for 7 s with a ttl of 9 s.
  EXPECT_NEAR(static_cast<double>(seen.hold_ttl_ratio.sum), 777, 1);
  EXPECT_EQ(seen.renewals, 2U);  // At 3 s and 6 s.
  EXPECT_NEAR(static_cast<double>(seen.age_at_renewal.sum), 333 + 666, 3);
  EXPECT_EQ(seen.failed_renewals, 0U);
  ASSERT_EQ(seen.nodes.size(), 1U);
  EXPECT_EQ(seen.nodes[0].yes, 3U);  // One acquire and two renewals.
  EXPECT_EQ(seen.nodes[0].no + seen.nodes[0].unknown, 0U);
  EXPECT_EQ(seen.nodes[0].round_trip.count(), 3U);
  EXPECT_GT(seen.nodes[0].round_trip.mean(), 0.1 * kMs);  // The simulated network latency.
  EXPECT_LE(seen.nodes[0].round_trip.largest, seen.wait.largest + 5'000'000);
}

TEST(Metrics, SeparatesSuccessfulAndFailedWaits) {
  LockFixture fixture(1);
  Metrics metrics({"n1"});
  fixture.b.forward_to = &metrics;
  fixture.occupy(kN1);
  fixture.at(5s, [&] { fixture.world.server(kN1).flush(); });
  UsePlan plan;
  plan.options.wait = 1500ms;
  plan.options.retry = 100ms;
  plan.work = 10ms;
  plan.times = 5;
  fixture.start_client(fixture.b, plan);
  fixture.run();
  const MetricsSnapshot seen = metrics.snapshot();
  std::uint64_t won = 0;
  for (const Use& use : fixture.b.uses) won += use.ok() ? 1 : 0;
  EXPECT_EQ(won, 2U);  // The first three calls time out.
  EXPECT_EQ(seen.acquired(), 2U);
  EXPECT_EQ(seen.failed(), 3U);
  EXPECT_EQ(by(seen.acquires, AcquireOutcome::taken), 3U);
  EXPECT_EQ(seen.failed_wait.count(), 3U);
  EXPECT_NEAR(seen.failed_wait.mean(), 1500 * kMs, 10 * kMs);
  EXPECT_EQ(seen.wait.count(), 2U);
  EXPECT_EQ(seen.attempts, fixture.b.count(Kind::attempt_sent));
  EXPECT_GT(seen.attempts, 30U);
  EXPECT_EQ(seen.nodes[0].no, seen.attempts - 2);
}

TEST(Metrics, CountsLossesFailedRenewalsAndTimeouts) {
  LockFixture fixture(3);
  Metrics metrics({"n1", "n2", "n3"});
  fixture.a.forward_to = &metrics;
  UsePlan plan;
  plan.options.ttl = 9s;
  plan.options.durable_nodes = true;
  plan.options.request_timeout = 250ms;
  plan.work = 20s;
  fixture.start_client(fixture.a, plan);
  fixture.at(1s, [&] {
    fixture.world.partition(kA, kN2, Direction::both, PartitionMode::buffer);
    fixture.world.partition(kA, kN3, Direction::both, PartitionMode::refuse);
  });
  fixture.run();
  const MetricsSnapshot seen = metrics.snapshot();
  EXPECT_EQ(by(seen.losses, LossReason::expired), 1U);
  EXPECT_EQ(fixture.a.count(Kind::lost), 1U);
  EXPECT_GE(seen.failed_renewals, 3U);
  EXPECT_EQ(seen.failed_renewals, fixture.a.count(Kind::renewal_failed));
  EXPECT_EQ(seen.renewals, 0U);
  EXPECT_EQ(seen.nodes[0].unknown, 0U);
  EXPECT_GE(seen.nodes[1].unknown, seen.failed_renewals);
  EXPECT_GE(seen.nodes[2].unknown, seen.failed_renewals);
  EXPECT_EQ(seen.nodes[1].yes, 1U);
  // The hold time covers all 20 s of work, despite the loss.
  EXPECT_NEAR(static_cast<double>(seen.hold_ttl_ratio.sum), 2222, 1);
  EXPECT_EQ(by(seen.releases, ReleaseOutcome::released), 0U);
}

TEST(Metrics, RoundTripExcludesServerIdentification) {
  LockFixture fixture(1);
  Metrics metrics({"n1"});
  fixture.a.forward_to = &metrics;
  UsePlan plan;
  plan.options.watchdog = false;
  plan.options.durable_nodes = false;
  plan.warm = true;
  fixture.start_client(fixture.a, plan);
  fixture.run();
  const MetricsSnapshot seen = metrics.snapshot();
  ASSERT_EQ(seen.acquired(), 1U);
  EXPECT_EQ(seen.nodes[0].round_trip.count(), 1U);
  EXPECT_GT(seen.nodes[0].round_trip.largest, 50'000);
  EXPECT_LT(seen.nodes[0].round_trip.largest, seen.wait.largest - 50'000);
}

TEST(Metrics, IgnoresUnlabeledNodes) {
  Metrics metrics({"n1"});
  metrics.on_event(
      {.kind = Kind::node_answered, .acquisition = 1, .at = {}, .key = "k", .node = 1});
  metrics.on_node_load({1, 1s, 1s});
  EXPECT_EQ(metrics.snapshot().nodes.size(), 1U);
  EXPECT_EQ(metrics.snapshot().nodes[0].no, 0U);
}

// The times at which two typical alert rules first fire.
struct Alerts {
  std::optional<Duration> long_hold, many_fail;
};

void evaluate_alerts(LockFixture& fixture, Metrics& a, Metrics& b, Duration now, Alerts& alerts) {
  fixture.at(now, [&, now] {
    const MetricsSnapshot of_a = a.snapshot();
    const MetricsSnapshot of_b = b.snapshot();
    const double calls = static_cast<double>(of_b.acquired() + of_b.failed());
    if (!alerts.long_hold && of_a.hold_ttl_ratio.quantile(0.99) > 800) alerts.long_hold = now;
    if (!alerts.many_fail && calls >= 5 && static_cast<double>(of_b.failed()) > 0.5 * calls) {
      alerts.many_fail = now;
    }
  });
}

// A shorter version of the scenario work-grows. A's hold time grows past its ttl while B contends.
TEST(Metrics, AlertsFireBeforeCriticalSectionsOverlap) {
  LockFixture fixture(1);
  Metrics of_a({"n1"}), of_b({"n1"});
  fixture.a.forward_to = &of_a;
  fixture.b.forward_to = &of_b;
  UsePlan growing;
  growing.options.ttl = 10s;
  growing.options.watchdog = false;
  growing.options.wait = 5s;
  growing.works = {2s, 4s, 6s, 8s, 9s, 14s};
  growing.pause = 1s;
  growing.times = 6;
  fixture.start_client(fixture.a, growing);
  UsePlan trying;
  trying.options.ttl = 10s;
  trying.options.wait = 500ms;
  trying.options.retry = 100ms;
  trying.work = 100ms;
  trying.pause = 1s;
  trying.times = 40;
  fixture.start_client(fixture.b, trying);
  Alerts alerts;
  for (Duration now = 1s; now < 60s; now += 1s) evaluate_alerts(fixture, of_a, of_b, now, alerts);
  fixture.run();

  std::optional<Duration> overlap;
  const Use& last = fixture.a.use(5);
  for (const Use& use : fixture.b.uses) {
    if (!use.ok() || overlap) continue;
    if (use.acquired_at > last.acquired_at && use.acquired_at < last.release_called_at) {
      overlap = use.acquired_at;
    }
  }
  ASSERT_TRUE(overlap);
  ASSERT_TRUE(alerts.long_hold && alerts.many_fail);
  EXPECT_GT(*alerts.long_hold, 20s);  // No false alarm while hold times are short.
  EXPECT_LT(*alerts.long_hold, *overlap - 10s);
  EXPECT_LT(*alerts.many_fail, *overlap - 10s);
  EXPECT_GE(of_a.snapshot().hold_ttl_ratio.largest, 1400);
}

LockEvent an_event(Kind kind, Duration elapsed) {
  LockEvent event{.kind = kind, .acquisition = 1, .at = {}, .key = "a key of a usual length"};
  event.elapsed = elapsed;
  event.round_trip = elapsed;
  event.lease = 30s;
  return event;
}

void emit_all(Metrics& metrics, Duration elapsed) {
  for (int kind = 0; kind <= static_cast<int>(Kind::released); ++kind) {
    metrics.on_event(an_event(static_cast<Kind>(kind), elapsed));
  }
  metrics.on_node_load({0, elapsed, elapsed});
}

#ifndef HOLDFAST_SANITIZED
TEST(Metrics, AnEventAllocatesNothing) {
  Metrics metrics({"n1"});
  const std::size_t before = allocations;
  for (int i = 0; i < 1000; ++i) emit_all(metrics, std::chrono::milliseconds(i));
  EXPECT_EQ(allocations, before);
  const MetricsSnapshot seen = metrics.snapshot();
  EXPECT_GT(allocations, before);  // snapshot() allocates, which shows that the counter works.
  EXPECT_EQ(seen.hold.count(), 1000U);
}
#endif

TEST(Metrics, SnapshotIsSafeDuringUpdates) {
  Metrics metrics({"n1"});
  std::atomic<bool> done = false;
  std::uint64_t last = 0;
  std::thread reader([&] {
    while (!done) {
      const MetricsSnapshot seen = metrics.snapshot();
      EXPECT_GE(seen.wait.count(), last);
      last = seen.wait.count();
    }
  });
  for (int i = 0; i < 20'000; ++i) emit_all(metrics, std::chrono::microseconds(i));
  done = true;
  reader.join();
  EXPECT_EQ(metrics.snapshot().wait.count(), 20'000U);
  EXPECT_LE(last, 20'000U);
}

}  // namespace
}  // namespace holdfast::test
