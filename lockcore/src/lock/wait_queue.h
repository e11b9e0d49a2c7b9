// WaitQueue: who waits for one lock by one LockClient. The first in the line tries, for all
// behind him: a crowd asks the nodes as often as one waiter does, and has the lock in the order of
// its calls.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include <holdfast/task.h>

#include "lockcore/src/async/signal.h"
#include "lockcore/src/lock/acquiring.h"
#include "lockcore/src/lock/lease_state.h"
#include "lockcore/src/lock/release_watch.h"

namespace holdfast {

class Waiter;

struct WaitQueue {
  const LockOptions options;  // but for wait and patience
  std::list<Waiter*> places = {};
  std::unique_ptr<ReleaseWatch> releases = {};  // once somebody here listens for them
  acquiring::Attempt last = {};                 // of whoever was first
  acquiring::OutageWindow silence = {};
};

class Waiter {
 public:
  // At the end of the line for `key`. `listener`, if any, hears when the first's tries cannot tell
  // that somebody has the lock, and when they can again.
  Waiter(std::shared_ptr<ClientContext> context, std::string key, LockOptions options,
         AttemptListener* listener);
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  // It is the next one's turn. Sends nothing: a dying process must not.
  ~Waiter();
  // The same, and who has nobody behind him unsubscribes.
  void leave();

  // Whether others wait so for `key` and hear when it is released: no try of one's own comes
  // sooner.
  static bool is_needed(ClientContext& context, const std::string& key, LockOptions options);

  WaitQueue& line() const noexcept { return *line_; }
  bool is_first() const noexcept { return line_->places.front() == this; }
  // Until it is this one's turn to try, or time for his last try. False: his patience ended before,
  // or `stop` was requested; what the nodes said last is line().last. `patience` outlives it.
  Task<bool> turn(acquiring::RetryPolicy& patience, std::stop_token stop);
  // The first one's, after its try `last`, until the next is worth it. `last` and `patience`
  // outlive it.
  Task<void> pause(std::shared_ptr<LeaseState> lease, const acquiring::Attempt& last,
                   const acquiring::RetryPolicy& patience, std::stop_token stop);

 private:
  void step_out();
  void hear(const acquiring::Attempt& last);

  const std::shared_ptr<ClientContext> context_;
  const std::string key_;
  AttemptListener* const listener_;
  Signal changed_;
  std::shared_ptr<WaitQueue> line_;  // null: left
  std::list<Waiter*>::iterator here_;
  bool heard_enough_ = false;
};

}  // namespace holdfast
