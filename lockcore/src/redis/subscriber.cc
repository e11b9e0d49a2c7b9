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
  if (node != nullptr && node->leave(*this)) node->say("UNSUBSCRIBE", channel_);
}

Subscriber::Subscriber(std::shared_ptr<RedisClient> connection)
    : connection_(std::move(connection)) {
  connection_->listen(this);
}

void Subscriber::say(std::string_view verb, std::string_view channel) {
  connection_->send_pubsub({verb, channel});
}

void Subscriber::join(Subscription& waiter) {
  Channel& channel = channels_[waiter.channel_];
  channel.waiters.push_back(&waiter);
  waiter.heard_ = channel.confirmed;  // a release since its last try was told to others only
  if (channel.waiters.size() == 1) say("SUBSCRIBE", waiter.channel_);
}

bool Subscriber::leave(Subscription& waiter) noexcept {
  const auto channel = channels_.find(waiter.channel_);
  std::erase(channel->second.waiters, &waiter);
  if (!channel->second.waiters.empty()) return false;
  channels_.erase(channel);
  return true;
}

void Subscriber::connected() {
  for (const auto& [name, channel] : channels_) say("SUBSCRIBE", name);
}

bool Subscriber::disconnected() {
  for (auto& [name, channel] : channels_) channel.confirmed = false;
  return !channels_.empty();
}

// A confirmation says as much as a message: whatever was published before it was missed.
void Subscriber::pushed(const Reply& message) {
  if (message.elements.size() < 2) return;
  const std::string& kind = message.elements[0].text;
  const bool confirmation = kind == "subscribe";
  if (!confirmation && kind != "message") return;
  const auto channel = channels_.find(message.elements[1].text);
  if (channel == channels_.end()) return;  // its last waiter has left
  if (confirmation) channel->second.confirmed = true;
  for (Subscription* waiter : channel->second.waiters) {
    waiter->heard_ = true;
    waiter->changed_.notify();
  }
}

}  // namespace holdfast
