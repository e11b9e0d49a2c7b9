// StallDetector: for how long this machine let nothing of ours run. What a process is late by then
// is no matter of the lock that it uses.
#pragma once

#include <atomic>
#include <thread>

#include <holdfast/time.h>

namespace holdfast::live {

// Has a thread of its own that wants to run every few milliseconds.
class StallDetector {
 public:
  StallDetector();
  ~StallDetector();
  StallDetector(const StallDetector&) = delete;
  StallDetector& operator=(const StallDetector&) = delete;

  // The longest time by which it was late since it was made.
  Duration longest_stall() const { return Duration(longest_.load()); }

 private:
  void look();

  std::atomic<Duration::rep> longest_ = 0;
  std::atomic<bool> over_ = false;
  std::thread thread_;
};

}  // namespace holdfast::live
