// One pub/sub connection to a node, shared by all waiters of a LockClient.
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

// One waiter's subscription to a channel. Pub/sub can lose messages silently, so a notification is
// only a hint to check the key.
class Subscription {
 public:
  // Notifies `changed` whenever notified() becomes true. `changed` must outlive the subscription.
  Subscription(std::shared_ptr<Subscriber> node, std::string channel, Signal& changed);
  Subscription(const Subscription&) = delete;
  Subscription& operator=(const Subscription&) = delete;
  // Sends nothing, because it also runs in a simulated crash. Call end() to unsubscribe.
  ~Subscription();

  // Ends the subscription. Sends UNSUBSCRIBE if it was the last one for the channel.
  void end();
  const std::shared_ptr<Subscriber>& subscriber() const noexcept { return node_; }
  // Returns true if a message or a SUBSCRIBE confirmation has arrived since clear().
  bool notified() const noexcept { return notified_; }
  void clear() noexcept {
    notified_ = false;
    message_.clear();
  }
  // Returns the latest message since clear(), or "".
  const std::string& message() const noexcept { return message_; }
  // Returns how many messages the subscription has received in all.
  std::uint64_t message_count() const noexcept { return message_count_; }

 private:
  friend class Subscriber;
  std::shared_ptr<Subscriber> node_;  // Null after end().
  std::string channel_;
  Signal& changed_;
  bool notified_ = false;
  std::string message_;
  std::uint64_t message_count_ = 0;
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
    bool confirmed = false;  // SUBSCRIBE was confirmed on the current connection.
  };
  void join(Subscription& waiter);
  bool leave(Subscription& waiter) noexcept;  // Returns true if the channel is now unused.
  void send(std::string_view verb, std::string_view channel);

  std::shared_ptr<RedisClient> connection_;
  std::map<std::string, Channel, std::less<>> channels_;  // Only channels that have waiters.
};

}  // namespace holdfast
