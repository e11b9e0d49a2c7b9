// Models RDB and AOF persistence, and what survives a crash. Background work is computed lazily and
// needs no kernel events. Saves and rewrites are instant unless rdb-key-save-delay is set.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include <holdfast/redis_client.h>

#include "sim/redis/persistence/snapshot.h"
#include "sim/redis/replication/backlog.h"
#include "sim/redis/scripting/script_engine.h"
#include "sim/redis/server/configuration.h"

namespace holdfast::sim::redis {

class Disk : public EffectListener {
 public:
  Disk(const ServerProcess& process, const Configuration& config, Dataset& data,
       ScriptEngine& scripts, const Backlog& backlog)
      : process_(process), config_(config), data_(data), scripts_(scripts), backlog_(backlog) {}

  void reset(Persistence mode);  // Starts with an empty disk.
  // Applies the current save, appendonly and appendfsync settings.
  void configure();
  bool aof_enabled() const { return mode_ >= Persistence::aof_no; }
  // Takes any snapshot that is due. Call it before a command that may write.
  void before_change();
  void changed(std::int64_t changes) { dirty_ += changes; }  // Counts toward the save points.
  void emptied();  // Handles FLUSHALL, which also saves an empty RDB if save points are set.
  void feed(std::span<const Effect> effects) override;
  // Returns and clears the time that the last command must wait under `appendfsync always`.
  Duration take_fsync_time();
  void fsync_finished();  // Call this when the time from take_fsync_time() has passed.
  Duration pending_fsync_time() const { return pending_fsync_time_; }
  void set_fsync_time(Duration time);
  // Return, for WAITAOF, the number of commands appended, the number known to be fsynced, and the
  // replication offset known to be fsynced.
  std::int64_t position() const { return rewritten_ + static_cast<std::int64_t>(appended_); }
  std::int64_t known_synced();
  std::int64_t known_synced_offset();  // Returns -1 if AOF is disabled.
  void before_clock_change();          // Needed because everysec counts wall clock seconds.
  // Recreates the RDB or AOF after a full resync has replaced the dataset.
  void rebase();

  // Copies the keys and function libraries, as for an RDB file or a full resync.
  void copy_dataset(Snapshot& snapshot) const;
  // Implements SAVE and cancels any background save. Returns false if the write fails.
  bool save();
  void background_save();       // Implements BGSAVE, which takes rdb-key-save-delay per key.
  bool poll_background_save();  // Completes a due BGSAVE. Returns true if one is still running.
  void reload();  // Replaces the dataset with the last RDB snapshot, for DEBUG RELOAD.
  void rewrite() { start_aof(); }  // BGREWRITEAOF
  void fail_saves(bool fail);
  // Returns true if the most recent scheduled or requested snapshot failed.
  bool last_save_failed();
  bool saves_may_fail() const { return saves_fail_ || last_failed_; }
  bool has_save_points() const { return !save_points_.empty(); }
  std::int64_t changes() const { return dirty_; }  // Counts changes since the last snapshot.
  std::int64_t last_save_second();
  // Removes `bytes` from the end of the AOF. The server must be stopped.
  void truncate_aof(std::int64_t bytes);
  // Flushes the AOF for a graceful exit. Returns false if `with_rdb` is set and the save fails.
  bool shut_down(bool with_rdb);
  void crash(CrashKind kind);
  // Switches to `mode` and fills the empty dataset: from the AOF's base if that mode enables the
  // AOF, otherwise from the RDB file. Returns the commands that the caller must replay before it
  // calls loaded(), or nullopt if the AOF is truncated and aof-load-truncated is off.
  std::optional<std::span<const Command>> load(Persistence mode);
  void loaded();
  // Returns the RDB file that load() reads, or null.
  const Snapshot* startup_rdb() const { return rdb_exists_ && !aof_enabled() ? &rdb_ : nullptr; }
  // Where the current process has its AOF from.
  enum class AofOrigin : std::uint8_t { created, loaded, rewritten };
  AofOrigin aof_origin() const { return aof_origin_; }
  void erase() { rdb_exists_ = aof_exists_ = torn_ = false; }  // The server must be stopped.

 private:
  void watch_cycles(Persistence mode, Duration fsync_time);
  void advance();  // Catches up on background writes and fsyncs.
  void advance_everysec();
  void advance_kernel_flush();
  bool skips_fsyncs() const;
  void start_fsync(SimTime at);
  std::int64_t wall_second(SimTime at) const;  // See ServerProcess::second_of().
  std::int64_t unix_time(SimTime at) const;
  void append(const Command& command);
  void write_out();
  void write_overdue();
  struct SavePoint {
    Duration after{};
    std::int64_t changes = 0;
  };
  void read_save_points();
  void start_aof();
  void snapshot_if_due();
  void snapshot(SimTime at);
  void load_snapshot(const Snapshot& snapshot);
  void drop_incomplete_transaction();

  const ServerProcess& process_;
  const Configuration& config_;
  Dataset& data_;
  ScriptEngine& scripts_;
  const Backlog& backlog_;
  Persistence mode_ = Persistence::none;
  Duration fsync_time_{};  // Zero means a disk of normal speed.
  Duration pending_fsync_time_{};

  // RDB
  Snapshot rdb_;
  bool rdb_exists_ = false;
  bool saves_fail_ = false;
  bool last_failed_ = false;
  std::vector<SavePoint> save_points_;
  std::int64_t dirty_ = 0;  // The number of changes since the last snapshot.
  SimTime last_save_{};
  SimTime next_attempt_{};             // The earliest retry after a failed save.
  std::int64_t last_save_second_ = 0;  // LASTSAVE
  struct BackgroundSave {
    Snapshot data;
    std::int64_t changes = 0;  // The value of dirty_ when the save began.
    SimTime done{};
  };
  std::unique_ptr<BackgroundSave> background_save_;

  // The AOF is base_ plus the first appended_ commands of aof_. The first written_ have been passed
  // to write(2) and survive a kill. The first synced_ also survive a power loss.
  Snapshot base_;
  std::vector<Command> aof_;
  std::size_t appended_ = 0;
  std::size_t written_ = 0;
  std::size_t synced_ = 0;
  std::size_t known_synced_ = 0;  // Like synced_, but ignores writeback by the OS.
  // What survives a power loss under no-appendfsync-on-rewrite, where a background save suspends
  // all fsyncs. One may run at any time, so this has only what the OS has written back, and what
  // the server has reported as synced.
  std::size_t surely_synced_ = 0;
  std::int64_t known_offset_ = 0;  // The replication offset that matches known_synced_.
  std::int64_t rewritten_ = 0;     // The number of commands appended before the last rewrite.
  int selected_ = kAnyDatabase;    // The database of the last SELECT in the AOF.
  bool aof_exists_ = false;
  AofOrigin aof_origin_ = AofOrigin::created;
  bool torn_ = false;  // The AOF ends with an incomplete command.

  // The background fsync of `appendfsync everysec`.
  bool fsyncing_ = false;
  SimTime fsync_done_{};
  std::size_t fsync_covers_ = 0;
  std::int64_t fsync_offset_ = 0;  // The replication offset when the fsync began.
  std::int64_t last_fsync_second_ = 0;
  std::optional<std::int64_t> postponed_since_;  // In wall clock seconds.
  SimTime advanced_to_{};                        // Background work is computed up to this time.
  // The next writeback by the OS.
  SimTime next_flush_{};
};

}  // namespace holdfast::sim::redis
