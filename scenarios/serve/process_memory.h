// ProcessMemory: how much of the machine's memory this process has taken. Many great values are not
// to end it: from a bound on, the served nodes refuse what would take more.
#pragma once

#include <cstdint>
#include <string>

#include <holdfast/time.h>

namespace holdfast::serve {

// How many bytes this process's container may take; the greatest number when nothing bounds it.
std::int64_t container_limit(const std::string& cgroup = "/sys/fs/cgroup");

class ProcessMemory {
 public:
  // Three quarters of what is free now, or of what its container may take, and no more than 4 GiB.
  ProcessMemory();
  explicit ProcessMemory(std::int64_t bound) : bound_(bound) {}  // bytes

  // Is more than the bound taken? Cheap enough to be asked before each command: it is looked up
  // anew when 10 ms have passed.
  bool is_short();

 private:
  std::int64_t bound_;
  Instant looked_{};
  Instant trimmed_{};
  bool is_short_ = false;
};

}  // namespace holdfast::serve
