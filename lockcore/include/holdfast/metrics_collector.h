// MetricsCollector exports a Metrics object to Prometheus through prometheus-cpp.
//
//   holdfast::Metrics metrics(nodes);  // One label per node.
//   holdfast::Client client({.nodes = nodes, .observer = &metrics, .load_every = 15s});
//   auto collector = std::make_shared<holdfast::MetricsCollector>(metrics);
//   prometheus::Exposer exposer(address);  // Such as "127.0.0.1:9464". Link prometheus-cpp::pull.
//   exposer.RegisterCollectable(collector);
//
// Link holdfast::prometheus, which is built if prometheus-cpp is installed. Each metric has a help
// text. We suggest alerts for hold times near the TTL (without a watchdog), failed acquires, lost
// leases and silent servers:
//
//   histogram_quantile(0.99, sum by (le) (rate(holdfast_hold_lease_ratio_bucket[5m]))) > 0.8
//   sum(rate(holdfast_acquires_total{outcome!="acquired"}[5m]))
//       / sum(rate(holdfast_acquires_total[5m])) > 0.5
//   increase(holdfast_losses_total[5m]) > 0
//   rate(holdfast_node_answers_total{answer="unknown"}[5m]) > 0
#pragma once

#include <prometheus/client_metric.h>
#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <vector>

#include <holdfast/metrics.h>

namespace holdfast {

class MetricsCollector final : public prometheus::Collectable {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  // `metrics` must outlive the collector. `labels` are added to every sample; use them to
  // distinguish several clients in one process.
  explicit MetricsCollector(const Metrics& metrics, Labels labels = {});

  // Returns a snapshot. Thread-safe. Names start with "holdfast_" and times are in seconds. Every
  // outcome is exported from the start, with value zero, so that rate() sees its first occurrence.
  std::vector<prometheus::MetricFamily> Collect() const override;

 private:
  const Metrics& metrics_;
  const Labels labels_;
};

}  // namespace holdfast
