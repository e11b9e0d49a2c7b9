#include "scenarios/src/worlds/serve/process_memory.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::serve {
namespace {

constexpr std::int64_t kMaxMemory = std::int64_t{4} << 30;

// Returns MemAvailable, or kMaxMemory if it is unknown.
std::int64_t free_bytes() {
  std::ifstream file("/proc/meminfo");
  for (std::string line; std::getline(file, line);) {
    constexpr std::string_view kField = "MemAvailable:";
    if (line.starts_with(kField)) return std::stoll(line.substr(kField.size())) * 1024;
  }
  return kMaxMemory;
}

std::int64_t resident_bytes() {
  std::ifstream file("/proc/self/statm");
  std::int64_t pages = 0;
  std::int64_t resident = 0;
  file >> pages >> resident;
  return resident * sysconf(_SC_PAGESIZE);
}

}  // namespace

std::int64_t container_limit(const std::string& cgroup) {
  for (const char* file : {"/memory.max", "/memory/memory.limit_in_bytes"}) {  // cgroup v2 and v1.
    std::int64_t bytes = 0;
    if (std::ifstream(cgroup + file) >> bytes) return bytes;
  }
  return std::numeric_limits<std::int64_t>::max();
}

ProcessMemory::ProcessMemory()
    : bound_(std::min(kMaxMemory, std::min(free_bytes(), container_limit()) / 4 * 3)) {}

bool ProcessMemory::check_exhausted() {
  const Instant now = detail::boottime_now();
  if (now - measured_at_ < std::chrono::milliseconds(10)) return exhausted_;

  exhausted_ = resident_bytes() > bound_;
  if (exhausted_ && now - trimmed_at_ >= std::chrono::seconds(1)) {
    malloc_trim(0);  // The allocator may still hold freed memory.
    exhausted_ = resident_bytes() > bound_;
    trimmed_at_ = now;
  }
  measured_at_ = now;
  return exhausted_;
}

}  // namespace holdfast::serve
