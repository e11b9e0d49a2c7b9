// Ends a waiter's retry interval early when the lock is released or expires.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <vector>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/async/signal.h"
#include "lockcore/src/lock/lease_state.h"
#include "lockcore/src/redis/subscriber.h"

namespace holdfast {

class ReleaseWatch {
 public:
  // Subscribes to the lock's release channel on all nodes.
  explicit ReleaseWatch(const LeaseState& lease);

  // Discards earlier notifications. Call this just before an attempt.
  void clear() noexcept;
  // Waits until a quorum of nodes has sent a notification since clear(), the key has expired on a
  // quorum, `until` has passed, or `stop` is requested. A missing key never ends two consecutive
  // waits, because nodes that are free but ineligible would cause a busy loop.
  Task<void> wait(std::shared_ptr<LeaseState> lease, Instant until, std::stop_token stop);
  // Unsubscribes on all nodes.
  void end();
  // Gives the other waiting clients their turns first. Call it when this client has got the lock.
  void go_to_back() noexcept;

 private:
  bool has_turn() const;
  void subscribe(const LeaseState& lease);
  bool notified() const noexcept;

  const std::size_t quorum_;
  Signal changed_;
  std::vector<std::unique_ptr<Subscription>> nodes_;
  bool key_expired_ = false;  // The previous wait ended because the key expired or was missing.
  std::uint64_t releases_before_ = 0;  // The first node's message count at go_to_back().
};

}  // namespace holdfast
