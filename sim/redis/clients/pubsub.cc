#include "sim/redis/clients/pubsub.h"

#include <algorithm>

#include "sim/redis/text/glob.h"

namespace holdfast::sim::redis {

void PubSub::reset() {
  for (Listeners& each : listeners_) each.clear();
}

void PubSub::subscribe(SessionId id, ChannelKind kind, std::string_view name) {
  auto& own = sessions_[id].ensure_extras().channels[static_cast<std::size_t>(kind)];
  if (std::find(own.begin(), own.end(), name) != own.end()) return;
  own.emplace_back(name);
  of(kind)[own.back()].push_back(id);
  sessions_[id].modes |= kSubscribed;
}

void PubSub::unsubscribe(SessionId id, ChannelKind kind, std::string_view name) {
  auto& own = sessions_[id].ensure_extras().channels[static_cast<std::size_t>(kind)];
  const auto mine = std::find(own.begin(), own.end(), name);
  if (mine == own.end()) return;
  const auto it = of(kind).find(name);
  std::erase(it->second, id);
  if (it->second.empty()) of(kind).erase(it);
  own.erase(mine);
  if (count(id, ChannelKind::channel) + count(id, ChannelKind::shard) == 0) {
    sessions_[id].modes &= ~kSubscribed;
  }
}

void PubSub::forget(SessionId id) {
  Session& session = sessions_[id];
  if ((session.modes & kSubscribed) == 0) return;
  for (const ChannelKind kind : {ChannelKind::channel, ChannelKind::pattern, ChannelKind::shard}) {
    const auto names = session.extras->channels[static_cast<std::size_t>(kind)];
    for (const std::string& name : names) unsubscribe(id, kind, name);
  }
}

std::int64_t PubSub::count(SessionId id, ChannelKind kind) const {
  const Session& session = sessions_[id];
  if (kind == ChannelKind::shard) return session.subscriptions(kind);
  return session.subscriptions(ChannelKind::channel) + session.subscriptions(ChannelKind::pattern);
}

std::int64_t PubSub::publish(std::string_view channel, std::string_view message) {
  std::int64_t receivers = deliver(ChannelKind::channel, channel, message);
  for (const auto& [pattern, sessions] : of(ChannelKind::pattern)) {
    if (!matches_glob(pattern, channel)) continue;
    for (const SessionId session : sessions) {
      replies_.push(session, make_push({Reply::bulk("pmessage"), Reply::bulk(pattern),
                                        Reply::bulk(channel), Reply::bulk(message)}));
      ++receivers;
    }
  }
  return receivers;
}

std::int64_t PubSub::publish_to_shard(std::string_view channel, std::string_view message) {
  return deliver(ChannelKind::shard, channel, message);
}

// Sends a message to the subscribers of exactly this channel, and returns their number.
std::int64_t PubSub::deliver(ChannelKind kind, std::string_view channel, std::string_view message) {
  const auto it = of(kind).find(channel);
  if (it == of(kind).end()) return 0;
  const Reply type = Reply::bulk(kind == ChannelKind::shard ? "smessage" : "message");
  for (const SessionId session : it->second) {
    replies_.push(session, make_push({type, Reply::bulk(channel), Reply::bulk(message)}));
  }
  return static_cast<std::int64_t>(it->second.size());
}

}  // namespace holdfast::sim::redis
