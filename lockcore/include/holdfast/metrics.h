// Metrics: an Observer that counts what there is to watch about locks in production.
//
//   holdfast::Metrics metrics({"10.0.0.1:6379"});
//   holdfast::Client client({.nodes = {"10.0.0.1:6379"}, .observer = &metrics,
//                            .load_every = std::chrono::seconds(15)});
//   ... metrics.snapshot().hold_ttl_ratio.quantile(0.99) ...
//
// An event costs a few nanoseconds and no allocation. Nothing is kept by key: the number of
// keys has no bound. lockcore/include/holdfast/metrics_collector.h puts it before Prometheus.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <holdfast/histogram.h>
#include <holdfast/observer.h>

namespace holdfast {

// Counts by the value of an enumeration.
inline constexpr std::size_t kAcquireOutcomes = 8;
inline constexpr std::size_t kReleaseOutcomes = 4;
inline constexpr std::size_t kLossReasons = 5;

struct NodeMetrics {
  std::string name = {};
  // Nanoseconds from handing a command over to its answer, late ones included; with
  // LockOptions::replicas until those have confirmed. Of acquires and renewals.
  HistogramSnapshot round_trip = {};
  std::uint64_t yes = 0;      // answers: set or extended
  std::uint64_t no = 0;       // held by another, gone, refused, or it may not vote
  std::uint64_t unknown = 0;  // no answer in time, no connection, an error in a script
  std::uint64_t repairs = 0;  // the key was set there again
  // Of the server's process since its start, as it said last; and how often it has said so: while
  // that stands still, so does the rest.
  Duration cpu_user = {};
  Duration cpu_system = {};
  std::uint64_t loads = 0;
};

struct MetricsSnapshot {
  // Nanoseconds from the call of acquire to its return, with the lock and without.
  HistogramSnapshot wait = {};
  HistogramSnapshot failed_wait = {};
  // Nanoseconds from acquired to the call of release, past a loss; leases that are let go without a
  // release are not in it. And the same in thousandths of the lease's ttl: what comes near 1000
  // depends on the watchdog alone, or, without one, is about to outlive its lease.
  HistogramSnapshot hold = {};
  HistogramSnapshot hold_ttl_ratio = {};
  // How long the lock had been held at each renewal, in thousandths of its ttl: shows those that
  // are not given back, as when their owner hangs and its watchdog does not.
  HistogramSnapshot age_at_renewal = {};
  std::uint64_t attempts = 0;  // tries to acquire; several for a call that waits
  std::array<std::uint64_t, kAcquireOutcomes> acquires = {};  // by AcquireOutcome
  std::array<std::uint64_t, kReleaseOutcomes> releases = {};  // by ReleaseOutcome
  std::array<std::uint64_t, kLossReasons> losses = {};        // by LossReason
  std::uint64_t renewals = 0;         // confirmed, by the watchdog or extend()
  std::uint64_t failed_renewals = 0;  // not confirmed in time; the lease went on
  std::vector<NodeMetrics> nodes = {};

  std::uint64_t acquired() const noexcept {
    return acquires[static_cast<std::size_t>(AcquireOutcome::acquired)];
  }
  std::uint64_t failed() const noexcept;  // acquires with any other outcome
};

// One for each client, whose events it is told by one thread at a time; any thread reads it.
class Metrics final : public Observer {
 public:
  // `nodes`: what to call the client's nodes, in their order. Others' events are not counted by
  // node.
  explicit Metrics(std::vector<std::string> nodes);
  ~Metrics() override;
  Metrics(const Metrics&) = delete;
  Metrics& operator=(const Metrics&) = delete;

  void on_event(const LockEvent& event) override;
  void on_node_load(const NodeLoad& load) override;

  // Each figure as it is now; what is told meanwhile may be in one and not yet in another.
  MetricsSnapshot snapshot() const;

 private:
  struct Node;

  void on_use(const LockEvent& event) noexcept;
  void on_node(const LockEvent& event) noexcept;

  const std::vector<std::string> names_;
  const std::unique_ptr<Node[]> nodes_;
  Histogram wait_;
  Histogram failed_wait_;
  Histogram hold_;
  Histogram hold_ttl_ratio_;
  Histogram age_at_renewal_;
  Counter attempts_;
  std::array<Counter, kAcquireOutcomes> acquires_;
  std::array<Counter, kReleaseOutcomes> releases_;
  std::array<Counter, kLossReasons> losses_;
  Counter renewals_;
  Counter failed_renewals_;
};

}  // namespace holdfast
