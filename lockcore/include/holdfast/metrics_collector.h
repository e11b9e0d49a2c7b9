// MetricsCollector exports a Metrics object to Prometheus through prometheus-cpp.
//
//   auto collector = std::make_shared<holdfast::MetricsCollector>(metrics);
//   prometheus::Exposer exposer("127.0.0.1:9464");  // Link with prometheus-cpp::pull.
//   exposer.RegisterCollectable(collector);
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
