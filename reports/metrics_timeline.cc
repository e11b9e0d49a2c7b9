#include "reports/metrics_timeline.h"

#include <algorithm>

namespace holdfast::report {
namespace {

constexpr Nanos kMaxBuckets = 20;

bool is_metric_event(const Event& e) {
  using enum Kind;
  return e.is(acquire_returned, release_called, renewed, renewal_failed, loss_notified);
}

Nanos bucket_length(Nanos whole) {
  for (Nanos power = 1'000'000;; power *= 10) {
    for (const Nanos factor : {1, 2, 5}) {
      if (whole / (factor * power) < kMaxBuckets) return factor * power;
    }
  }
}

void count_return(const Record& record, const Event& e, MetricsBucket& bucket) {
  ++(e.acquired() ? bucket.acquired : bucket.failed);
  const Grant* grant = record.grant(e.grant);
  if (grant == nullptr || !grant->called.happened()) return;
  bucket.longest_wait = std::max(bucket.longest_wait, e.at - grant->called.at);
}

void count_hold(const Record& record, const Event& e, MetricsBucket& bucket) {
  const Grant* grant = record.grant(e.grant);
  const history::LockSetup* lock = record.lock(e.resource);
  if (grant == nullptr || !grant->acquired || lock == nullptr || lock->ttl < 1000) return;
  const Nanos hold = e.at - grant->returned.at;
  bucket.longest_hold = std::max(bucket.longest_hold, hold / (lock->ttl / 1000));
}

}  // namespace

std::vector<MetricsBucket> metrics_timeline(const Record& record) {
  Nanos last = -1;
  bool any = false;
  for (const Event& e : record.history.events) {
    if (is_metric_event(e)) last = std::max(last, e.at);
    any = any || e.kind == Kind::acquire_returned;
  }
  std::vector<MetricsBucket> buckets;
  if (!any) return buckets;
  const Nanos length = bucket_length(last);
  for (Nanos begin = 0; begin <= last; begin += length) {
    buckets.push_back({begin, begin + length});
  }
  for (const Event& e : record.history.events) {
    if (!is_metric_event(e)) continue;
    MetricsBucket& bucket = buckets[static_cast<std::size_t>(std::max<Nanos>(e.at, 0) / length)];
    if (e.is(Kind::acquire_returned)) count_return(record, e, bucket);
    if (e.is(Kind::release_called)) count_hold(record, e, bucket);
    if (e.is(Kind::renewed)) ++bucket.renewals;
    if (e.is(Kind::renewal_failed)) ++bucket.failed_renewals;
    if (e.is(Kind::loss_notified)) ++bucket.losses;
  }
  return buckets;
}

}  // namespace holdfast::report
