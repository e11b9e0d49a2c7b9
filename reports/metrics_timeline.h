// Reconstructs the lock metrics (see <holdfast/metrics.h>) of a run, summed over all clients.
#pragma once

#include <cstdint>
#include <vector>

#include "reports/check/record/record.h"
#include "reports/explain/text.h"

namespace holdfast::report {

struct MetricsBucket {
  history::Nanos begin = 0, end = 0;  // `end` is exclusive.
  // An acquire call counts in the bucket in which it returns.
  std::uint64_t acquired = 0;
  std::uint64_t failed = 0;
  history::Nanos longest_wait = 0;
  // The longest hold released in this bucket, in thousandths of the TTL, or -1 if there is none.
  std::int64_t longest_hold = -1;
  std::uint64_t renewals = 0;
  std::uint64_t failed_renewals = 0;
  std::uint64_t losses = 0;  // Loss notifications.

  bool empty() const noexcept {
    return acquired + failed + renewals + failed_renewals + losses == 0 && longest_hold < 0;
  }
  // Returns the percentage of acquires that failed, or 0 if there were no acquires.
  std::uint64_t failed_percent() const noexcept {
    const std::uint64_t calls = acquired + failed;
    return calls == 0 ? 0 : 100 * failed / calls;
  }
};

// Divides the time up to the last lock operation into at most 20 equal buckets of a round length.
// Returns no buckets if no acquire returned.
std::vector<MetricsBucket> metrics_timeline(const Record& record);

}  // namespace holdfast::report
