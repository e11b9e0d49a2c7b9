// Abandons a run in progress, after Ctrl-C or when a time budget has ended.
#pragma once

#include <chrono>
#include <functional>

namespace holdfast::util {

// Thrown out of an abandoned run, which says nothing about the lock. It is no std::exception, so
// that no handler takes it for a failure.
struct Stopped {};

// Calls `work`, and returns true if it finished. Returns false if `should_stop` was true before, or
// at a check_for_stop() of this thread.
bool run_unless(const std::function<bool()>& should_stop, const std::function<void()>& work);

// Returns the `should_stop` of this thread's innermost run_unless(), or one that is never true.
std::function<bool()> stop_condition();

// Throws Stopped if the work of this thread is to be abandoned. Code that can take long calls this
// many times per second.
void check_for_stop();

// Abandons the work of all threads once `delay` has passed. A signal handler may call this.
void stop_all_after(std::chrono::milliseconds delay);

}  // namespace holdfast::util
