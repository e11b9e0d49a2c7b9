#include "lockcore/src/io/at_fork.h"

#include <pthread.h>

#include <utility>
#include <vector>

#include "lockcore/src/io/resolution.h"

namespace holdfast::detail {

// Who is told. Mutexes are taken in the order in which threads take them: that of the answers from
// name servers first, a driver's before its loop's, which is older.
struct AtFork::All {
  std::mutex mutex;
  std::vector<AtFork*> living;  // the oldest first

  static All& get() {
    static auto* const all = new All;  // for atexit handlers that fork
    return *all;
  }
  static void prepare() {
    get().mutex.lock();
    Resolution::answering().lock();
    for (auto one = get().living.rbegin(); one != get().living.rend(); ++one) (*one)->mutex_.lock();
  }
  static void parent() {
    for (AtFork* one : get().living) one->mutex_.unlock();
    Resolution::answering().unlock();
    get().mutex.unlock();
  }
  static void child() {
    for (AtFork* one : get().living) one->in_child_();
    Resolution::forked();
    parent();
  }
};

AtFork::AtFork(std::mutex& mutex, std::function<void()> in_child)
    : mutex_(mutex), in_child_(std::move(in_child)) {
  static const int registered = pthread_atfork(All::prepare, All::parent, All::child);
  static_cast<void>(registered);
  const std::lock_guard lock(All::get().mutex);
  All::get().living.push_back(this);
}

AtFork::~AtFork() {
  const std::lock_guard lock(All::get().mutex);
  std::erase(All::get().living, this);
}

}  // namespace holdfast::detail
