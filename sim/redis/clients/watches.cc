#include "sim/redis/clients/watches.h"

#include <algorithm>
#include <utility>

namespace holdfast::sim::redis {

namespace {

WatchedKey* find(std::vector<WatchedKey>& watched, KeyView key) {
  const auto it = std::find_if(watched.begin(), watched.end(),
                               [key](const WatchedKey& each) { return KeyView(each.key) == key; });
  return it == watched.end() ? nullptr : &*it;
}

}  // namespace

void Watches::add(SessionId id, KeyView key) {
  Session& session = sessions_[id];
  std::vector<WatchedKey>& watched = session.ensure_extras().watched;
  if (find(watched, key) != nullptr) return;
  watched.push_back({{key.database, std::string(key.name)}, is_expired(key)});
  watchers_[watched.back().key].push_back(id);
}

void Watches::forget(SessionId id) {
  Session& session = sessions_[id];
  if (!session.extras || session.extras->watched.empty()) return;
  for (const WatchedKey& watched : session.extras->watched) {
    const auto it = watchers_.find(KeyView(watched.key));
    std::erase(it->second, id);
    if (it->second.empty()) watchers_.erase(it);
  }
  session.extras->watched.clear();
}

bool Watches::has_expired(SessionId id) const {
  const Session& session = sessions_[id];
  if (!session.extras) return false;
  return std::ranges::any_of(session.extras->watched, [this](const WatchedKey& watched) {
    return !watched.was_expired && is_expired(watched.key);
  });
}

bool Watches::is_expired(KeyView key) const {
  const Entry* entry = data_.databases()[key.database].find(key.name);
  return entry != nullptr && entry->present() && data_.is_expired(*entry);
}

// Aborts the transactions that watch `key`. Removing a key that was expired at WATCH is no change.
void Watches::touch(KeyView key, bool is_removed) {
  const auto it = watchers_.find(key);
  if (it == watchers_.end()) return;

  // Iterate over a copy, because forget() modifies the list.
  for (const SessionId id : std::vector<SessionId>(it->second)) {
    Session& session = sessions_[id];
    WatchedKey* watched = find(session.extras->watched, key);
    if (is_removed && std::exchange(watched->was_expired, false)) continue;
    session.modes |= kDirtyCas;
    forget(id);
  }
}

void Watches::before_flush(int database) {
  std::vector<KeyName> keys;
  for (const auto& [key, watching] : watchers_) {
    if (database != kAllDatabases && key.database != database) continue;
    const Entry* entry = data_.databases()[key.database].find(key.name);
    if (entry != nullptr && entry->present()) keys.push_back(key);
  }
  for (const KeyName& key : keys) touch(key, true);
}

}  // namespace holdfast::sim::redis
