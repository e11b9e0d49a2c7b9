// A pool of exclusive connections to one node. WAIT blocks its connection, so locks that use it
// cannot share one.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>

#include <holdfast/env.h>
#include <holdfast/time.h>

#include "lockcore/src/redis/connector.h"
#include "lockcore/src/redis/link.h"

namespace holdfast {

class LinkPool {
 public:
  static constexpr std::size_t kMaxIdle = 8;
  static constexpr Duration kIdleTimeout = std::chrono::minutes(1);
  static constexpr int kMaxDraining = 64;

  // Returns the most recently used idle connection, or opens a new one.
  std::shared_ptr<Link> take(Connector& connector, std::size_t node);
  // Returns `link` to the pool, or closes it if replies are outstanding or the pool is full. take()
  // and put() also close connections that have been idle for kIdleTimeout.
  void put(Env& env, std::shared_ptr<Link> link);

  // Number of connections kept open only for an unanswered release. At kMaxDraining, the node is
  // assumed to hang and acquires stop taking connections from the pool.
  int draining = 0;

 private:
  struct Idle {
    std::shared_ptr<Link> link;
    Instant since;
  };
  void close_expired(Instant now);

  std::deque<Idle> idle_;  // Least recently used first.
};

}  // namespace holdfast
