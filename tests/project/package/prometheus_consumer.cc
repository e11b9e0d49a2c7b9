// Links the Prometheus collector and prints its metrics.
#include <prometheus/text_serializer.h>

#include <iostream>

#include <holdfast/metrics_collector.h>

int main() {
  const holdfast::Metrics metrics({"n1"});
  const holdfast::MetricsCollector collector(metrics);
  prometheus::TextSerializer().Serialize(std::cout, collector.Collect());
  return 0;
}
