// The extra connections to a client's only node. WAIT blocks its connection, so locks that use it
// share one only if the pool is at its limit.
#pragma once

#include <cstddef>
#include <cstdint>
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
  // Thousands of renewals or releases can be due at once. They begin with this many connections, so
  // that one can be slow without holding up the rest.
  static constexpr std::size_t kForHeldLocks = 2;
  static constexpr Duration kIdleTimeout = std::chrono::minutes(1);
  // Callers that keep locking reuse a connection well within this time.
  static constexpr Duration kSurplusTimeout = std::chrono::seconds(1);
  // Each lease with the default TTL is renewed within this time, over the connections that work.
  static constexpr Duration kFullServerPause = std::chrono::seconds(10);

  // `connector` must outlive the pool. At most `limit` connections are open at a time.
  LinkPool(Connector& connector, std::size_t limit, std::weak_ptr<BreakListener> listener = {})
      : connector_(connector), limit_(limit), listener_(std::move(listener)) {}

  // Returns true if take() would return a connection that nobody else uses.
  bool has_spare() const noexcept { return taken_.size() < limit_; }
  // Returns the most recently used idle connection, or opens a new one. If `most` are taken, or the
  // pool is at its limit, returns the one with the fewest users. Returns null if the server has
  // recently been full, and has accepted none.
  std::shared_ptr<Link> take(std::size_t most = SIZE_MAX);
  // Records that the server has rejected `link` at maxclients. It is not handed out again, and no
  // other is opened for kFullServerPause.
  void on_rejected(Link& link);
  // Takes back a link whose last user has left. Closes it if replies are outstanding. Beyond
  // kMaxIdle, it keeps one connection for each of the `leases` that will need one again, but only
  // for kSurplusTimeout. take() and put() close the connections whose time is up.
  void put(std::shared_ptr<Link> link, std::size_t leases = 0);

 private:
  struct Idle {
    std::shared_ptr<Link> link;
    Instant since;
  };
  void close_expired(Instant now);

  Connector& connector_;
  const std::size_t limit_;
  const std::weak_ptr<BreakListener> listener_;
  Instant full_until_ = Instant::min();
  std::vector<std::shared_ptr<Link>> taken_;
  std::deque<Idle> idle_;  // Least recently used first.
};

}  // namespace holdfast
