// AtFork provides pthread_atfork() handlers that are tied to an object's lifetime.
#pragma once

#include <chrono>
#include <functional>
#include <mutex>

namespace holdfast::detail {

// While an AtFork exists, fork() holds `mutex`, so the child sees the guarded state in a consistent
// form. The child then calls `in_child`.
class AtFork {
 public:
  AtFork(std::mutex& mutex, std::function<void()> in_child);
  AtFork(const AtFork&) = delete;
  AtFork& operator=(const AtFork&) = delete;
  ~AtFork();

  // Returns a process-wide mutex that fork() locks before those of all instances.
  static std::mutex& global_mutex();
  // Returns a number that changes in the child at each fork(). Requires global_mutex().
  static unsigned generation();
  // Makes every later fork() wait while `is_busy` returns true, for at most kMaxDelay. Requires
  // global_mutex(), which is also held during each call of `is_busy`, but not between the calls.
  static void delay_while(bool (*is_busy)());
  // Far longer than a name lookup needs, even on a loaded host, unless it waits for a name server.
  static constexpr std::chrono::seconds kMaxDelay{1};

 private:
  struct Registry;

  std::mutex& mutex_;
  const std::function<void()> in_child_;
};

}  // namespace holdfast::detail
