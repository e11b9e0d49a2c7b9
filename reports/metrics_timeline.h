// What monitoring would have shown of a run while it went on: the figures of
// lockcore/include/holdfast/metrics.h for all clients together, by slices of the run's time.
#pragma once

#include <cstdint>
#include <vector>

#include "reports/explain/record.h"

namespace holdfast::report {

struct WatchSlice {
  history::Nanos begin = 0, end = 0;  // half-open
  // Calls of acquire that returned in it.
  std::uint64_t acquired = 0;
  std::uint64_t failed = 0;
  history::Nanos longest_wait = 0;
  // Holds whose release was called in it: the longest by its lease, in thousandths; -1: none was.
  std::int64_t longest_hold = -1;
  std::uint64_t renewals = 0;
  std::uint64_t failed_renewals = 0;
  std::uint64_t losses = 0;  // that were told

  bool empty() const noexcept {
    return acquired + failed + renewals + failed_renewals + losses == 0 && longest_hold < 0;
  }
  // Of 100 calls of acquire; 0 when there was none.
  std::uint64_t failed_percent() const noexcept {
    const std::uint64_t calls = acquired + failed;
    return calls == 0 ? 0 : 100 * failed / calls;
  }
};

// At most 20 slices of 1, 2 or 5 times a power of ten each, from 0 to the last event of a lock's
// client; none when no acquire returned.
std::vector<WatchSlice> watch(const Record& record);

}  // namespace holdfast::report
