// Notices a thread that sleeps in the kernel, in a call that the supervisor does not implement.
//
// No other thread runs meanwhile, and no simulated time passes, so that call would never return.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "sim/runtime/tracee.h"

namespace holdfast::runtime {

class BlockedCallWatch {
 public:
  static constexpr std::chrono::milliseconds kInterval{250};

  // Returns an error for the user once a call has slept for three seconds. A thread other than the
  // tracer must call this once in each kInterval.
  std::optional<std::string> check();

 private:
  Tracee::Awaited awaited_;
  int sleeping_checks_ = 0;  // The consecutive checks that have found it asleep.
};

}  // namespace holdfast::runtime
