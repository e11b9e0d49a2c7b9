// The subscriptions of one server to channels, patterns and shard channels.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/redis_client.h>

#include "sim/redis/clients/replies.h"

namespace holdfast::sim::redis {

class PubSub {
 public:
  using Listeners = std::map<std::string, std::vector<SessionId>, std::less<>>;

  PubSub(Sessions& sessions, Replies& replies) : sessions_(sessions), replies_(replies) {}
  void reset();

  void subscribe(SessionId session, ChannelKind kind, std::string_view name);
  void unsubscribe(SessionId session, ChannelKind kind, std::string_view name);
  void forget(SessionId session);  // Removes all its subscriptions without confirmations.
  // Returns the count that SUBSCRIBE reports: channels plus patterns, or shard channels alone.
  std::int64_t count(SessionId session, ChannelKind kind) const;
  const Listeners& listeners(ChannelKind kind) const { return of(kind); }

  // Deliver a message to local subscribers and return the number of receivers.
  std::int64_t publish(std::string_view channel, std::string_view message);
  std::int64_t publish_to_shard(std::string_view channel, std::string_view message);

 private:
  Listeners& of(ChannelKind kind) { return listeners_[static_cast<std::size_t>(kind)]; }
  const Listeners& of(ChannelKind kind) const { return listeners_[static_cast<std::size_t>(kind)]; }
  std::int64_t deliver(ChannelKind kind, std::string_view channel, std::string_view message);

  Sessions& sessions_;
  Replies& replies_;
  std::array<Listeners, kChannelKinds> listeners_;
};

// Builds a push reply, as used for pub/sub messages and tracking invalidations.
inline Reply make_push(std::vector<Reply> parts) {
  return {.type = Reply::Type::push, .elements = std::move(parts)};
}

}  // namespace holdfast::sim::redis
