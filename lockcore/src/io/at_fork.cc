#include "lockcore/src/io/at_fork.h"

#include <pthread.h>

#include <thread>
#include <utility>
#include <vector>

namespace holdfast::detail {

// The list of instances. fork() locks their mutexes from newest to oldest. That matches the normal
// lock order, in which a SharedLoop's mutex comes before its LoopCore's.
struct AtFork::Registry {
  std::mutex mutex;
  unsigned generation = 0;
  std::vector<AtFork*> instances;  // Oldest first.
  bool (*is_busy)() = [] { return false; };
  static const int kRegistered;

  static Registry& get() {
    static auto* const all = new Registry;  // Never freed, because atexit handlers may fork.
    return *all;
  }
  static void prepare() {
    const auto give_up = std::chrono::steady_clock::now() + kMaxDelay;
    get().mutex.lock();
    // This polls because a child cannot use a condition variable that had waiters.
    while (get().is_busy() && std::chrono::steady_clock::now() < give_up) {
      get().mutex.unlock();
      std::this_thread::sleep_for(std::chrono::microseconds(100));
      get().mutex.lock();
    }
    for (auto one = get().instances.rbegin(); one != get().instances.rend(); ++one) {
      (*one)->mutex_.lock();
    }
  }
  static void parent() {
    for (AtFork* one : get().instances) one->mutex_.unlock();
    get().mutex.unlock();
  }
  static void child() {
    for (AtFork* one : get().instances) one->in_child_();
    ++get().generation;
    parent();
  }
};

// Registers the handlers when the library is loaded. Registering them on first use could overlap
// with a fork() by another thread, and the child would wait forever for that initialization.
const int AtFork::Registry::kRegistered = pthread_atfork(prepare, parent, child);

AtFork::AtFork(std::mutex& mutex, std::function<void()> in_child)
    : mutex_(mutex), in_child_(std::move(in_child)) {
  const std::lock_guard lock(Registry::get().mutex);
  Registry::get().instances.push_back(this);
}

std::mutex& AtFork::global_mutex() { return Registry::get().mutex; }
unsigned AtFork::generation() { return Registry::get().generation; }
void AtFork::delay_while(bool (*is_busy)()) { Registry::get().is_busy = is_busy; }

AtFork::~AtFork() {
  const std::lock_guard lock(Registry::get().mutex);
  std::erase(Registry::get().instances, this);
}

}  // namespace holdfast::detail
