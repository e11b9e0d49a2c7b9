// LinkPool: a node's connections for locks that WAIT. Each carries one acquisition at a time (or
// several that are one until their first renewal), so that nothing queues behind a WAIT, and serves
// the next one when nothing is owed on it any more.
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
  static constexpr std::size_t kMostIdle = 8;
  static constexpr Duration kIdleFor = std::chrono::minutes(1);
  static constexpr int kMostOwing = 64;

  // An idle connection, the one used last, else a new one: as many as there are acquisitions at a
  // time.
  std::shared_ptr<Link> take(Connector& connector, std::size_t node);
  // Kept when it is idle and few others are, else closed. Connections that nobody has needed for
  // kIdleFor are closed at the next take or give.
  void give(Env& env, std::shared_ptr<Link> link);

  // Connections that are kept until the node has answered a release that nobody waits for any more.
  // While there are kMostOwing of them the node hangs, and no more are to be taken.
  int owing = 0;

 private:
  struct Idle {
    std::shared_ptr<Link> link;
    Instant since;
  };
  void shrink(Instant now);

  std::deque<Idle> idle_;  // the longest unused first
};

}  // namespace holdfast
