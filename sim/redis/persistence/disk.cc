#include "sim/redis/persistence/disk.h"

#include <algorithm>
#include <utility>

#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

namespace {

// The measured duration of an fsync on an idle disk (330 to 390 per second). Under `appendfsync
// always`, clients wait for fsync only if a fault has slowed the disk.
constexpr Duration kDefaultFsyncTime = std::chrono::milliseconds(3);
constexpr std::int64_t kPostponeSeconds = 2;                 // See Redis's flushAppendOnlyFile().
constexpr Duration kKernelFlush = std::chrono::seconds(30);  // Linux dirty_expire_centisecs
constexpr Duration kSaveRetry = std::chrono::seconds(5);     // The delay after a failed save.

}  // namespace

void Disk::reset(Persistence mode) {
  mode_ = mode;
  fsync_time_ = {};
  pending_fsync_time_ = {};
  advanced_to_ = last_save_ = process_.kernel().now();
  rdb_.clear();
  base_.clear();
  background_save_.reset();
  rdb_exists_ = saves_fail_ = last_failed_ = fsyncing_ = torn_ = false;
  dirty_ = 0;
  next_attempt_ = {};
  last_save_second_ = unix_time(process_.kernel().now());
  read_save_points();
  appended_ = written_ = synced_ = known_synced_ = surely_synced_ = 0;
  rewritten_ = known_offset_ = 0;
  selected_ = kAnyDatabase;
  aof_exists_ = aof_enabled();
  aof_origin_ = AofOrigin::created;
  postponed_since_.reset();
  last_fsync_second_ = aof_enabled() ? wall_second(process_.kernel().now()) : 0;
  next_flush_ = process_.timer_origin() + kKernelFlush;
  if (aof_enabled()) data_.propagation().set_aof(this);
}

void Disk::before_change() {
  if (!save_points_.empty()) snapshot_if_due();
}

void Disk::emptied() {
  background_save_.reset();
  if (has_save_points()) save();
}

void Disk::read_save_points() {
  save_points_.clear();
  std::string_view text = config_.text(Setting::save);
  std::vector<std::int64_t> numbers;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(' '), text.size());
    if (const auto number = parse_integer(text.substr(0, end))) numbers.push_back(*number);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  for (std::size_t i = 0; i + 1 < numbers.size(); i += 2) {
    save_points_.push_back({std::chrono::seconds(numbers[i]), numbers[i + 1]});
  }
}

void Disk::configure() {
  advance();
  snapshot_if_due();
  read_save_points();
  Persistence mode = has_save_points() ? Persistence::rdb : Persistence::none;
  if (config_.text(Setting::appendonly) == "yes") {
    const std::string& when = config_.text(Setting::appendfsync);
    mode = Persistence::aof_everysec;
    if (when == "always") mode = Persistence::aof_always;
    if (when == "no") mode = Persistence::aof_no;
  }
  if (mode == mode_) return;
  const bool had_aof = aof_enabled();
  watch_cycles(mode, fsync_time_);
  mode_ = mode;
  if (aof_enabled() == had_aof) return;
  if (aof_enabled()) start_aof();
  written_ = synced_ = appended_;
  data_.propagation().set_aof(aof_enabled() ? this : nullptr);
}

// Evaluates the save points lazily. The copy can wait until just before the dataset next changes.
void Disk::snapshot_if_due() {
  if (poll_background_save()) return;
  const SimTime now = process_.kernel().now();
  Duration interval{};
  for (const SavePoint& point : save_points_) {
    const bool is_due =
        dirty_ >= std::max<std::int64_t>(point.changes, 1) && now >= last_save_ + point.after;
    if (is_due && (interval == Duration::zero() || point.after < interval)) interval = point.after;
    if (is_due && point.after == Duration::zero()) interval = Duration(1);
  }
  if (interval == Duration::zero() || (last_failed_ && now < next_attempt_)) return;
  last_failed_ = saves_fail_;
  if (saves_fail_) {
    const SimTime tried = std::max(last_save_ + interval, next_attempt_);
    next_attempt_ = next_tick(tried, kSaveRetry, now);
    return;
  }
  snapshot(last_save_ + (now - last_save_) / interval * interval);
}

void Disk::snapshot(SimTime at) {
  copy_dataset(rdb_);
  rdb_exists_ = true;
  dirty_ = 0;
  last_save_ = at;
  last_save_second_ = unix_time(process_.kernel().now());
}

void Disk::fail_saves(bool fail) {
  snapshot_if_due();
  saves_fail_ = fail;
}

bool Disk::last_save_failed() {
  snapshot_if_due();
  return last_failed_;
}

void Disk::feed(std::span<const Effect> effects) {
  if (!aof_enabled()) return;
  advance();
  for (const Effect& effect : effects) {
    if (effect.database != kAnyDatabase && effect.database != selected_) {
      selected_ = effect.database;
      append(Command{"SELECT", IntegerText(selected_).view()});
    }
    append(effect.command);
  }
  const SimTime now = process_.kernel().now();
  switch (mode_) {
    case Persistence::aof_always:
      written_ = appended_;
      if (fsync_time_ == Duration::zero()) fsync_finished();
      pending_fsync_time_ = fsync_time_;
      break;
    case Persistence::aof_everysec:
      write_out();
      if (written_ == appended_ && !fsyncing_ && wall_second(now) > last_fsync_second_) {
        start_fsync(now);
      }
      break;
    default:
      written_ = appended_;
  }
}

void Disk::append(const Command& command) {
  if (appended_ == aof_.size()) aof_.emplace_back();
  aof_[appended_++] = command;
}

// Writes the AOF buffer. Like Redis, postpones the write by up to two seconds while a background
// fsync is running. The client's reply is not postponed.
void Disk::write_out() {
  const SimTime now = process_.kernel().now();
  if (fsyncing_) {
    if (!postponed_since_) postponed_since_ = wall_second(now);
    if (wall_second(now) - *postponed_since_ < kPostponeSeconds) return;
  }
  postponed_since_.reset();
  written_ = appended_;
}

void Disk::write_overdue() {
  if (!postponed_since_) return;
  const Duration second = process_.start_of_second(*postponed_since_ + kPostponeSeconds);
  const auto due = data_.wall().when(second, advanced_to_);
  if (!due || process_.next_cron_tick(*due - Duration(1)) > process_.kernel().now()) return;
  postponed_since_.reset();
  written_ = appended_;
}

Duration Disk::take_fsync_time() { return std::exchange(pending_fsync_time_, {}); }

void Disk::fsync_finished() {
  synced_ = known_synced_ = written_;
  known_offset_ = backlog_.offset();
}

std::int64_t Disk::known_synced() {
  advance();
  surely_synced_ = std::max(surely_synced_, known_synced_);
  return rewritten_ + static_cast<std::int64_t>(known_synced_);
}

std::int64_t Disk::known_synced_offset() {
  if (!aof_enabled()) return -1;
  advance();
  surely_synced_ = std::max(surely_synced_, known_synced_);
  return known_synced_ == appended_ ? backlog_.offset() : known_offset_;
}

void Disk::set_fsync_time(Duration time) {
  advance();
  watch_cycles(mode_, time);
  fsync_time_ = time;
}

// Requests exactly timed expiry cycles if their deletions would stall the server on a slow disk.
void Disk::watch_cycles(Persistence mode, Duration fsync_time) {
  const bool waits = mode == Persistence::aof_always && fsync_time > Duration::zero();
  data_.set_expiry_consumer(ExpiryConsumer::slow_disk, waits);
}

void Disk::before_clock_change() { advance(); }

std::int64_t Disk::wall_second(SimTime at) const {
  return process_.second_of(data_.wall().read(at));
}

std::int64_t Disk::unix_time(SimTime at) const {
  return data_.wall().read(at) / std::chrono::seconds(1);
}

bool Disk::skips_fsyncs() const {
  return config_.text(Setting::no_appendfsync_on_rewrite) == "yes";
}

void Disk::advance() {
  if (mode_ == Persistence::aof_everysec) advance_everysec();
  if (mode_ == Persistence::aof_no || (aof_enabled() && skips_fsyncs())) advance_kernel_flush();
  advanced_to_ = process_.kernel().now();
}

void Disk::start_fsync(SimTime at) {
  fsyncing_ = true;
  fsync_covers_ = written_;
  fsync_offset_ = backlog_.offset();
  fsync_done_ = at + (fsync_time_ > Duration::zero() ? fsync_time_ : kDefaultFsyncTime);
  last_fsync_second_ = wall_second(at);
}

// Replays the everysec cycle up to now. After an fsync ends, the next cron tick writes postponed
// data. The first tick in a later second then starts a new fsync.
void Disk::advance_everysec() {
  const SimTime now = process_.kernel().now();
  while (true) {
    if (fsyncing_) {
      if (fsync_done_ > now) return write_overdue();
      fsyncing_ = false;
      synced_ = known_synced_ = std::max(synced_, fsync_covers_);
      known_offset_ = fsync_offset_;
      advanced_to_ = std::max(advanced_to_, fsync_done_);
    }
    if (written_ < appended_) {
      const SimTime tick = process_.next_cron_tick(advanced_to_);
      if (tick > now) return;
      written_ = appended_;
      postponed_since_.reset();
      advanced_to_ = tick;
    }
    if (synced_ == written_) return;
    const Duration next_second = process_.start_of_second(last_fsync_second_ + 1);
    const auto second = data_.wall().when(next_second, advanced_to_);
    if (!second) return;
    const SimTime tick = process_.next_cron_tick(*second - Duration(1));
    if (tick > now) return;
    start_fsync(std::max(tick, advanced_to_));
  }
}

void Disk::advance_kernel_flush() {
  while (next_flush_ <= process_.kernel().now()) {
    surely_synced_ = written_;
    if (mode_ == Persistence::aof_no) synced_ = written_;
    next_flush_ += kKernelFlush;
  }
}

bool Disk::save() {
  background_save_.reset();
  if (saves_fail_) return false;
  last_failed_ = false;
  snapshot(process_.kernel().now());
  return true;
}

void Disk::background_save() {
  const SimTime now = process_.kernel().now();
  const auto keys = static_cast<std::int64_t>(data_.count_keys());
  const std::int64_t delay = config_.number(Setting::rdb_key_save_delay);
  if (delay > 0 && keys > 0 && !saves_fail_) {
    background_save_ = std::make_unique<BackgroundSave>();
    copy_dataset(background_save_->data);
    background_save_->changes = dirty_;
    background_save_->done = now + keys * std::chrono::microseconds(delay);
    return;
  }
  last_failed_ = !save();
  next_attempt_ = now + kSaveRetry;
}

bool Disk::poll_background_save() {
  if (!background_save_) return false;
  if (process_.kernel().now() < background_save_->done) return true;
  rdb_.keys.copy_from(background_save_->data.keys);
  rdb_.libraries = std::move(background_save_->data.libraries);
  rdb_.replid = background_save_->data.replid;
  rdb_.offset = background_save_->data.offset;
  rdb_.database = background_save_->data.database;
  rdb_exists_ = true;
  last_failed_ = false;
  dirty_ -= background_save_->changes;
  last_save_ = background_save_->done;
  last_save_second_ = unix_time(last_save_);
  background_save_.reset();
  return false;
}

std::int64_t Disk::last_save_second() {
  poll_background_save();
  return last_save_second_;
}

void Disk::reload() {
  data_.reload(rdb_.keys);
  scripts_.clear_libraries();
  scripts_.add_libraries(rdb_.libraries);
}

bool Disk::shut_down(bool with_rdb) {
  if (with_rdb && !save()) return false;
  if (!aof_enabled()) return true;
  advance();
  written_ = synced_ = surely_synced_ = appended_;
  return true;
}

// A power loss discards data that was not fsynced and leaves a partial command at the AOF's end.
void Disk::crash(CrashKind kind) {
  snapshot_if_due();
  background_save_.reset();
  if (!aof_enabled()) return;
  advance();
  if (skips_fsyncs()) synced_ = std::min(synced_, surely_synced_);
  torn_ = kind == CrashKind::power_loss && synced_ < appended_;
  appended_ = kind == CrashKind::kill ? written_ : synced_;
  written_ = synced_ = surely_synced_ = appended_;
}

void Disk::truncate_aof(std::int64_t bytes) {
  while (bytes > 0 && appended_ > 0) {
    const std::int64_t size = wire_size(aof_[--appended_]);
    torn_ = bytes < size;
    bytes -= size;
  }
  written_ = synced_ = appended_;
}

// Removes a trailing MULTI block that has no EXEC, as Redis does when it loads a truncated AOF.
void Disk::drop_incomplete_transaction() {
  for (std::size_t i = appended_; i > 0; --i) {
    if (aof_[i - 1][0] == "EXEC") return;
    if (aof_[i - 1][0] != "MULTI") continue;
    appended_ = i - 1;
    torn_ = true;
    return;
  }
}

void Disk::copy_dataset(Snapshot& snapshot) const {
  snapshot.keys.copy_from(data_.databases());
  snapshot.libraries = scripts_.libraries();
  snapshot.replid = backlog_.replid;
  snapshot.offset = backlog_.offset();
  snapshot.database = backlog_.database;
}

void Disk::load_snapshot(const Snapshot& snapshot) {
  data_.load(snapshot.keys);
  scripts_.add_libraries(snapshot.libraries);
}

std::optional<std::span<const Command>> Disk::load(Persistence mode) {
  data_.propagation().set_aof(nullptr);
  mode_ = mode;
  read_save_points();

  if (aof_enabled()) {
    drop_incomplete_transaction();
    if (torn_ && !process_.options().load_truncated) return std::nullopt;
    if (aof_exists_) load_snapshot(base_);
    return std::span<const Command>(aof_.data(), aof_exists_ ? appended_ : 0);
  }

  if (rdb_exists_) {
    load_snapshot(rdb_);
    // A master skips expired keys in an RDB.
    if (data_.is_master()) data_.discard_expired();
  }
  return std::span<const Command>();
}

void Disk::loaded() {
  const bool has_loaded_aof = aof_enabled() && aof_exists_;
  if (aof_enabled()) start_aof();
  aof_origin_ = has_loaded_aof ? AofOrigin::loaded : AofOrigin::created;
  data_.propagation().set_aof(aof_enabled() ? this : nullptr);
  advanced_to_ = last_save_ = process_.kernel().now();
  next_flush_ = process_.timer_origin() + kKernelFlush;
  dirty_ = 0;
  last_failed_ = false;
  last_save_second_ = unix_time(process_.kernel().now());
  watch_cycles(mode_, fsync_time_);
}

void Disk::rebase() {
  // A replica stores the master's snapshot as its RDB file, and loads it after a restart.
  if (!aof_enabled()) snapshot(process_.kernel().now());
  ++dirty_;
  if (aof_enabled()) start_aof();
}

// Starts a new AOF whose base is the current dataset.
void Disk::start_aof() {
  copy_dataset(base_);
  rewritten_ += static_cast<std::int64_t>(appended_);
  appended_ = written_ = synced_ = known_synced_ = surely_synced_ = 0;
  selected_ = kAnyDatabase;
  aof_exists_ = true;
  aof_origin_ = AofOrigin::rewritten;
  fsyncing_ = torn_ = false;
  postponed_since_.reset();
  last_fsync_second_ = wall_second(process_.kernel().now());
}

}  // namespace holdfast::sim::redis
