// StallDetector measures how long the host stopped scheduling this process, for example during a VM
// pause. Such a stall delays every client and must not be blamed on the lock.
#pragma once

#include <algorithm>
#include <atomic>
#include <thread>

#include <holdfast/time.h>

#include "sim/os/fault_evidence.h"

namespace holdfast::live {

// Runs a thread that wakes up every 10 ms and records how late it was.
class StallDetector {
 public:
  Duration longest_stall() const { return Duration(longest_.load()); }

 private:
  void run(const std::stop_token& stop) {
    constexpr Duration kEvery = std::chrono::milliseconds(10);
    while (!stop.stop_requested()) {
      const Instant due = os::host_now() + kEvery;
      std::this_thread::sleep_for(kEvery);
      longest_ = std::max(longest_.load(), (os::host_now() - due).count());
    }
  }

  std::atomic<Duration::rep> longest_ = 0;
  std::jthread thread_{[this](const std::stop_token& stop) { run(stop); }};
};

}  // namespace holdfast::live
