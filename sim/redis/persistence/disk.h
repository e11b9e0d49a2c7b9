// Disk: what one server has made durable, and what a crash leaves of it (FID-P1 to P10). Nothing of
// it costs kernel events: what the background threads would have done by now is worked out when
// somebody looks. Rewrites take no time, snapshots none but by rdb-key-save-delay.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include <holdfast/redis_client.h>

#include "sim/redis/persistence/snapshot.h"
#include "sim/redis/replication/propagation.h"
#include "sim/redis/server.h"

namespace holdfast::sim::redis {

class Instance;

class Disk : public EffectListener {
 public:
  explicit Disk(Instance& server) : server_(server) {}

  void reset(Persistence mode);  // an empty disk
  // CONFIG SET save, appendonly, appendfsync: from now on.
  void configure();
  // A command that may write is about to run.
  void before_change();
  void changed(std::int64_t changes) { dirty_ += changes; }  // keys or elements
  void emptied();  // FLUSHALL: with save points the RDB file is empty at once, too
  void feed(std::span<const Effect> effects) override;
  void expiry_cycle_finished() override;
  // For how long the command that just ran has to wait for its fsync (appendfsync always); asking
  // again gives zero.
  Duration take_fsync_time();
  void fsync_finished();  // that time has passed
  Duration pending_fsync_time() const { return pending_fsync_time_; }
  void set_fsync_time(Duration time);
  // What WAITAOF counts by (FID-W7): how much has been appended in this life, how much of it the
  // server knows to be fsynced, and up to where it knows that of the replication stream.
  std::int64_t position() const { return rewritten_ + static_cast<std::int64_t>(appended_); }
  std::int64_t known_synced();
  std::int64_t known_synced_offset();      // without an append-only file -1
  SimTime next_tick(SimTime after) const;  // of the server's cron, in which it learns of fsyncs
  void before_clock_change();  // the wall clock is about to change (everysec counts its seconds)
  // The data were replaced (full resync): the file starts anew from them.
  void rebase();

  // SAVE: an RDB file, whatever the mode; false: it cannot be written. Ends what saves behind.
  bool save();
  void background_save();  // BGSAVE; lasts rdb-key-save-delay a key
  bool poll_background_save();
  // DEBUG RELOAD: the keys of the RDB file take the place of all keys, or (unless `flush`) come to
  // them. False: there is no file; the data are gone nevertheless when they were to be flushed.
  bool reload(bool flush);
  // DEBUG LOADAOF: what the append-only file says takes the place of all keys. False: there is
  // none.
  bool reload_aof();
  void rewrite();  // BGREWRITEAOF
  void fail_saves(bool fail);
  // The last snapshot that was due, or asked for, could not be written (FID-P10).
  bool last_save_failed();
  bool saves_may_fail() const { return saves_fail_ || last_failed_; }
  bool has_save_points() const { return !save_points_.empty(); }
  std::int64_t changes() const { return dirty_; }  // since the last snapshot
  std::int64_t last_save_second();
  // Of the file of a stopped server: its last bytes are gone (FID-P5).
  void truncate_aof(std::int64_t bytes);
  // The process is about to end by its own will. False: an RDB file that it shall leave cannot be
  // written.
  bool shut_down(bool with_rdb);
  void crash(CrashKind kind);
  // Loads into the empty server what a start with this configuration finds: the AOF when it has
  // one, else the RDB file. Then keeps on in the new mode. False: the file is torn, and shall not
  // be loaded then.
  bool restart(Persistence mode);

 private:
  bool aof_enabled() const { return mode_ >= Persistence::aof_no; }
  void watch_cycles(Persistence mode, Duration fsync_time);
  void advance();  // background work up to now
  void advance_everysec();
  void advance_kernel_flush();
  void start_fsync(SimTime at);
  std::int64_t wall_second(SimTime at) const;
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
  void load_aof();
  void drop_incomplete_transaction();

  Instance& server_;
  Persistence mode_ = Persistence::none;
  Duration fsync_time_{};          // 0: the usual
  Duration pending_fsync_time_{};  // by the command that just ran
  SimTime started_{};

  // RDB
  Snapshot rdb_;
  bool rdb_exists_ = false;
  bool saves_fail_ = false;
  bool last_failed_ = false;
  std::vector<SavePoint> save_points_;
  std::int64_t dirty_ = 0;  // changes since the last snapshot
  SimTime last_save_{};
  SimTime next_attempt_{};             // after one that failed
  std::int64_t last_save_second_ = 0;  // LASTSAVE
  struct BackgroundSave {
    Snapshot data;
    std::int64_t changes = 0;  // that it holds
    SimTime done{};
  };
  std::unique_ptr<BackgroundSave> background_save_;

  // AOF: base_ and the first kept_ of aof_ have been written by write(2), the first synced_ are
  // safe from a power loss; the rest waits in the server's buffer.
  Snapshot base_;
  std::vector<Command> aof_;
  std::size_t appended_ = 0;
  std::size_t written_ = 0;
  std::size_t synced_ = 0;
  std::size_t known_synced_ = 0;   // by an fsync of the server's own, not by the kernel's
  std::int64_t known_offset_ = 0;  // of replication, when that fsync began
  std::int64_t rewritten_ = 0;     // commands of files before this one
  int selected_ = kAnyDatabase;    // the database that the file is about, when it has said so
  bool aof_exists_ = false;
  bool torn_ = false;  // a part of a command follows the last whole one

  // everysec: the background fsync that runs
  bool fsyncing_ = false;
  SimTime fsync_done_{};
  std::size_t fsync_covers_ = 0;
  std::int64_t fsync_offset_ = 0;  // of replication, when it began
  std::int64_t last_fsync_second_ = 0;
  std::optional<std::int64_t> postponed_since_;  // wall second
  SimTime advanced_to_{};                        // background work is done up to here
  // no: what the kernel will have flushed by itself
  SimTime next_flush_{};
};

}  // namespace holdfast::sim::redis
