#include "sim/redis/clients/watches.h"

#include <algorithm>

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
  const Entry* entry = data_.databases()[key.database].find(key.name);
  const bool dead = entry != nullptr && entry->present() && data_.is_expired(*entry);
  watched.push_back({{key.database, std::string(key.name)}, dead});
  auto it = watchers_.find(key);
  if (it == watchers_.end()) {
    it = watchers_.emplace(watched.back().key, std::vector<SessionId>()).first;
  }
  it->second.push_back(id);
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
  const Databases& all = data_.databases();
  return std::any_of(session.extras->watched.begin(), session.extras->watched.end(),
                     [&](const WatchedKey& watched) {
                       if (watched.was_expired) return false;
                       const Entry* entry = all[watched.key.database].find(watched.key.name);
                       return entry != nullptr && entry->present() && data_.is_expired(*entry);
                     });
}

bool Watches::exists(KeyView key) const {
  const Entry* entry = data_.databases()[key.database].find(key.name);
  return entry != nullptr && entry->present();
}

// Aborts the transaction of each watching session for which `changed` returns true.
template <class Changed>
void Watches::touch(const std::vector<SessionId>& watching, KeyView key, Changed changed) {
  // Iterate over a copy, because forget() modifies the list.
  for (const SessionId id : std::vector<SessionId>(watching)) {
    Session& session = sessions_[id];
    WatchedKey* watched = find(session.extras->watched, key);
    if (!changed(*watched)) continue;
    session.modes |= kDirtyCas;
    forget(id);
  }
}

void Watches::key_modified(const Entry& entry) {
  const KeyView key(entry.database, entry.name);
  const auto it = watchers_.find(key);
  if (it == watchers_.end()) return;
  touch(it->second, key, [&entry](WatchedKey& watched) {
    const bool removed_expired = watched.was_expired && !entry.present();
    if (removed_expired) watched.was_expired = false;
    return !removed_expired;
  });
}

void Watches::before_flush(int database) {
  std::vector<KeyName> keys;
  for (const auto& [key, watching] : watchers_) {
    const bool concerned = database == kAllDatabases || key.database == database;
    if (concerned && exists(key)) keys.push_back(key);
  }
  for (const KeyName& key : keys) {
    const auto it = watchers_.find(KeyView(key));
    if (it == watchers_.end()) continue;
    touch(it->second, key, [](WatchedKey& watched) {
      const bool was_expired = watched.was_expired;
      watched.was_expired = false;
      return !was_expired;
    });
  }
}

}  // namespace holdfast::sim::redis
