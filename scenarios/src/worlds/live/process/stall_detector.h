// StallDetector measures how long the host stopped scheduling this process, for example during a VM
// pause. Such a stall delays every client and must not be blamed on the lock.
#pragma once

#include <atomic>
#include <thread>

#include <holdfast/time.h>

namespace holdfast::live {

// Runs a thread that wakes up every 10 ms and records how late it was.
class StallDetector {
 public:
  StallDetector();
  ~StallDetector();
  StallDetector(const StallDetector&) = delete;
  StallDetector& operator=(const StallDetector&) = delete;

  Duration longest_stall() const { return Duration(longest_.load()); }

 private:
  void run();

  std::atomic<Duration::rep> longest_ = 0;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace holdfast::live
