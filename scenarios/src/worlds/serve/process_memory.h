// Monitors this process's memory, so that the nodes can reply OOM before the kernel kills it.
#pragma once

#include <cstdint>
#include <string>

#include <holdfast/time.h>

namespace holdfast::serve {

// Returns the cgroup's memory limit in bytes, or INT64_MAX if there is none.
std::int64_t container_limit(const std::string& cgroup = "/sys/fs/cgroup");

class ProcessMemory {
 public:
  // Sets the limit to 3/4 of the available memory or of the cgroup limit, and at most 4 GiB.
  ProcessMemory();
  explicit ProcessMemory(std::int64_t bound) : bound_(bound) {}  // In bytes.

  // Returns true if resident memory exceeds the limit. Measures at most once every 10 ms.
  bool check_exhausted();

 private:
  std::int64_t bound_;
  Instant measured_at_{};
  Instant trimmed_at_{};
  bool exhausted_ = false;
};

}  // namespace holdfast::serve
