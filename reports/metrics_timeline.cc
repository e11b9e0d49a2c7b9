#include "reports/metrics_timeline.h"

#include <algorithm>

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::Nanos;

constexpr Nanos kMaxBuckets = 20;

bool is_metric_event(const Event& e) {
  return e.kind == Kind::acquire_returned || e.kind == Kind::release_called ||
         e.kind == Kind::renewed || e.kind == Kind::renewal_failed || e.kind == Kind::loss_notified;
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

void count(const Record& record, const Event& e, MetricsBucket& bucket) {
  switch (e.kind) {
    case Kind::acquire_returned:
      return count_return(record, e, bucket);
    case Kind::release_called:
      return count_hold(record, e, bucket);
    case Kind::renewed:
      ++bucket.renewals;
      return;
    case Kind::renewal_failed:
      ++bucket.failed_renewals;
      return;
    case Kind::loss_notified:
      ++bucket.losses;
      return;
    default:
      return;
  }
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
    buckets.emplace_back().begin = begin;
    buckets.back().end = begin + length;
  }
  for (const Event& e : record.history.events) {
    if (!is_metric_event(e)) continue;
    count(record, e, buckets[static_cast<std::size_t>(std::max<Nanos>(e.at, 0) / length)]);
  }
  return buckets;
}

}  // namespace holdfast::report
