#include "scenarios/serve/process_memory.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <string>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::serve {
namespace {

constexpr std::int64_t kMostMemory = std::int64_t{4} << 30;

// What a new process could take; kMostMemory when the system does not say.
std::int64_t free_bytes() {
  std::ifstream file("/proc/meminfo");
  for (std::string line; std::getline(file, line);) {
    constexpr std::string_view kField = "MemAvailable:";
    if (line.starts_with(kField)) return std::stoll(line.substr(kField.size())) * 1024;
  }
  return kMostMemory;
}

std::int64_t taken_bytes() {
  std::ifstream file("/proc/self/statm");
  std::int64_t pages = 0;
  std::int64_t resident = 0;
  file >> pages >> resident;
  return resident * sysconf(_SC_PAGESIZE);
}

}  // namespace

std::int64_t container_limit(const std::string& cgroup) {
  for (const char* file : {"/memory.max", "/memory/memory.limit_in_bytes"}) {  // versions 2 and 1
    std::int64_t bytes = 0;
    if (std::ifstream(cgroup + file) >> bytes) return bytes;
  }
  return std::numeric_limits<std::int64_t>::max();
}

ProcessMemory::ProcessMemory()
    : bound_(std::min(kMostMemory, std::min(free_bytes(), container_limit()) / 4 * 3)) {}

bool ProcessMemory::is_short() {
  const Instant now = detail::boottime_now();
  if (now - looked_ < std::chrono::milliseconds(10)) return is_short_;
  is_short_ = taken_bytes() > bound_;
  if (is_short_ && now - trimmed_ >= std::chrono::seconds(1)) {
    malloc_trim(0);  // what was freed may not have been given back
    is_short_ = taken_bytes() > bound_;
    trimmed_ = now;
  }
  looked_ = now;
  return is_short_;
}

}  // namespace holdfast::serve
