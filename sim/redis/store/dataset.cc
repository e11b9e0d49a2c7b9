#include "sim/redis/store/dataset.h"

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

namespace holdfast::sim::redis {

namespace {

// Releases a large, mostly unused buffer. Small buffers are kept for reuse.
void shrink_if_oversized(std::string& text) {
  constexpr std::size_t kMaxRetainedBytes = 1 << 20;
  if (text.capacity() > kMaxRetainedBytes && text.capacity() / 2 > text.size()) {
    text.shrink_to_fit();
  }
}
}  // namespace

void Dataset::reset(history::NodeId node, Clock wall, int hz, SimTime cycles_from) {
  propagation_.reset();
  databases_.clear();
  selected_ = 0;
  keys_ = &databases_[0];
  listener_ = nullptr;
  limits_ = EncodingLimits();
  random_ = Random(node, Purpose::service);
  wall_ = wall;
  node_ = node;
  sender_ = {};
  command_ = commands_ = 0;
  suspended_ = false;
  master_ = true;
  replaying_ = false;
  silent_ = false;
  cycles_running_ = true;
  expiry_paused_ = false;
  active_expiry_ = true;
  expiry_consumers_ = 0;
  expired_ = 0;
  lookups_ = {};
  cycle_ = Duration(std::chrono::seconds(1)) / hz;
  cycles_from_ = cycles_from;
  last_cycle_ = kernel_.now();
  expiry_cursor_ = 0;
  expiry_timer_.forget();
  cycle_timer_.forget();
  now_ms_ = wall_ms();
}

Dataset::SuspendedCommand Dataset::suspend_command() {
  HOLDFAST_CHECK(!suspended_);
  suspended_ = true;
  return {sender_, command_, start_time_, now_ms_, selected_};
}

void Dataset::resume_command(const SuspendedCommand& suspended) {
  suspended_ = false;
  sender_ = suspended.sender;
  command_ = suspended.command;
  start_time_ = suspended.start_time;
  now_ms_ = suspended.now_ms;
  select(suspended.database);
}

ServerObserver::Key Dataset::describe(const Entry& entry) const {
  const std::string_view value = entry.value.text;  // Empty for collections.
  ServerObserver::Key key{node_, entry.watch, value, sender_.actor, -1, entry.name, entry.database};
  key.content = &entry.value;
  key.session = sender_.session;
  key.sent = sender_.sent;
  key.command = sender_.command;
  if (entry.present() && entry.end_ms() != kNoDeadline) {
    // A deadline that would overflow is reported as one in the next century, not as unknown.
    constexpr std::int64_t kLatestDeadlineMs = 4'500'000'000'000;
    const auto end = expiry_time(std::min(entry.end_ms(), kLatestDeadlineMs));
    key.deadline = end ? end->time_since_epoch().count() : -2;
  }
  return key;
}

Entry& Dataset::intern(std::string_view key) {
  bool is_new = false;
  Entry& entry = keys_->intern(key, is_new);
  if (is_new) entry.watch = observer_.watch_id_of_new_key(node_, selected_, key);
  return entry;
}

Entry* Dataset::find_no_touch(std::string_view key) {
  Entry* entry = keys_->find(key);
  if (entry == nullptr || !entry->present()) return nullptr;
  if (replaying_ || !has_passed(entry->next_deadline_ms())) return entry;
  if (!is_expired(*entry)) {
    if (master_ && !expiry_paused_) delete_expired_fields(*entry, now_ms_);
    return entry;
  }
  report_expired(*entry);
  if (master_ && !expiry_paused_) delete_expired(*entry);
  return nullptr;
}

bool Dataset::holds(std::string_view key, std::string_view text) const {
  const Entry* entry = find_unexpired(0, key);
  return entry != nullptr && entry->value.type == ValueType::string && entry->value.text == text;
}

const Entry* Dataset::find_unexpired(int database, std::string_view key) const {
  const Entry* const entry = databases_[database].find(key);
  return entry == nullptr || !entry->present() || is_expired_now(*entry) ? nullptr : entry;
}

std::size_t Dataset::count_unexpired() const {
  std::size_t count = 0;
  databases_.each([&](const Entry& entry) { count += is_expired_now(entry) ? 0 : 1; });
  return count;
}

const std::string* Dataset::field_of(const Entry* hash, std::string_view name) const {
  if (hash == nullptr) return nullptr;
  const bool hidden = !replaying_ && has_passed(hash->field_deadline_ms(name));
  return hidden ? nullptr : hash->value.fields.find(name);
}

void Dataset::report_expired(Entry& entry) {
  if (!is_observed(entry) || entry.expiry_reported) return;
  entry.expiry_reported = true;
  ServerObserver::Key key = describe(entry);
  key.actor = 0;
  observer_.key_expired(key);
}

void Dataset::erase(Entry& entry) {
  entry.value.clear();
  shrink_if_oversized(entry.value.text);
  entry.deadline_ms = kNoDeadline;
  entry.expiry_reported = false;
}

void Dataset::delete_expired(Entry& entry) {
  const bool by_fields = entry.end_ms() != entry.deadline_ms;
  if (!by_fields) ++expired_;
  if (propagation_.wanted()) propagation_.add_in(entry.database).add("DEL").add(entry.name);
  erase(entry);
  if (by_fields) {
    notify_event(entry, EventClass::hash, "hexpired");
    notify_event(entry, EventClass::generic, "del");
  } else {
    notify_event(entry, EventClass::expired, "expired");
  }
  if (listener_ != nullptr) listener_->key_modified(entry);
}

// Deletes the fields that have expired by `now_ms`. At least one other field must remain.
void Dataset::delete_expired_fields(Entry& entry, std::int64_t now_ms) {
  SortedSet& deadlines = entry.value.field_deadlines;
  const std::size_t count = deadlines.count_before([now_ms](const SortedSet::Member& field) {
    return field.value < static_cast<double>(now_ms);
  });
  if (count == 0) return;

  for (std::size_t i = 0; i < count; ++i) {
    entry.value.fields.erase(deadlines[i].name);
    if (!propagation_.wanted()) continue;
    propagation_.add_in(entry.database).add("HDEL").add(entry.name).add(deadlines[i].name);
  }
  deadlines.erase_ranks(0, count);
  notify_event(entry, EventClass::hash, "hexpired");
  if (listener_ != nullptr) listener_->key_modified(entry);
}

// Returns the entry to overwrite. Saves an observed key's unexpired string in previous_value_.
Entry& Dataset::prepare_overwrite(std::string_view key) {
  Entry& entry = intern(key);
  previous_value_.clear();
  if (!entry.present()) notify_event(entry, EventClass::added, "new");
  if (is_observed(entry) && entry.present() && !is_expired(entry)) {
    previous_value_.swap(entry.value.text);
  }
  entry.expiry_reported = false;
  entry.last_access_ms = now_ms_;
  entry.changed_by = command_;
  return entry;
}

void Dataset::finish_overwrite(Entry& entry) {
  if (is_observed(entry)) observer_.key_set(describe(entry), previous_value_);
  schedule_expiry(entry);
}

Entry& Dataset::set_string(std::string_view key, std::string_view text, std::int64_t deadline_ms) {
  Entry& entry = prepare_overwrite(key);
  if (entry.value.type != ValueType::string) entry.value.clear();
  entry.value.type = ValueType::string;
  entry.value.text.assign(text);
  shrink_if_oversized(entry.value.text);
  entry.deadline_ms = deadline_ms;
  finish_overwrite(entry);
  return entry;
}

Entry& Dataset::set_value(std::string_view key, Value value, std::int64_t deadline_ms) {
  Entry& entry = prepare_overwrite(key);
  entry.value = std::move(value);
  entry.deadline_ms = deadline_ms;
  finish_overwrite(entry);
  return entry;
}

bool Dataset::store(std::string_view key, Value value, EventClass kind, std::string_view event) {
  if (value.elements() > 0) {
    const Entry* old = find(key);
    Entry& stored = set_value(key, std::move(value), kNoDeadline);
    if (old == nullptr) {
      signal_modified(stored, kind, event);
    } else if (listener_ != nullptr) {
      listener_->key_replaced(stored);
      notify_event(stored, kind, event);
    }
    return true;
  }
  Entry* old = keys_->find(key);  // An expired key is deleted too.
  if (old == nullptr || !old->present()) return false;
  remove(*old);
  signal_modified(*old, EventClass::generic, "del");
  return true;
}

void Dataset::update_string(Entry& entry, std::string_view text) {
  previous_value_.clear();
  if (is_observed(entry) && !is_expired(entry)) previous_value_.swap(entry.value.text);
  entry.value.text.assign(text);
  shrink_if_oversized(entry.value.text);
  entry.changed_by = command_;
  finish_overwrite(entry);
}

void Dataset::set_deadline(Entry& entry, std::int64_t deadline_ms) {
  const bool was_expired = entry.expiry_reported;
  entry.deadline_ms = deadline_ms;
  entry.changed_by = command_;
  entry.expiry_reported = false;
  if (is_observed(entry)) {
    const ServerObserver::Key key = describe(entry);
    if (was_expired && !is_expired(entry)) observer_.key_revived(key);
    observer_.key_ttl_changed(key);
  }
  schedule_expiry(entry);
}

void Dataset::remove(Entry& entry) {
  entry.changed_by = command_;
  if (is_expired(entry)) report_expired(entry);
  if (is_observed(entry) && !entry.expiry_reported) observer_.key_deleted(describe(entry));
  erase(entry);
}

void Dataset::drop(Entry& entry, history::DropCause cause) {
  entry.changed_by = command_;
  if (is_expired(entry)) report_expired(entry);
  if (is_observed(entry) && !entry.expiry_reported) observer_.key_dropped(describe(entry), cause);
  erase(entry);
}

void Dataset::drop_all(int database, history::DropCause cause) {
  if (listener_ != nullptr) listener_->before_flush(database);
  databases_.each([&](Entry& entry) {
    if (database == kAllDatabases || entry.database == database) drop(entry, cause);
  });
}

Entry& Dataset::find_or_create(std::string_view key, ValueType type) {
  Entry& entry = intern(key);
  if (!entry.present()) {
    notify_event(entry, EventClass::added, "new");
    entry.last_access_ms = now_ms_;
    entry.value.type = type;
    entry.deadline_ms = kNoDeadline;
    entry.expiry_reported = false;
  }
  return entry;
}

void Dataset::collection_modified(Entry& entry, EventClass kind, std::string_view event) {
  signal_modified(entry, kind, event);
  if (entry.value.elements() == 0 && entry.value.type != ValueType::stream) {
    remove(entry);
    notify_event(entry, EventClass::generic, "del");
  } else if (is_observed(entry)) {
    observer_.key_set(describe(entry), {});
  }
  // The change may have removed the last field without a TTL.
  if (entry.value.field_deadlines.size() > 0) schedule_expiry(entry);
}

void Dataset::list_appended(Entry& entry, std::string_view element) {
  entry.changed_by = command_;
  if (is_observed(entry)) observer_.list_appended(describe(entry), element);
}

void Dataset::lose_all(history::DropCause cause) {
  begin();
  listener_ = nullptr;
  drop_all(kAllDatabases, cause);
  databases_.clear();
  expiry_timer_.stop();
  cycle_timer_.stop();
}

void Dataset::load(const Databases& all) {
  all.each([this](const Entry& loaded) {
    select(loaded.database);
    Entry& entry = intern(loaded.name);
    entry.value.copy_from(loaded.value);
    entry.deadline_ms = loaded.deadline_ms;
    entry.expiry_reported = false;
  });
  select(0);
}

void Dataset::discard_expired() {
  begin();
  databases_.each([this](Entry& entry) {
    if (is_expired(entry)) erase(entry);
  });
}

void Dataset::report_loaded_keys() {
  begin();
  databases_.each([this](Entry& entry) {
    if (is_expired(entry)) {
      entry.expiry_reported = true;  // The key expired before the load, so there is no report.
    } else if (is_observed(entry)) {
      observer_.key_set(describe(entry), {});
    }
    schedule_expiry(entry);
  });
}

void Dataset::replace(const Databases& all, history::DropCause cause) {
  begin();
  if (listener_ != nullptr) listener_->before_flush(kAllDatabases);
  databases_.each([&](Entry& old) {
    const Entry* fresh = all[old.database].find(old.name);
    const bool stays = fresh != nullptr && fresh->present() && fresh->value.equals(old.value);
    if (!stays) drop(old, cause);
  });
  all.each([this](const Entry& fresh) {
    select(fresh.database);
    Entry& entry = intern(fresh.name);
    if (entry.present()) {
      if (entry.deadline_ms != fresh.deadline_ms) set_deadline(entry, fresh.deadline_ms);
      return;
    }
    entry.value.copy_from(fresh.value);
    entry.deadline_ms = fresh.deadline_ms;
    entry.expiry_reported = is_expired(entry);
    if (is_observed(entry) && !entry.expiry_reported) {
      observer_.key_set(describe(entry), {});
    }
    schedule_expiry(entry);
  });
}

void Dataset::reload(const Databases& all) {
  const int selected = selected_;
  replace(all, history::DropCause::restart);
  select(selected);
  if (!master_) return;
  databases_.each([this](Entry& entry) {
    if (!is_expired(entry)) return;
    report_expired(entry);
    erase(entry);
  });
}

}  // namespace holdfast::sim::redis
