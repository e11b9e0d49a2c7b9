#include "scenarios/src/util/stop.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

namespace holdfast::util {
namespace {

using std::chrono::steady_clock;

std::atomic<steady_clock::time_point> end_of_all_work = steady_clock::time_point::max();
thread_local const std::function<bool()>* thread_condition = nullptr;

}  // namespace

bool run_unless(const std::function<bool()>& should_stop, const std::function<void()>& work) {
  if (should_stop()) return false;
  const auto restore = [outer = std::exchange(thread_condition, &should_stop)](const void*) {
    thread_condition = outer;
  };
  const std::unique_ptr<const void, decltype(restore)> scope(&work, restore);

  try {
    work();
    return true;
  } catch (const Stopped&) {
    return false;
  }
}

std::function<bool()> stop_condition() {
  if (thread_condition != nullptr) return *thread_condition;
  return [] { return false; };
}

void check_for_stop() {
  const bool is_wanted = thread_condition != nullptr && (*thread_condition)();
  if (is_wanted || steady_clock::now() >= end_of_all_work.load()) throw Stopped();
}

void stop_all_after(std::chrono::milliseconds delay) {
  end_of_all_work = std::min(end_of_all_work.load(), steady_clock::now() + delay);
}

}  // namespace holdfast::util
