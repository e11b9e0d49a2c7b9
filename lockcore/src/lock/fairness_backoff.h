// Delays a client's next acquire of a lock that it has just released to waiting clients. Otherwise
// a client that reacquires immediately would always be faster than the waiters.
#pragma once

#include <map>
#include <span>
#include <stop_token>
#include <string>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/redis/link_pool.h"

namespace holdfast {

class FairnessBackoff {
 public:
  struct Handoff {
    Instant released_at{};
    Instant until{};
    std::size_t node = 0;  // The node that reported the subscribers.
    std::int64_t subscribers = 0;
    int unused = 0;  // Consecutive handoffs in which no waiter took the lock.
  };

  // Starts the backoff for `key`. After three unused handoffs, does nothing for up to a second or
  // until another client subscribes, so that a paused subscriber cannot delay every reacquire.
  void add(const std::string& key, Handoff handoff);
  // Ends the backoff early, because one of this client's own waiters has acquired the lock.
  void end(const std::string& key);
  bool is_active(const std::string& key, Instant now) const;
  // Sleeps until the active backoff for `key` ends, `deadline` passes or `stop` is requested.
  // Does not sleep if it finds that a waiter already has the lock. `pools` is indexed by node.
  Task<void> yield_to_waiters(Env& env, Connector& connector, std::span<LinkPool> pools,
                              std::string key, Instant deadline, std::stop_token stop);

 private:
  std::map<std::string, Handoff> handoffs_;
  bool watching_ = false;  // Limits yield_to_waiters() to one extra connection at a time.
};

}  // namespace holdfast
