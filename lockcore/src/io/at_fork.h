// AtFork: what a forked child must know of an object that it has with its parent's memory. Internal
// to this folder.
#pragma once

#include <functional>
#include <mutex>

namespace holdfast::detail {

// While it lives, fork() takes `mutex` first, so that the child finds whole what that guards; then
// `in_child` is called there, by the only thread.
class AtFork {
 public:
  AtFork(std::mutex& mutex, std::function<void()> in_child);
  AtFork(const AtFork&) = delete;
  AtFork& operator=(const AtFork&) = delete;
  ~AtFork();

 private:
  struct All;

  std::mutex& mutex_;
  const std::function<void()> in_child_;
};

}  // namespace holdfast::detail
