#include "scenarios/src/worlds/live/process/stall_detector.h"

#include <algorithm>
#include <chrono>

#include "sim/os/fault_evidence.h"

namespace holdfast::live {

StallDetector::StallDetector() : thread_([this] { run(); }) {}

StallDetector::~StallDetector() {
  stopping_ = true;
  thread_.join();
}

void StallDetector::run() {
  constexpr Duration kEvery = std::chrono::milliseconds(10);
  while (!stopping_) {
    const Instant due = os::host_now() + kEvery;
    std::this_thread::sleep_for(kEvery);
    longest_ = std::max(longest_.load(), (os::host_now() - due).count());
  }
}

}  // namespace holdfast::live
