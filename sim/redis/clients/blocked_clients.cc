#include "sim/redis/clients/blocked_clients.h"

#include <algorithm>
#include <utility>

namespace holdfast::sim::redis {

namespace {

bool waits_for(const std::vector<KeyName>& keys, KeyView key) {
  return std::ranges::any_of(keys, [key](const KeyName& each) { return KeyView(each) == key; });
}

}  // namespace

bool BlockedClients::Waiter::can_be_served_by(const Entry& entry) const {
  for (std::size_t i = 0; type == entry.value.type && i < keys.size(); ++i) {
    if (KeyView(keys[i]) != KeyView(entry.database, entry.name)) continue;
    if (type != ValueType::stream || entry.value.stream.has_entry_after(after[i])) return true;
  }
  return false;
}

void BlockedClients::reset() {
  waiters_.clear();
  ready_.clear();
  served_ = nullptr;
}

void BlockedClients::add(Session& session, const CommandSpec& spec, const Command& command,
                         const BlockRequest& request, Action on_timeout) {
  Waiter waiter;
  waiter.session = session.id;
  waiter.spec = &spec;
  waiter.command = command;
  waiter.type = request.type;
  for (const std::string_view key : request.keys) {
    waiter.keys.push_back({session.database, std::string(key)});
  }
  waiter.after.assign(request.after.begin(), request.after.end());
  waiter.retry = request.retry;

  waiter.on_timeout = on_timeout;
  waiter.until = blocking_deadline(data_.wall_now(), request.timeout_ms);
  arm(waiter);
  waiters_.push_back(std::move(waiter));
  session.blocked = true;
}

void BlockedClients::arm(Waiter& waiter) {
  if (!waiter.until) return;
  kernel_.cancel(waiter.timeout);
  const auto end = data_.wall().when(*waiter.until, kernel_.now());
  if (end) waiter.timeout = kernel_.at(*end, waiter.on_timeout);
}

void BlockedClients::add_overdue(Duration wall, std::vector<OverdueWait>& waits) const {
  for (const Waiter& waiter : waiters_) {
    if (waiter.until && wall >= *waiter.until) waits.push_back({*waiter.until, waiter.session});
  }
}

void BlockedClients::clock_changed() {
  for (Waiter& waiter : waiters_) arm(waiter);
}

bool BlockedClients::forget(SessionId session) {
  const auto it = std::ranges::find(waiters_, session, &Waiter::session);
  if (it == waiters_.end()) return false;
  kernel_.cancel(it->timeout);
  waiters_.erase(it);
  return true;
}

void BlockedClients::take_all(std::vector<SessionId>& sessions) {
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    kernel_.cancel(waiter.timeout);
    sessions.push_back(waiter.session);
  }
}

void BlockedClients::key_modified(const Entry& entry) {
  const KeyView key(entry.database, entry.name);
  if (waits_for(ready_, key)) return;
  const bool wanted = std::any_of(waiters_.begin(), waiters_.end(), [&](const Waiter& waiter) {
    return waiter.type == entry.value.type && waits_for(waiter.keys, key);
  });
  if (wanted) ready_.push_back({key.database, std::string(key.name)});
}

bool BlockedClients::is_serving_key(const Entry& entry) const {
  return served_ != nullptr && KeyView(*served_) == KeyView(entry.database, entry.name);
}

std::optional<BlockedClients::Retried> BlockedClients::begin_serving(const KeyName& key) {
  const Entry* entry = data_.databases()[key.database].find(key.name);
  if (entry == nullptr) return std::nullopt;
  if (data_.is_expired_now(*entry)) {
    data_.expire_if_needed(key.database, key.name);
    return std::nullopt;
  }

  const auto it = std::find_if(waiters_.begin(), waiters_.end(), [&](const Waiter& waiter) {
    return waiter.can_be_served_by(*entry);
  });
  if (it == waiters_.end()) return std::nullopt;

  served_ = &key;
  served_type_ = it->type;
  Retried retried{it->session, it->spec, it->retry(it->command, key.name)};
  forget(it->session);
  return retried;
}

}  // namespace holdfast::sim::redis
