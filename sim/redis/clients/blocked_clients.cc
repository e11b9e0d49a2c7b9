#include "sim/redis/clients/blocked_clients.h"

#include <algorithm>
#include <utility>

#include "sim/redis/server/event_kinds.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

namespace {

bool waits_for(const std::vector<KeyName>& keys, KeyView key) {
  return std::any_of(keys.begin(), keys.end(),
                     [key](const KeyName& each) { return KeyView(each) == key; });
}

Reply timeout_reply() {
  Reply reply;
  reply.type = Reply::Type::null_array;
  return reply;
}

}  // namespace

void BlockedClients::reset() {
  waiters_.clear();
  ready_.clear();
  served_ = nullptr;
  ++generation_;
}

void BlockedClients::add(SessionId id, const CommandSpec& spec, const Command& command,
                         const BlockRequest& request) {
  Session& session = server_.sessions()[id];
  Waiter waiter;
  waiter.session = id;
  waiter.spec = &spec;
  waiter.command = command;
  waiter.type = request.type;
  for (const std::string_view key : request.keys) {
    waiter.keys.push_back({session.database, std::string(key)});
  }
  waiter.retry = request.retry;
  waiter.timed = !is_infinite_timeout(request.timeout_ms);
  if (waiter.timed) waiter.until = timeout_deadline(server_.data().wall_now(), request.timeout_ms);
  arm(waiter);
  waiters_.push_back(std::move(waiter));
  session.blocked = true;
  server_.key_notifier().update_subscriptions();
}

void BlockedClients::arm(Waiter& waiter) {
  if (!waiter.timed) return;
  Kernel& kernel = server_.kernel();
  kernel.cancel(waiter.timeout);
  const auto end = server_.data().wall().when(waiter.until, kernel.now());
  if (end)
    waiter.timeout = kernel.at(*end, {&BlockedClients::on_timeout, this, generation_, kWaitEnds});
}

void BlockedClients::on_timeout(void* self, std::uint64_t generation) {
  auto& waiting = *static_cast<BlockedClients*>(self);
  if (generation == waiting.generation_ && !waiting.server_.busy())
    waiting.server_.end_overdue_waits();
}

void BlockedClients::add_overdue(Duration wall, std::vector<OverdueWait>& waits) const {
  for (const Waiter& waiter : waiters_) {
    if (waiter.timed && wall >= waiter.until) waits.push_back({waiter.until, waiter.session});
  }
}

void BlockedClients::clock_changed() {
  for (Waiter& waiter : waiters_) arm(waiter);
}

void BlockedClients::forget(SessionId session) {
  const auto it = std::find_if(waiters_.begin(), waiters_.end(), [session](const Waiter& waiter) {
    return waiter.session == session;
  });
  if (it == waiters_.end()) return;
  server_.kernel().cancel(it->timeout);
  waiters_.erase(it);
  server_.key_notifier().update_subscriptions();
}

bool BlockedClients::end(SessionId session, Reply reply) {
  const std::size_t before = waiters_.size();
  forget(session);
  if (waiters_.size() == before) return false;
  if (reply.type == Reply::Type::nil) reply = timeout_reply();
  server_.unblock(session, std::move(reply));
  return true;
}

void BlockedClients::disconnect_all() {
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    server_.kernel().cancel(waiter.timeout);
    server_.force_unblocked(waiter.session);
  }
  server_.key_notifier().update_subscriptions();
}

void BlockedClients::mark_ready(KeyView key, ValueType type) {
  if (waits_for(ready_, key)) return;
  const bool wanted = std::any_of(waiters_.begin(), waiters_.end(), [&](const Waiter& waiter) {
    return waiter.type == type && waits_for(waiter.keys, key);
  });
  if (wanted) ready_.push_back({key.database, std::string(key.name)});
}

bool BlockedClients::is_serving_key(const Entry& entry) const {
  return served_ != nullptr && KeyView(*served_) == KeyView(entry.database, entry.name);
}

void BlockedClients::key_modified(const Entry& entry) {
  mark_ready({entry.database, entry.name}, entry.value.type);
}

// Loops because serving a BLMOVE can make another key ready.
void BlockedClients::serve() {
  while (!ready_.empty()) {
    for (const KeyName& key : std::exchange(ready_, {})) serve_key(key);
  }
}

void BlockedClients::serve_key(const KeyName& key) {
  while (true) {
    const Entry* entry = server_.data().databases()[key.database].find(key.name);
    if (entry == nullptr) return;
    if (server_.data().is_expired_now(*entry))
      return server_.expire_if_needed(key.database, key.name);
    const auto it = std::find_if(waiters_.begin(), waiters_.end(), [&](const Waiter& waiter) {
      return waiter.type == entry->value.type && waits_for(waiter.keys, key);
    });
    if (it == waiters_.end()) return;
    Waiter waiter = std::move(*it);
    server_.kernel().cancel(waiter.timeout);
    waiters_.erase(it);
    served_ = &key;
    served_type_ = waiter.type;
    server_.serve_blocked_client(waiter.session, *waiter.spec,
                                 waiter.retry(waiter.command, key.name));
    served_ = nullptr;
    server_.key_notifier().update_subscriptions();
  }
}

}  // namespace holdfast::sim::redis
