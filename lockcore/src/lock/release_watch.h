// ReleaseWatch: how acquisitions wait for the release of a lock that another holds: they sleep
// until it may be free, and no longer than they would without.
#pragma once

#include <cstddef>
#include <memory>
#include <stop_token>
#include <vector>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/async/signal.h"
#include "lockcore/src/lock/hold.h"
#include "lockcore/src/redis/subscriber.h"

namespace holdfast {

class ReleaseWatch {
 public:
  // Subscribes to the channel of that lock on all nodes.
  explicit ReleaseWatch(const Hold& hold);
  ReleaseWatch(const ReleaseWatch&) = delete;
  ReleaseWatch& operator=(const ReleaseWatch&) = delete;
  ~ReleaseWatch() = default;

  // A try is about to be sent: it will see what was heard until now.
  void forget() noexcept;
  // Until it is time for the next try of `hold`, which is of the same lock: when a quorum of nodes
  // was heard since forget(), when their keys have run out, at `until`, or soon after `stop` was
  // requested. That there is no key ends a pause only when the one before was not ended by that:
  // nodes may be free and give nothing.
  Task<void> next(std::shared_ptr<Hold> hold, Instant until, std::stop_token stop);
  // Unsubscribes.
  void end();

 private:
  bool heard() const noexcept;

  const std::size_t quorum_;
  Signal changed_;
  std::vector<std::unique_ptr<Subscription>> nodes_;
  bool ran_out_ = false;  // what ended the last pause
};

}  // namespace holdfast
