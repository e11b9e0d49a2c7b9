#include "reports/metrics_timeline.h"

#include <algorithm>

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;
using history::Nanos;

constexpr Nanos kMostSlices = 20;

bool counts(const Event& e) {
  return e.kind == Kind::acquire_returned || e.kind == Kind::release_called ||
         e.kind == Kind::renewed || e.kind == Kind::renewal_failed || e.kind == Kind::loss_notified;
}

Nanos slice_length(Nanos whole) {
  for (Nanos power = 1'000'000;; power *= 10) {
    for (const Nanos factor : {1, 2, 5}) {
      if (whole / (factor * power) < kMostSlices) return factor * power;
    }
  }
}

void count_return(const Record& record, const Event& e, WatchSlice& slice) {
  ++(e.a == 0 ? slice.acquired : slice.failed);
  const Grant* grant = record.grant(e.grant);
  if (grant == nullptr || grant->called == kNoEvent) return;
  slice.longest_wait = std::max(slice.longest_wait, e.at - record.event(grant->called).at);
}

void count_hold(const Record& record, const Event& e, WatchSlice& slice) {
  const Grant* grant = record.grant(e.grant);
  const history::LockSetup* lock = record.lock(e.resource);
  if (grant == nullptr || !grant->acquired || lock == nullptr || lock->ttl < 1000) return;
  const Nanos hold = e.at - record.event(grant->returned).at;
  slice.longest_hold = std::max(slice.longest_hold, hold / (lock->ttl / 1000));
}

void count(const Record& record, const Event& e, WatchSlice& slice) {
  switch (e.kind) {
    case Kind::acquire_returned:
      return count_return(record, e, slice);
    case Kind::release_called:
      return count_hold(record, e, slice);
    case Kind::renewed:
      ++slice.renewals;
      return;
    case Kind::renewal_failed:
      ++slice.failed_renewals;
      return;
    case Kind::loss_notified:
      ++slice.losses;
      return;
    default:
      return;
  }
}

}  // namespace

std::vector<WatchSlice> watch(const Record& record) {
  Nanos last = -1;
  bool any = false;
  for (const Event& e : record.history.events) {
    if (counts(e)) last = std::max(last, e.at);
    any = any || e.kind == Kind::acquire_returned;
  }
  std::vector<WatchSlice> slices;
  if (!any) return slices;
  const Nanos length = slice_length(last);
  for (Nanos begin = 0; begin <= last; begin += length) {
    slices.emplace_back().begin = begin;
    slices.back().end = begin + length;
  }
  for (const Event& e : record.history.events) {
    if (!counts(e)) continue;
    count(record, e, slices[static_cast<std::size_t>(std::max<Nanos>(e.at, 0) / length)]);
  }
  return slices;
}

}  // namespace holdfast::report
