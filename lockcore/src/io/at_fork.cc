#include "lockcore/src/io/at_fork.h"

#include <pthread.h>

#include <utility>
#include <vector>

namespace holdfast::detail {

// The list of instances. fork() locks their mutexes from newest to oldest. That matches the normal
// lock order, in which a SharedLoop's mutex comes before its LoopCore's.
struct AtFork::Registry {
  std::mutex mutex;
  unsigned generation = 0;
  std::vector<AtFork*> instances;  // Oldest first.

  static Registry& get() {
    static auto* const all = new Registry;  // Never freed, because atexit handlers may fork.
    return *all;
  }
  static void prepare() {
    get().mutex.lock();
    for (auto one = get().instances.rbegin(); one != get().instances.rend(); ++one)
      (*one)->mutex_.lock();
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

AtFork::AtFork(std::mutex& mutex, std::function<void()> in_child)
    : mutex_(mutex), in_child_(std::move(in_child)) {
  static const int registered =
      pthread_atfork(Registry::prepare, Registry::parent, Registry::child);
  static_cast<void>(registered);
  const std::lock_guard lock(Registry::get().mutex);
  Registry::get().instances.push_back(this);
}

std::mutex& AtFork::global_mutex() { return Registry::get().mutex; }
unsigned AtFork::generation() { return Registry::get().generation; }

AtFork::~AtFork() {
  const std::lock_guard lock(Registry::get().mutex);
  std::erase(Registry::get().instances, this);
}

}  // namespace holdfast::detail
