// Subscriber: what one LockClient listens to on one node: a connection in pub/sub mode, shared by
// all its waiters there.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <holdfast/redis_client.h>

#include "lockcore/src/async/signal.h"

namespace holdfast {

class Subscriber;

// One waiter's interest in one channel of one node. Messages are lost without a word (FID-X10):
// whoever listens looks at the key itself each time that it has heard something, and nothing that
// it has not heard proves anything.
class Subscription {
 public:
  // `changed`, which outlives it, is notified whenever something is heard.
  Subscription(std::shared_ptr<Subscriber> node, std::string channel, Signal& changed);
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;
  // Sends nothing: a dying process must not. See end().
  ~Subscription();

  // Nobody listens here any more; the node is told when it was the channel's last.
  void end();
  // Since forget(): a message, or that the node sends them from now on, for the first time or again
  // after the connection was lost. What came before that was missed.
  bool heard() const noexcept { return heard_; }
  void forget() noexcept { heard_ = false; }

 private:
  friend class Subscriber;
  std::shared_ptr<Subscriber> node_;  // null: ended
  std::string channel_;
  Signal& changed_;
  bool heard_ = false;
};

class Subscriber final : public PushListener {
 public:
  explicit Subscriber(std::shared_ptr<RedisClient> connection);
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;
  ~Subscriber() { connection_->listen(nullptr); }

  void connected() override;
  bool disconnected() override;
  void pushed(const Reply& message) override;

 private:
  friend class Subscription;
  struct Channel {
    std::vector<Subscription*> waiters = {};
    bool confirmed = false;  // on the present connection
  };
  void join(Subscription& waiter);
  bool leave(Subscription& waiter) noexcept;  // true: it was the channel's last
  void say(std::string_view verb, std::string_view channel);

  std::shared_ptr<RedisClient> connection_;
  std::map<std::string, Channel, std::less<>> channels_;  // with a waiter each
};

}  // namespace holdfast
