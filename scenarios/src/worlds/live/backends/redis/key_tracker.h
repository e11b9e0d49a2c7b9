// KeyTracker records the changes to one real server's keys.
//
// Keyspace notifications show which keys each command changed and which keys expired. They contain
// no values or TTLs, so the commands from MONITOR are also applied to a sim::Mirror. If the mirror
// disagrees with a notification, the tracker records a gap in the evidence. (Reading the
// replication stream would add a replica, which min-replicas-to-write and Sentinel count.) It also
// records a gap if a client's write may appear to come after its own reply.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "reports/history/history.h"
#include "scenarios/src/worlds/common/keys/lock_keys.h"
#include "scenarios/src/worlds/live/backends/redis/clock_timeline.h"
#include "scenarios/src/worlds/live/backends/redis/monitor.h"
#include "scenarios/src/worlds/live/live_history.h"
#include "scenarios/src/worlds/live/network/proxy_link.h"
#include "sim/core/message_log.h"
#include "sim/redis/mirror.h"

namespace holdfast::live {

// All keys of a server. MONITOR does not show the data that a restart or a resync loads.
struct KeySnapshot {
  Reply commands;  // Arrays of a database number and a command that recreates a part of the data.
  Instant at;
  history::DropCause drop_cause;  // Why a key may be missing.
};
KeySnapshot take_snapshot(RedisProcess& server, history::DropCause drop_cause);

// A connection to a server. Its `client` is 0 if the runner or a Sentinel opened it.
struct ClientConnection {
  history::ActorId client = 0;
  std::vector<ForwardedRequest> requests;
};
// The connections to one server. Of those with the same port, the newest comes first.
using ClientConnections = std::map<ConnectionId, ClientConnection, std::greater<>>;

class KeyTracker {
 public:
  struct Source {
    history::NodeId node;
    sim::RedisVersion version;
    bool notifies;  // Without keyspace notifications, timestamps decide whether a key has expired.
    const ClockTimeline& times;
    const ClientConnections& connections;
  };

  KeyTracker(Source source, worlds::LockKeys& ids, history::Evidence& evidence,
             LiveHistory& history)
      : source_(source),
        ids_(ids),
        evidence_(evidence),
        history_(history),
        mirror_(source_.version) {}

  // Replays consecutive lines from one MONITOR connection, and a snapshot that was taken among
  // them.
  void replay(const std::vector<MonitorLine>& lines, std::optional<KeySnapshot> snapshot = {});
  // Records the expiry of every key whose TTL ran out by `end`.
  void expire_until(Instant end);

 private:
  using Name = std::pair<int, std::string>;  // A database and a key.
  struct Key {
    sim::Mirror::Content content;
    Instant since;  // The last time at which the key was known to exist.
  };

  using Requests = std::vector<const ForwardedRequest*>;

  Requests identify_sender(const MonitorLine& line);
  bool find_times(const MonitorLine& line, const Requests& requests);
  bool has_changed_a_key() const;
  void record_command(std::span<const MonitorLine> lines);
  void load(const KeySnapshot& snapshot);
  void apply(const MonitorLine& line, WallInstant started);
  void expire_on_access(const Name& name, WallInstant now);
  void expire(const Name& name);
  void record_change(const Name& name, sim::Mirror::Change change);
  void record_drops(history::DropCause cause);
  void write(history::Event event, Instant at, const Name& name);

  Source source_;
  worlds::LockKeys& ids_;
  history::Evidence& evidence_;
  LiveHistory& history_;
  sim::Mirror mirror_;
  sim::ScriptSources scripts_;
  std::map<Name, Key> keys_;     // The unexpired keys.
  bool needs_snapshot_ = false;  // The mirror could not decode the payload of a RESTORE.
  // For each connection, the index of the first request that may not have appeared in MONITOR yet.
  std::map<ConnectionId, std::ptrdiff_t> next_requests_;
  struct {
    Instant at{};
    bool is_timed = true;  // See find_times().
  } last_change_;          // The latest command that changed a lock key.
  // The current command or script: its sender, its time, and whether it changed each of its keys.
  history::ActorId actor_ = 0;
  std::uint16_t port_ = 0;
  std::uint32_t number_ = 0;  // See history::Event::command.
  Instant sent_{}, at_{};
  std::map<history::ResourceId, bool> accessed_;
};

}  // namespace holdfast::live
