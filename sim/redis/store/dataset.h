// The databases of one server, together with its wall clock. Dataset decides when a key expires and
// deletes it when Redis would (conformance cases E1, E7, E8 and R4).
//
// Changes are reported in two ways. The ServerObserver records the history of the keys that it
// observes. The KeyListener drives Redis features such as WATCH, for all keys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/core/clock.h"
#include "sim/core/kernel.h"
#include "sim/core/random.h"
#include "sim/redis/server/timer.h"
#include "sim/redis/server_observer.h"
#include "sim/redis/store/databases.h"
#include "sim/redis/store/key_listener.h"
#include "sim/redis/store/keyspace.h"
#include "sim/redis/store/propagation.h"

namespace holdfast::sim::redis {

// A component that depends on when active expiry deletes a key.
enum class ExpiryConsumer : std::uint8_t { replicas = 1, listeners = 2, slow_disk = 4 };

// Rounds a clock reading down to milliseconds, like mstime() in Redis.
inline std::int64_t whole_ms(Duration reading) {
  return std::chrono::floor<std::chrono::milliseconds>(reading).count();
}

class Dataset {
 public:
  // `after_cycle` runs after each timed expiry cycle, whose deletions may need an fsync.
  Dataset(Kernel& kernel, ServerObserver& observer, Action after_cycle)
      : kernel_(kernel), observer_(observer), after_cycle_(after_cycle) {}
  Dataset(const Dataset&) = delete;
  Dataset& operator=(const Dataset&) = delete;

  void reset(history::NodeId node, Clock wall, int hz, SimTime cycles_from);

  // Starts a command. All its expiry checks use the time read here (conformance case E4).
  void begin(Sender sender = {}) {
    sender_ = sender;
    command_ = sender_.command = ++commands_;
    start_time_ = wall_now();
    now_ms_ = whole_ms(start_time_);
    if (!suspended_) keys_->compact_if_needed();
  }
  // Starts the next command of a transaction, without reading the clock again.
  void begin_queued_command() { command_ = ++commands_; }
  // The state of a slow script's command, saved while the server handles other clients.
  struct SuspendedCommand {
    Sender sender = {};
    std::uint32_t command = 0;
    Duration start_time{};
    std::int64_t now_ms = 0;
    int database = 0;
  };
  SuspendedCommand suspend_command();
  void resume_command(const SuspendedCommand& suspended);
  // Selects the database that later lookups and changes apply to.
  void select(int database) {
    if (database == selected_) return;
    selected_ = database;
    keys_ = &databases_[database];
    propagation_.select(database);
  }
  int selected() const { return selected_; }
  history::ActorId actor() const { return sender_.actor; }
  std::uint32_t command() const { return command_; }
  std::int64_t wall_ms() const { return whole_ms(wall_now()); }
  // Returns the time for TIME, PTTL and relative TTLs. Up to Redis 7.0 this is the current time.
  // Later versions use the start time of the client's command.
  Duration command_time() const { return frozen_time_ ? start_time_ : wall_now(); }
  std::int64_t command_ms() const { return frozen_time_ ? now_ms_ : wall_ms(); }
  void freeze_command_time(bool frozen) { frozen_time_ = frozen; }
  Duration wall_now() const { return wall_.read(kernel_.now()); }

  // Sets the role. A replica hides expired keys from clients but never deletes them. Commands that
  // are replayed from the master or the AOF ignore expiry (conformance case R4).
  void set_master(bool master);
  bool is_master() const { return master_; }
  void set_replaying(bool replaying) { replaying_ = replaying; }
  bool replaying() const { return replaying_; }
  // Suppresses reports to the observer, for use while loading from disk.
  void set_silent(bool silent) { silent_ = silent; }
  EncodingLimits& limits() { return limits_; }
  Propagation& propagation() { return propagation_; }
  Random& random() { return random_; }
  void set_listener(KeyListener* listener) { listener_ = listener; }  // Null removes the listener.

  // Returns the entry for `key`. Creates an entry without a value if there is none.
  Entry& intern(std::string_view key);
  // Returns the key, or null if it is missing or expired. A master deletes an expired key, and
  // all expired fields of a hash, as if active expiry had just run.
  Entry* find(std::string_view key) {
    Entry* entry = find_no_touch(key);
    if (entry != nullptr) entry->last_access_ms = now_ms_;
    return entry;
  }
  Entry* find_no_touch(std::string_view key);  // Does not update the LRU access time.
  // These lookups for read commands also count a hit or miss, and emit the "keymiss" event.
  Entry* read(std::string_view key) { return record_read(key, find(key)); }
  Entry* read_no_touch(std::string_view key) { return record_read(key, find_no_touch(key)); }
  Entry* count_lookup(Entry* found) {
    ++(found != nullptr ? lookups_.hits : lookups_.misses);
    return found;
  }
  struct Lookups {
    std::int64_t hits = 0;
    std::int64_t misses = 0;
  };
  const Lookups& lookups() const { return lookups_; }
  void reset_statistics() {
    lookups_ = {};
    expired_ = 0;
  }
  std::int64_t now_ms() const { return now_ms_; }
  bool has_passed(std::int64_t deadline_ms) const {
    return deadline_ms != kNoDeadline && now_ms_ > deadline_ms;
  }
  bool is_expired(const Entry& entry) const { return has_passed(entry.end_ms()); }
  // Like is_expired(), but uses the current time instead of the command's start time.
  bool is_expired_now(const Entry& entry) const {
    return entry.end_ms() != kNoDeadline && wall_ms() > entry.end_ms();
  }
  const Keyspace& keys() const { return *keys_; }  // The selected database.
  const Databases& databases() const { return databases_; }
  // Returns true if `key` is an unexpired string in database 0 with the value `text`.
  bool holds(std::string_view key, std::string_view text) const;
  // Returns null if the key is missing or expired. Has no side effects.
  const Entry* find_unexpired(int database, std::string_view key) const;
  std::size_t count_unexpired() const;
  // Returns null if the hash or the field is missing. Hides an expired field that a replica still
  // has.
  const std::string* field_of(const Entry* hash, std::string_view name) const;
  // Counts the keys of all databases, including expired keys that active expiry has not removed.
  std::size_t count_keys();
  // Removes the key if it has expired, like Redis's expireIfNeeded(). Call it between commands.
  void expire_if_needed(int database, std::string_view key);

  // Notifies the listener of a change and emits a keyspace event. The setters below only report to
  // the observer, so a command must call this after them.
  void signal_modified(Entry& entry, EventClass kind, std::string_view event) {
    entry.changed_by = command_;
    if (listener_ == nullptr) return;
    listener_->key_modified(entry);
    listener_->key_event(entry, kind, event);
  }
  void notify_event(const Entry& entry, EventClass kind, std::string_view event) {
    if (listener_ != nullptr) listener_->key_event(entry, kind, event);
  }
  Entry& set_string(std::string_view key, std::string_view text, std::int64_t deadline_ms);
  Entry& set_value(std::string_view key, Value value, std::int64_t deadline_ms);
  // Replaces the key with a collection and clears its TTL, or deletes the key if the collection is
  // empty. Notifies the listener. Returns false if nothing changed.
  bool store(std::string_view key, Value value, EventClass kind, std::string_view event);
  // Changes the value of a string and keeps its TTL.
  void update_string(Entry& entry, std::string_view text);
  void set_deadline(Entry& entry, std::int64_t deadline_ms);
  void remove(Entry& entry);  // Deletes a key on behalf of a command.
  void drop(Entry& entry, history::DropCause cause);
  void drop_all(int database, history::DropCause cause);  // Accepts kAllDatabases.
  // Returns a collection to modify, which is created empty if it does not exist.
  Entry& find_or_create(std::string_view key, ValueType type);
  // Signals a change to a collection, and deletes the key if the collection is now empty. An empty
  // stream stays.
  void collection_modified(Entry& entry, EventClass kind, std::string_view event);
  void list_appended(Entry& entry, std::string_view element);

  void lose_all(history::DropCause cause);  // Drops all keys in a crash and reports them.
  void load(const Databases& all);          // Fills an empty dataset without reporting the keys.
  void discard_expired();     // Drops expired keys, as a master does when it loads an RDB.
  void report_loaded_keys();  // Reports each unexpired observed key as set.
  // Replaces the data in a full resync. Reports only the keys that differ.
  void replace(const Databases& all, history::DropCause cause);
  void reload(const Databases& all);  // Implements DEBUG RELOAD. A master drops expired keys.

  // The clock and expiry functions below are defined in expiry.cc.
  const Clock& wall() const { return wall_; }
  void step_wall(Duration by);
  void set_wall_rate(std::int64_t ppm);
  void freeze_wall(bool frozen);
  // Active expiry cycles do not run while the server is paused, crashed or running a script.
  void stop_expiry_cycles();
  void start_expiry_cycles();
  // Runs the active expiry cycles that are due. The caller must flush the propagated DELs.
  void run_due_expiry_cycles();
  // Adds or removes a consumer. Cycles run on a timer if there is one, and lazily otherwise.
  void set_expiry_consumer(ExpiryConsumer consumer, bool enabled);
  // Hides expired keys without deleting them, as during CLIENT PAUSE (conformance case X6).
  void pause_expiry(bool paused);
  std::uint64_t expired_keys() const { return expired_; }  // The counter in INFO stats.
  void set_active_expiry(bool active);
  // Returns the simulation time at which a deadline passes at the clock's current rate, if ever.
  std::optional<SimTime> expiry_time(std::int64_t deadline_ms) const;

  ServerObserver::Key describe(const Entry& entry) const;

 private:
  Entry* record_read(std::string_view key, Entry* found) {
    if (found == nullptr && listener_ != nullptr) {
      notify_event(intern(key), EventClass::missed, "keymiss");
    }
    return count_lookup(found);
  }
  Entry& prepare_overwrite(std::string_view key);
  void finish_overwrite(Entry& entry);
  void schedule_expiry(Entry& entry);
  void report_expired(Entry& entry);
  void erase(Entry& entry);
  void delete_expired(Entry& entry);
  void delete_expired_fields(Entry& entry, std::int64_t now_ms);
  void clock_changed();
  void flush_due_expiries();
  SimTime next_cycle(SimTime after) const;
  void delete_sampled(std::size_t cycles);
  void schedule_cycle(std::int64_t deadline_ms);
  void reschedule_expiry_timer();
  void reschedule_cycle();
  void on_expiry_timer();
  void on_cycle_timer();
  bool runs_expiry_cycles() const {
    return master_ && cycles_running_ && active_expiry_ && !expiry_paused_;
  }
  bool is_observed(const Entry& entry) const { return entry.watch != 0 && !silent_; }

  Kernel& kernel_;
  ServerObserver& observer_;
  Action after_cycle_;
  Propagation propagation_;
  KeyListener* listener_ = nullptr;
  EncodingLimits limits_;
  Random random_;
  Databases databases_;
  Keyspace* keys_ = &databases_[0];  // The selected database.
  int selected_ = 0;
  Clock wall_;
  history::NodeId node_ = 0;
  Sender sender_;
  std::uint32_t command_ = 0;   // Sequence number of the running command.
  std::uint32_t commands_ = 0;  // Number of commands started.
  bool suspended_ = false;      // A suspended command holds entries, so compaction must wait.
  Duration start_time_{};       // Wall time at which the client's command started.
  std::int64_t now_ms_ = 0;
  bool frozen_time_ = false;
  bool master_ = true;
  bool replaying_ = false;
  bool silent_ = false;
  bool cycles_running_ = true;
  bool expiry_paused_ = false;
  bool active_expiry_ = true;
  std::uint8_t expiry_consumers_ = 0;  // A bit set of ExpiryConsumer.
  std::uint64_t expired_ = 0;
  Lookups lookups_;
  Duration cycle_{};       // Interval between active expiry cycles.
  SimTime cycles_from_{};  // Cycles run at this time plus multiples of cycle_.
  SimTime last_cycle_{};
  // An expired key and its position among all keys that have a TTL.
  struct ExpiredKey {
    Entry* entry = nullptr;
    std::size_t number = 0;
  };
  std::vector<ExpiredKey> expired_candidates_;
  std::size_t volatile_keys_ = 0;
  std::size_t expiry_cursor_ = 0;
  Timer expiry_timer_{kernel_, kKeyExpires, [this] { on_expiry_timer(); }};
  Timer cycle_timer_{kernel_, kActiveExpiry, [this] { on_cycle_timer(); }};
  std::string previous_value_;
};

}  // namespace holdfast::sim::redis
