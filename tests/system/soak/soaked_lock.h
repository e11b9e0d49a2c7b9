// The lock that a worker of the soak uses: the blocking library's, or a broken one.
#pragma once

#include <cstdint>
#include <memory>

#include <holdfast/time.h>

#include "tests/system/soak/grant_record.h"

namespace holdfast::soak {

struct WorkerOrders;

inline constexpr const char* kSoakedKey = "soak";

class SoakedLock {
 public:
  virtual ~SoakedLock() = default;
  // Tries to have the lock; then record.asked and record.had say when. `no_renewal`: nobody renews
  // it.
  virtual bool take(GrantRecord& record, bool no_renewal) = 0;
  // For how long it is promised still; zero: no more.
  virtual Duration promised_for() = 0;
  virtual std::int64_t token() = 0;
  // Releases it; the record gets the end of its promise, and whether its loss was told.
  virtual void give_back(GrantRecord& record) = 0;
};

std::unique_ptr<SoakedLock> make_lock(const WorkerOrders& orders);

}  // namespace holdfast::soak
