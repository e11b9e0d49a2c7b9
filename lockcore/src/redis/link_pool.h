// The extra connections to a client's only node. WAIT blocks its connection, so locks that use it
// share one only if the pool is at its limit.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/time.h>

#include "lockcore/src/redis/connector.h"
#include "lockcore/src/redis/link.h"

namespace holdfast {

class LinkPool {
 public:
  static constexpr std::size_t kMaxIdle = 8;
  static constexpr Duration kIdleTimeout = std::chrono::minutes(1);

  // `connector` must outlive the pool. At most `limit` connections are open at a time.
  LinkPool(Connector& connector, std::size_t limit, std::weak_ptr<BreakListener> listener = {})
      : connector_(connector), limit_(limit), listener_(std::move(listener)) {}

  // Returns true if take() would return a connection that nobody else uses.
  bool has_spare() const noexcept { return taken_.size() < limit_; }
  // Returns the most recently used idle connection, or opens a new one. At the limit, returns the
  // one with the fewest users.
  std::shared_ptr<Link> take() { return take(limit_); }
  // Like take(), for the renewal or the release of a held lock. Thousands of those can be due at
  // once, so this opens no more than limit_for_held() connections.
  std::shared_ptr<Link> take_for_held() { return take(limit_for_held()); }
  // Sixteen connections fit into the smallest plans of managed services, which allow 30.
  std::size_t limit_for_held() const noexcept {
    return std::min(limit_, std::max<std::size_t>(16, limit_ / 8));
  }
  // Takes back a link whose last user has left. Closes it if replies are outstanding. Keeps
  // kMaxIdle connections, and one more for each of the `leases` that will need one again. take()
  // and put() also close connections that have been idle for kIdleTimeout.
  void put(std::shared_ptr<Link> link, std::size_t leases = 0);

 private:
  struct Idle {
    std::shared_ptr<Link> link;
    Instant since;
  };
  std::shared_ptr<Link> take(std::size_t limit);
  void close_expired(Instant now);

  Connector& connector_;
  const std::size_t limit_;
  const std::weak_ptr<BreakListener> listener_;
  std::vector<std::shared_ptr<Link>> taken_;
  std::deque<Idle> idle_;  // Least recently used first.
};

}  // namespace holdfast
