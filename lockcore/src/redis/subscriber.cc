#include "lockcore/src/redis/subscriber.h"

#include <utility>

namespace holdfast {

Subscription::Subscription(std::shared_ptr<Subscriber> node, std::string channel, Signal& changed)
    : node_(std::move(node)), channel_(std::move(channel)), changed_(changed) {
  node_->join(*this);
}

Subscription::~Subscription() {
  if (node_ != nullptr) node_->leave(*this);
}

void Subscription::end() {
  const auto node = std::exchange(node_, nullptr);
  if (node != nullptr && node->leave(*this)) node->send("UNSUBSCRIBE", channel_);
}

Subscriber::Subscriber(std::shared_ptr<RedisClient> connection)
    : connection_(std::move(connection)) {
  connection_->listen(this);
}

void Subscriber::send(std::string_view verb, std::string_view channel) {
  connection_->send_pubsub({verb, channel});
}

void Subscriber::join(Subscription& waiter) {
  Channel& channel = channels_[waiter.channel_];
  channel.waiters.push_back(&waiter);
  // On an active channel, the new waiter may have missed a release since its last attempt.
  waiter.notified_ = channel.confirmed;
  if (channel.waiters.size() == 1) send("SUBSCRIBE", waiter.channel_);
}

bool Subscriber::leave(Subscription& waiter) noexcept {
  const auto channel = channels_.find(waiter.channel_);
  std::erase(channel->second.waiters, &waiter);
  if (!channel->second.waiters.empty()) return false;
  channels_.erase(channel);
  return true;
}

void Subscriber::connected() {
  for (const auto& [name, channel] : channels_) send("SUBSCRIBE", name);
}

bool Subscriber::disconnected() {
  for (auto& [name, channel] : channels_) channel.confirmed = false;
  return !channels_.empty();
}

// A confirmation also wakes the waiters, because they missed any release published before it.
void Subscriber::pushed(const Reply& message) {
  if (message.elements.size() < 3) return;
  const std::string& kind = message.elements[0].text;
  const bool confirmation = kind == "subscribe";
  if (!confirmation && kind != "message") return;
  const auto channel = channels_.find(message.elements[1].text);
  if (channel == channels_.end()) return;  // The last waiter has already left.
  if (confirmation) channel->second.confirmed = true;
  for (Subscription* waiter : channel->second.waiters) {
    if (!confirmation) {
      waiter->message_ = message.elements[2].text;
      ++waiter->message_count_;
    }
    waiter->notified_ = true;
    waiter->changed_.notify();
  }
}

}  // namespace holdfast
