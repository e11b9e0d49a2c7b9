// KeyTracker reconstructs the history of one real server's lock keys by replaying MONITOR output.
// It needs no replies: a command inside a script appears only if it ran, and the timestamp of a SET
// NX shows whether the previous key had expired.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/live/backends/redis/clock_timeline.h"
#include "scenarios/live/backends/redis/monitor.h"
#include "scenarios/live/live_history.h"

namespace holdfast::live {

class KeyTracker {
 public:
  // Maps a client address in MONITOR to a scenario client, or to 0 for the runner and replication.
  using ActorOf = std::function<history::ActorId(const std::string& client)>;

  KeyTracker(history::NodeId node, history::History& names, LiveHistory& history, ActorOf actor_of)
      : node_(node), names_(names), history_(history), actor_of_(std::move(actor_of)) {}

  // Replays consecutive lines from one MONITOR connection.
  void replay(const std::vector<MonitorLine>& lines, const ClockTimeline& times);
  // Records a key that was read after a restart or resync. An empty `value` means that the key does
  // not exist. `ttl_ms` is the reply to PTTL.
  void record_snapshot(const std::string& key, const std::string& value, std::int64_t ttl_ms,
                       Instant at, const ClockTimeline& times, history::DropCause drop_cause);
  // Records the expiry of every key whose TTL ran out by `end`.
  void finish(Instant end, const ClockTimeline& times);

 private:
  struct Key {
    std::string value;
    std::int64_t deadline_ms = -1;  // Expiry time on the server's wall clock, or -1 without a TTL.
    Instant since{};                // The last time at which the key was known to exist.
  };
  struct Command {
    const std::vector<std::string>& arguments;
    history::ActorId actor;
    Instant at;
    std::int64_t now_ms;
  };
  void open_command(const MonitorLine& line, std::size_t key_index, Instant at);
  void close_command();
  bool is_lock(const std::string& key) const;
  void execute(const Command& command, const ClockTimeline& times);
  void execute_set(const Command& command, const ClockTimeline& times);
  void flush(Instant at, const ClockTimeline& times);
  void expire_by(const std::string& key, Instant now, const ClockTimeline& times);
  void expire_on_access(const std::string& key, std::int64_t now_ms, Instant at,
                        const ClockTimeline& times);
  bool exists(const std::string& key, std::int64_t now_ms) const;
  void store(const Command& command, const std::string& value, std::int64_t deadline_ms,
             const ClockTimeline& times);
  void change_ttl(const Command& command, std::int64_t deadline_ms, const ClockTimeline& times);
  void remove(const Command& command);
  history::Nanos host_deadline(std::int64_t deadline_ms, Instant at,
                               const ClockTimeline& times) const;
  void write(history::Event event, Instant at, const std::string& key, const std::string& value,
             history::ActorId actor);

  history::NodeId node_;
  history::History& names_;
  LiveHistory& history_;
  ActorOf actor_of_;
  std::map<std::string, Key> keys_;
  history::ActorId actor_ = 0;  // The client that sent the current command or script.
  struct CurrentCommand {
    std::string key;
    std::string token;
    history::ActorId actor = 0;
    Instant at{};
    bool changed = false;
  };
  CurrentCommand current_;  // The client command being replayed. It ends when the next one begins.
};

}  // namespace holdfast::live
