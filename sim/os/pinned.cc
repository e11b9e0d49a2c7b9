#include "sim/os/pinned.h"

#include <map>
#include <mutex>

namespace holdfast::os {
namespace {

std::mutex claims_mutex;
std::map<int, int> claims;  // The number of claims on each processor.

}  // namespace

ProcessorClaim::ProcessorClaim() : number_(sched_getcpu()) {
  cpu_set_t allowed{};
  sched_getaffinity(0, sizeof allowed, &allowed);
  const std::lock_guard lock(claims_mutex);
  for (int other = 0; other < CPU_SETSIZE; ++other) {
    const bool is_allowed = CPU_ISSET(static_cast<std::size_t>(other), &allowed);
    if (is_allowed && claims[other] < claims[number_]) number_ = other;
  }
  ++claims[number_];
}

ProcessorClaim::~ProcessorClaim() {
  const std::lock_guard lock(claims_mutex);
  --claims[number_];
}

}  // namespace holdfast::os
