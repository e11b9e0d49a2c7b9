// MetricsCollector: what Metrics has counted, as Prometheus reads it (prometheus-cpp).
//
//   auto collector = std::make_shared<holdfast::MetricsCollector>(metrics);
//   prometheus::Exposer exposer("127.0.0.1:9464");   // prometheus-cpp::pull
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

  // `metrics` outlives it. `labels` go onto every sample: give each of several clients of one
  // process its own.
  explicit MetricsCollector(const Metrics& metrics, Labels labels = {});

  // A snapshot, from any thread. Times in seconds; every name begins with "holdfast_", and every
  // outcome that there can be has its sample from the start, so that its rate is known.
  std::vector<prometheus::MetricFamily> Collect() const override;

 private:
  const Metrics& metrics_;
  const Labels labels_;
};

}  // namespace holdfast
