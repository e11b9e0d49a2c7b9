#include <chrono>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <utility>

#include <holdfast/metrics_collector.h>

namespace holdfast {

namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using Labels = MetricsCollector::Labels;

constexpr double kNanos = 1e9;
constexpr double kThousandths = 1e3;

double seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

// Builds metric families one at a time, adding the common labels to every sample.
class Families {
 public:
  explicit Families(const Labels& labels) : labels_(labels) {}

  void begin(const char* name, const char* help, MetricType type) {
    families_.push_back({name, help, type, {}});
  }
  void counter(const Labels& labels, double value) { sample(labels).counter.value = value; }
  void counter(const Labels& labels, std::uint64_t value) {
    counter(labels, static_cast<double>(value));
  }
  // Divides the snapshot's values by `unit`, for example by 1e9 to convert nanoseconds to seconds.
  void histogram(const Labels& labels, const HistogramSnapshot& from, double unit) {
    ClientMetric::Histogram& to = sample(labels).histogram;
    std::uint64_t count = 0;
    for (std::size_t i = 0; i < from.counts.size(); ++i) {
      count += from.counts[i];
      const double bound = i < from.bounds.size() ? static_cast<double>(from.bounds[i]) / unit
                                                  : std::numeric_limits<double>::infinity();
      to.bucket.push_back({count, bound});
    }
    to.sample_count = count;
    to.sample_sum = static_cast<double>(from.sum) / unit;
  }
  std::vector<MetricFamily> take() { return std::move(families_); }

 private:
  ClientMetric& sample(const Labels& labels) {
    ClientMetric& metric = families_.back().metric.emplace_back();
    metric.label = labels_;
    metric.label.insert(metric.label.end(), labels.begin(), labels.end());
    return metric;
  }

  const Labels& labels_;
  std::vector<MetricFamily> families_;
};

// Adds one sample for each enumerator. `values` is indexed by Enum.
template <class Enum>
void by_name(Families& families, const char* label, std::span<const std::uint64_t> values) {
  for (std::size_t i = 0; i < values.size(); ++i) {
    families.counter({{label, std::string(to_string(static_cast<Enum>(i)))}}, values[i]);
  }
}

void add_acquires(Families& families, const MetricsSnapshot& now) {
  families.begin("holdfast_acquire_wait_seconds", "Duration of acquire calls, by result.",
                 MetricType::Histogram);
  families.histogram({{"result", "acquired"}}, now.wait, kNanos);
  families.histogram({{"result", "failed"}}, now.failed_wait, kNanos);
  families.begin("holdfast_acquires_total", "Completed acquire calls, by outcome.",
                 MetricType::Counter);
  by_name<AcquireOutcome>(families, "outcome", now.acquires);
  families.begin("holdfast_acquire_attempts_total", "Acquire attempts, including retries.",
                 MetricType::Counter);
  families.counter({}, now.attempts);
}

void add_holds(Families& families, const MetricsSnapshot& now) {
  families.begin("holdfast_hold_seconds", "Time from acquiring a lock to releasing it.",
                 MetricType::Histogram);
  families.histogram({}, now.hold, kNanos);
  families.begin("holdfast_hold_lease_ratio",
                 "Hold time divided by the TTL. Above 1, the lock depended on renewal.",
                 MetricType::Histogram);
  families.histogram({}, now.hold_ttl_ratio, kThousandths);
  families.begin("holdfast_renewal_age_lease_ratio",
                 "Age of a lock at each renewal, divided by its TTL.", MetricType::Histogram);
  families.histogram({}, now.age_at_renewal, kThousandths);
  families.begin("holdfast_renewals_total", "Renewals, by whether they were confirmed in time.",
                 MetricType::Counter);
  families.counter({{"outcome", "renewed"}}, now.renewals);
  families.counter({{"outcome", "failed"}}, now.failed_renewals);
  families.begin("holdfast_losses_total", "Leases that were lost while they were held, by reason.",
                 MetricType::Counter);
  // LossReason::released is omitted, because it is never reported as an event.
  by_name<LossReason>(families, "reason", std::span(now.losses).first(kLossReasons - 1));
  families.begin("holdfast_releases_total", "Completed release calls, by outcome.",
                 MetricType::Counter);
  by_name<ReleaseOutcome>(families, "outcome", now.releases);
}

void add_nodes(Families& families, const MetricsSnapshot& now) {
  families.begin("holdfast_node_round_trip_seconds",
                 "Time from submitting a command to receiving the node's reply.",
                 MetricType::Histogram);
  for (const NodeMetrics& node : now.nodes) {
    families.histogram({{"node", node.name}}, node.round_trip, kNanos);
  }
  families.begin("holdfast_node_answers_total",
                 "Commands per node, by reply. Unknown means a timeout or no connection.",
                 MetricType::Counter);
  for (const NodeMetrics& node : now.nodes) {
    families.counter({{"node", node.name}, {"answer", "yes"}}, node.yes);
    families.counter({{"node", node.name}, {"answer", "no"}}, node.no);
    families.counter({{"node", node.name}, {"answer", "unknown"}}, node.unknown);
  }
  families.begin("holdfast_node_repairs_total",
                 "Keys that were set again on a node that lost them.", MetricType::Counter);
  for (const NodeMetrics& node : now.nodes) families.counter({{"node", node.name}}, node.repairs);
}

void add_loads(Families& families, const MetricsSnapshot& now) {
  families.begin("holdfast_node_cpu_seconds_total",
                 "CPU time used by the Redis server since it started (INFO cpu).",
                 MetricType::Counter);
  for (const NodeMetrics& node : now.nodes) {
    families.counter({{"node", node.name}, {"mode", "user"}}, seconds(node.cpu_user));
    families.counter({{"node", node.name}, {"mode", "system"}}, seconds(node.cpu_system));
  }
  families.begin("holdfast_node_cpu_reads_total",
                 "Successful INFO cpu polls. If this stops increasing, the CPU times are stale.",
                 MetricType::Counter);
  for (const NodeMetrics& node : now.nodes) families.counter({{"node", node.name}}, node.loads);
}

}  // namespace

MetricsCollector::MetricsCollector(const Metrics& metrics, Labels labels)
    : metrics_(metrics), labels_(std::move(labels)) {}

std::vector<MetricFamily> MetricsCollector::Collect() const {
  const MetricsSnapshot now = metrics_.snapshot();
  Families families(labels_);
  add_acquires(families, now);
  add_holds(families, now);
  add_nodes(families, now);
  add_loads(families, now);
  return families.take();
}

}  // namespace holdfast
