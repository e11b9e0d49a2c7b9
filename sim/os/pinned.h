// Keeps processes that take turns on a single processor. Waking another processor for each turn
// costs 60% more.
#pragma once

#include <sched.h>

#include <cstddef>

namespace holdfast::os {

// Restricts this thread and its new children to `processor` while it exists. Has no effect if the
// thread may not use that processor.
class Pinned {
 public:
  explicit Pinned(int processor = sched_getcpu()) {
    sched_getaffinity(0, sizeof allowed_, &allowed_);
    cpu_set_t only{};
    CPU_SET(static_cast<std::size_t>(processor), &only);
    sched_setaffinity(0, sizeof only, &only);
  }
  Pinned(const Pinned&) = delete;
  Pinned& operator=(const Pinned&) = delete;
  ~Pinned() { sched_setaffinity(0, sizeof allowed_, &allowed_); }

 private:
  cpu_set_t allowed_{};
};

// Chooses a processor for one run: the current one, unless fewer runs of this process have claimed
// another. The kernel cannot move apart two runs that are pinned to the same processor.
// Thread-safe.
class ProcessorClaim {
 public:
  ProcessorClaim();
  ProcessorClaim(const ProcessorClaim&) = delete;
  ProcessorClaim& operator=(const ProcessorClaim&) = delete;
  ~ProcessorClaim();

  int number() const { return number_; }

 private:
  int number_;
};

}  // namespace holdfast::os
