// A client's place in a lock's queue in Redis (see scripts.h). It ends the client's retry interval
// early when a release wakes the client, or when the lock expires.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/async/signal.h"
#include "lockcore/src/lock/lease_state.h"
#include "lockcore/src/redis/subscriber.h"

namespace holdfast {

class ReleaseWatch {
 public:
  // Subscribes to this client's channel for the lock on all nodes.
  explicit ReleaseWatch(const LeaseState& lease);

  // Discards earlier notifications. Call this just before an attempt.
  void clear() noexcept;
  // Joins the queue, and waits until this client is woken or has subscribed since clear(), the
  // key has expired on a quorum, the retry interval or `deadline` has passed, or `stop` is
  // requested. Before `earliest`, only this client's turn ends the wait. A missing key never ends
  // two consecutive waits, because nodes that are free but ineligible would cause a busy loop.
  Task<void> wait(std::shared_ptr<LeaseState> lease, Instant earliest, Instant deadline,
                  std::stop_token stop);
  // Ends this client's turn, because it has got the lock.
  void end_turn();
  // Leaves the queue. If it is this client's turn, passes that on to the next waiter.
  void end(const std::shared_ptr<LeaseState>& lease);

 private:
  struct Place {
    std::optional<Duration> key_lifetime =
        {};  // Zero if the key is missing, unset if it has no TTL.
    std::int64_t waiters_ahead = 0;
  };
  static Task<Vote<Place>> join_on_node(std::shared_ptr<LeaseState> lease, std::size_t node,
                                        Subscription::Turn turn, Instant deadline);
  Task<Place> join(std::shared_ptr<LeaseState> lease, Instant until);
  using Condition = bool (ReleaseWatch::*)() const;
  Task<void> wait_for(Env& env, Condition condition, Instant until, std::stop_token stop);
  void subscribe(const LeaseState& lease);
  bool is_notified() const;
  bool has_turn() const;
  bool has_any_news() const;

  const std::size_t quorum_;
  Signal changed_;
  std::vector<std::unique_ptr<Subscription>> nodes_;
  bool key_expired_ = false;  // The previous wait ended because the key expired or was missing.
};

}  // namespace holdfast
