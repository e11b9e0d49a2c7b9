#include "scenarios/src/util/script_time.h"

#include <atomic>
#include <ctime>
#include <utility>

namespace holdfast::util {

bool count_script_time(bool continued) {
  using std::chrono::nanoseconds;
  static std::atomic<nanoseconds::rep> total = 0;
  thread_local nanoseconds previous{};

  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  const nanoseconds now = std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
  const nanoseconds used = now - std::exchange(previous, now);
  if (continued) total += used.count();
  return nanoseconds(total) < kMostScriptTime;
}

}  // namespace holdfast::util
