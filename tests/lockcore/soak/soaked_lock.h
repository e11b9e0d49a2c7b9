// The lock that a soak worker uses: holdfast::Lock or a deliberately broken variant.
#pragma once

#include <cstdint>
#include <memory>

#include <holdfast/time.h>

#include "tests/lockcore/soak/grant_record.h"

namespace holdfast::soak {

struct WorkerConfig;

inline constexpr const char* kSoakedKey = "soak";

class SoakedLock {
 public:
  virtual ~SoakedLock() = default;
  // Tries to acquire the lock and sets the times in `record`. `no_renewal` disables the watchdog.
  virtual bool acquire(GrantRecord& record, bool no_renewal) = 0;
  // Returns the remaining validity of the lease, or zero if it has expired.
  virtual Duration valid_for() = 0;
  virtual std::int64_t token() = 0;
  // Releases the lock, and records when the lease ended and whether a loss was notified.
  virtual void release(GrantRecord& record) = 0;
};

std::unique_ptr<SoakedLock> make_lock(const WorkerConfig& config);

}  // namespace holdfast::soak
