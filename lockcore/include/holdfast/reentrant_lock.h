// ReentrantLock: a lock that its owner may take again while it holds it, counted in the handle.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include <holdfast/lock.h>

namespace holdfast {

// One for each owner (a task, a request), which calls it from one coroutine at a time; two handles
// of one key are two owners. The count is here and not at the nodes: a command that is sent twice
// cannot count twice. `client` outlives it.
class ReentrantLock {
 public:
  ReentrantLock(LockClient& client, std::string key, const LockOptions& options)
      : client_(client), key_(std::move(key)), options_(options) {}
  ReentrantLock(const ReentrantLock&) = delete;
  ReentrantLock& operator=(const ReentrantLock&) = delete;

  // The first one acquires, the inner ones send nothing and get the same lease. too_late when the
  // lease has ended meanwhile: an inner section must not begin, and the outer one is to be left.
  Task<AcquireResult> acquire(std::stop_token stop);
  // The one that matches the first acquire releases and returns what became of it; the inner ones
  // send nothing and return `released`, or `already_expired` when the lease has ended meanwhile.
  // One more, a retry say, sends nothing and returns the same as the one that released. `not_owner`
  // when nothing was held, or not since a failed acquire.
  Task<ReleaseOutcome> release();

  int depth() const noexcept { return depth_; }

 private:
  LockClient& client_;
  const std::string key_;
  const LockOptions options_;
  std::shared_ptr<Lease> lease_ = nullptr;  // stays when it is released
  int depth_ = 0;
};

}  // namespace holdfast
