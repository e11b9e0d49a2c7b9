#include "sim/redis/clients/tracking.h"

#include <algorithm>
#include <utility>

#include "sim/redis/clients/pubsub.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::string_view kInvalidations = "__redis__:invalidate";  // The channel for RESP2.

}  // namespace

void Tracking::reset() {
  tracking_sessions_ = 0;
  script_reads_ = false;
  readers_.clear();
  prefixes_.clear();
  deferred_.clear();
  broadcasts_.clear();
}

void Tracking::enable(SessionId id, const TrackingOptions& options) {
  Session& session = sessions_[id];
  if ((session.modes & kTracking) == 0) ++tracking_sessions_;
  session.modes |= kTracking;
  TrackingOptions& own = session.ensure_extras().tracking;
  std::vector<std::string> prefixes = std::move(own.prefixes);
  own = options;
  own.prefixes = std::move(prefixes);
  if (!options.broadcast) return;
  std::vector<std::string> added = options.prefixes;
  if (added.empty()) added.emplace_back();
  for (std::string& prefix : added) {
    std::vector<SessionId>& listeners = prefixes_[prefix];
    if (std::find(listeners.begin(), listeners.end(), id) != listeners.end()) continue;
    listeners.push_back(id);
    own.prefixes.push_back(std::move(prefix));
  }
  std::sort(own.prefixes.begin(), own.prefixes.end());
}

void Tracking::disable(SessionId id) {
  Session& session = sessions_[id];
  if ((session.modes & kTracking) == 0) return;
  session.modes &= ~kTracking;
  --tracking_sessions_;
  for (const std::string& prefix : session.extras->tracking.prefixes) {
    const auto it = prefixes_.find(prefix);
    std::erase(it->second, id);
    if (it->second.empty()) prefixes_.erase(it);
  }
  session.extras->tracking = {};
}

// As in Redis 7.0, a script that reads any key tracks its KEYS, not the keys that it reads.
void Tracking::remember_reads(const Execution& run) {
  const SessionId id = run.session != 0 ? run.session : sessions_.current().session;
  if (id == 0 || !sessions_[id].is(kTracking)) return;

  const bool reads = (run.spec.flags & (kReads | kScript)) == kReads;
  if (run.in_script) {
    script_reads_ = script_reads_ || reads;
    return;
  }
  if (!std::exchange(script_reads_, false) && !reads) return;
  for_each_key(run.spec, run.command, [this, id](std::string_view key) { remember(id, key); });
}

void Tracking::remember(SessionId id, std::string_view key) {
  const TrackingOptions& options = sessions_[id].extras->tracking;
  if (options.broadcast) return;
  using Caching = TrackingOptions::Caching;
  if (options.opt_in && options.caching != Caching::yes) return;
  if (options.opt_out && options.caching == Caching::no) return;
  auto it = readers_.find(key);
  if (it == readers_.end()) it = readers_.emplace(key, std::vector<SessionId>()).first;
  std::vector<SessionId>& readers = it->second;
  if (std::find(readers.begin(), readers.end(), id) == readers.end()) readers.push_back(id);
}

void Tracking::command_finished(Session& session) {
  if (session.is(kInMulti)) return;
  if (session.last_command != nullptr && session.last_command->name.starts_with("client|")) return;
  session.extras->tracking.caching = TrackingOptions::Caching::unset;
}

void Tracking::key_modified(const Entry& entry, SessionId writer) {
  for (const auto& [prefix, listeners] : prefixes_) {
    if (!std::string_view(entry.name).starts_with(prefix)) continue;
    broadcasts_.emplace(entry.name, writer);
    break;
  }
  if (const auto it = readers_.find(entry.name); it != readers_.end()) invalidate(it, writer, true);
}

void Tracking::invalidate(Readers::iterator key, SessionId writer, bool key_changed) {
  const auto [name, readers] = std::move(*key);
  readers_.erase(key);
  for (const SessionId id : readers) {
    const Session& session = sessions_[id];
    if ((session.modes & kTracking) == 0 || session.extras->tracking.broadcast) continue;
    if (key_changed && id == writer && session.extras->tracking.no_loop) continue;
    Reply keys = Reply::array({Reply::bulk(name)});
    notify_or_defer(id, writer, std::move(keys));
  }
}

void Tracking::enforce_key_limit(SessionId writer) {
  const std::int64_t limit = config_.number(Setting::tracking_table_max_keys);
  if (limit == 0) return;
  while (readers_.size() > static_cast<std::size_t>(limit)) {
    const auto drawn = data_.random().below(readers_.size());
    invalidate(std::next(readers_.begin(), static_cast<std::ptrdiff_t>(drawn)), writer, false);
  }
}

void Tracking::before_flush(SessionId writer) {
  readers_.clear();
  sessions_.each([&](const Session& session) {
    if (session.is(kTracking)) notify_or_defer(session.id, writer, Reply());
  });
}

void Tracking::notify_or_defer(SessionId id, SessionId writer, Reply keys) {
  if (id != writer) return notify(id, std::move(keys));
  deferred_.emplace_back(id, std::move(keys));
}

void Tracking::send_deferred() {
  if (deferred_.empty()) return;
  for (auto& [session, keys] : std::exchange(deferred_, {})) notify(session, std::move(keys));
}

void Tracking::send_broadcasts() {
  if (broadcasts_.empty()) return;
  for (const auto& [prefix, listeners] : prefixes_) broadcast(prefix, listeners);
  broadcasts_.clear();
}

// Sends each listener one message with the prefix's changed keys. NOLOOP omits its own writes.
void Tracking::broadcast(const std::string& prefix, const std::vector<SessionId>& listeners) {
  for (const SessionId id : listeners) {
    const bool no_loop = sessions_[id].extras->tracking.no_loop;
    Reply keys = Reply::array({});
    for (const auto& [key, writer] : broadcasts_) {
      if (!std::string_view(key).starts_with(prefix) || (no_loop && writer == id)) continue;
      keys.elements.push_back(Reply::bulk(key));
    }
    if (!keys.elements.empty()) notify(id, std::move(keys));
  }
}

void Tracking::notify(SessionId id, Reply keys) {
  Session* session = &sessions_[id];
  if ((session->modes & kTracking) == 0) return;
  const SessionId redirect = session->extras->tracking.redirect;
  if (redirect != 0) {
    Session& other = sessions_[redirect];
    if (!other.open) {
      session->extras->tracking.redirect_broken = true;
      if (!session->resp3) return;
      return replies_.push(
          id, make_push({Reply::bulk("tracking-redir-broken"), Reply::number(redirect)}));
    }
    session = &other;
    id = redirect;
  }
  if (session->resp3) {
    return replies_.push(id, make_push({Reply::bulk("invalidate"), std::move(keys)}));
  }
  if (redirect == 0 || (session->modes & kSubscribed) == 0) return;
  replies_.push(id,
                make_push({Reply::bulk("message"), Reply::bulk(kInvalidations), std::move(keys)}));
}

}  // namespace holdfast::sim::redis
