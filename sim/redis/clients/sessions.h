// The client connections of one server, and the commands that wait while the server is busy.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/redis_client.h>

#include "sim/core/node.h"
#include "sim/core/sim_time.h"
#include "sim/redis/server_options.h"
#include "sim/redis/store/key_map.h"

namespace holdfast::sim::redis {

struct CommandSpec;

// Session flags, like Redis's CLIENT_* flags. An ordinary session has none.
enum SessionModes : std::uint32_t {
  kInMulti = 1,
  kDirtyExec = 1 << 1,  // A command was rejected inside MULTI, so EXEC fails.
  kDirtyCas = 1 << 2,   // A key under WATCH was modified.
  kSubscribed = 1 << 3,
  kTracking = 1 << 4,
  kNoReplies = 1 << 5,      // CLIENT REPLY OFF
  kSkipNextReply = 1 << 6,  // CLIENT REPLY SKIP
  kNotAuthenticated = 1 << 7,
  kCloseAfterReply = 1 << 8,
  kNoEvict = 1 << 9,
  kReadOnlyClient = 1 << 10,  // READONLY: a cluster replica may serve this client's reads.
  kAsking = 1 << 11,          // ASKING, which applies to the next command.
  kMonitors = 1 << 12,
  kReplica = 1 << 13,  // The peer has sent PSYNC.
};

enum class ChannelKind : std::uint8_t { channel, pattern, shard };
inline constexpr std::size_t kChannelKinds = 3;

struct WatchedKey {
  KeyName key;
  // The key was already expired at WATCH, so its removal does not abort the transaction.
  bool was_expired = false;
};

struct TrackingOptions {
  SessionId redirect = 0;  // The session that receives invalidations; 0 means this one.
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  bool no_loop = false;
  std::vector<std::string> prefixes = {};  // For BCAST. The empty prefix matches every key.
  // The CLIENT CACHING choice, which applies to the next command.
  enum class Caching : std::uint8_t { unset, yes, no };
  Caching caching = Caching::unset;
  bool redirect_broken = false;
};

struct QueuedCommand {
  const CommandSpec* spec = nullptr;
  Command command;
};

struct LibraryName {  // CLIENT SETINFO
  std::string name = {}, version = {};
};

// Session state that is rarely needed and is allocated on first use.
struct SessionExtras {
  std::vector<QueuedCommand> queue = {};                              // MULTI
  std::vector<WatchedKey> watched = {};                               // WATCH
  std::array<std::vector<std::string>, kChannelKinds> channels = {};  // SUBSCRIBE
  TrackingOptions tracking = {};
  LibraryName library = {};
  NodeAddress announced = {};  // REPLCONF
};

// A command that waits until the server or its session can run it.
struct Arrival {
  SessionId session = 0;
  Command command;
  SimTime sent{};
};

struct Session {
  SessionId id = 0;
  history::ActorId client = 0;
  bool open = false;
  bool blocked = false;  // Set by WAIT, BLPOP or CLIENT PAUSE. New commands are queued.
  bool resp3 = false;    // HELLO 3
  int database = 0;
  std::uint32_t modes = 0;            // A combination of SessionModes.
  std::int64_t replicated_up_to = 0;  // The replication offset that WAIT waits for.
  std::int64_t appended_up_to = 0;    // The AOF position that WAITAOF waits for.
  // The server's offset and position before the latest command.
  std::int64_t offset_before = 0, position_before = 0;
  const CommandSpec* last_command = nullptr;
  SimTime opened{};
  SimTime active{};       // The time of the last command.
  SimTime sent{};         // When the client sent that command.
  std::string name = {};  // CLIENT SETNAME
  std::vector<Arrival> queued_commands = {};
  std::unique_ptr<SessionExtras> extras = nullptr;

  SessionExtras& ensure_extras() {
    if (!extras) extras = std::make_unique<SessionExtras>();
    return *extras;
  }
  std::int64_t subscriptions(ChannelKind kind) const {
    return extras ? std::ssize(extras->channels[static_cast<std::size_t>(kind)]) : 0;
  }
  bool is(std::uint32_t mode) const { return (modes & mode) != 0; }
};

// Converts a client id from a command argument. Returns 0 if it is out of range.
inline SessionId to_session_id(std::int64_t number) {
  return number > 0 && number <= std::numeric_limits<SessionId>::max()
             ? static_cast<SessionId>(number)
             : 0;
}

// The client command that is executing. It is empty between commands.
struct CurrentCommand {
  SessionId session = 0;
  const Command* command = nullptr;
};

// The session table. Ids start at 1 and are never reused; the Session objects are recycled.
class Sessions {
 public:
  void reset() {
    clear_arrivals();
    while (!known_.empty()) recycle_last();
    opened_ = received_baseline_ = 0;
    open_ = 0;
  }

  SessionId open(history::ActorId client, SimTime now) {
    if (spare_.empty()) spare_.push_back(std::make_unique<Session>());
    known_.push_back(std::move(spare_.back()));
    spare_.pop_back();
    ++open_;
    Session& session = *known_.back();
    session.id = ++opened_;
    session.client = client;
    session.open = true;
    session.opened = session.active = now;
    return session.id;
  }
  // Marks the session as closed and discards the commands queued behind its blocking command.
  void closed(Session& session) {
    session.queued_commands.clear();
    open_ -= session.open ? 1 : 0;
    session.open = false;
  }
  // Recycles closed sessions once there are many. Do not call it while a command is in progress.
  void recycle_closed() {
    constexpr std::size_t kMany = 64;
    const std::size_t closed = known_.size() - static_cast<std::size_t>(open_);
    if (closed < kMany || 2 * closed < known_.size() || has_arrivals()) return;
    std::size_t kept = 0;
    for (auto& session : known_) {
      if (session->open) known_[kept++].swap(session);
    }
    while (known_.size() > kept) recycle_last();
  }

  std::int64_t open_count() const { return open_; }
  SessionId opened() const { return opened_; }  // Returns the highest id issued so far.
  std::int64_t received() const { return opened_ - received_baseline_; }
  void reset_received() { received_baseline_ = opened_; }
  // Returns true if the session is open, or is closed but not yet recycled.
  bool knows(SessionId id) const { return index_of(id) < known_.size(); }
  bool is_open(SessionId id) const { return knows(id) && known_[index_of(id)]->open; }
  // Returns the session, or a closed placeholder if the id is unknown.
  Session& operator[](SessionId id) {
    const std::size_t place = index_of(id);
    if (place < known_.size()) return *known_[place];
    closed_placeholder_ = Session();
    return closed_placeholder_;
  }
  // Visits each open session in id order. The visitor may close sessions.
  template <class Visitor>
  void each(Visitor visit) {
    for (std::size_t place = 0; place < known_.size(); ++place) {
      if (known_[place]->open) visit(*known_[place]);
    }
  }
  std::size_t kept() const { return known_.size() + spare_.size(); }  // Counts allocated sessions.

  const CurrentCommand& current() const { return current_; }
  // Returns the previous value.
  CurrentCommand set_current(CurrentCommand current) { return std::exchange(current_, current); }

  // A batch serves several blocked or unblocked clients. The commands that those clients queued,
  // and broadcast invalidations, wait until the outermost batch has ended.
  void begin_batch() { ++batch_depth_; }
  void end_batch() { --batch_depth_; }
  bool in_batch() const { return batch_depth_ > 0; }

  // Appends a command to the queue that all sessions share while the server is busy.
  void queue(Arrival arrival) { arrivals_.push_back(std::move(arrival)); }
  bool has_arrivals() const { return !arrivals_.empty(); }
  std::size_t arrivals() const { return arrivals_.size(); }
  Arrival take_arrival() {
    Arrival arrival = std::move(arrivals_.front());
    arrivals_.pop_front();
    return arrival;
  }
  // Moves the commands of the selected clients behind the others. Each session keeps its order.
  void put_arrivals_last(bool (*selects)(history::ActorId)) {
    std::deque<Arrival> last;
    for (Arrival& one : std::exchange(arrivals_, {})) {
      (selects((*this)[one.session].client) ? last : arrivals_).push_back(std::move(one));
    }
    for (Arrival& one : last) queue(std::move(one));
  }
  void clear_arrivals() { arrivals_.clear(); }
  // Returns how many commands it has dropped.
  std::size_t drop_arrivals_of(SessionId session) {
    return std::erase_if(arrivals_,
                         [session](const Arrival& one) { return one.session == session; });
  }

 private:
  // Returns the index in known_, or known_.size(). The index is id - 1 until sessions are recycled.
  std::size_t index_of(SessionId id) const {
    const std::size_t guess = static_cast<std::size_t>(id) - 1;
    if (guess < known_.size() && known_[guess]->id == id) return guess;
    const auto found = std::ranges::lower_bound(known_, id, {}, &Session::id);
    const bool is_it = found != known_.end() && (*found)->id == id;
    return is_it ? static_cast<std::size_t>(found - known_.begin()) : known_.size();
  }
  // Clears the last session and moves it to spare_.
  void recycle_last() {
    *known_.back() = Session();
    spare_.push_back(std::move(known_.back()));
    known_.pop_back();
  }

  std::vector<std::unique_ptr<Session>> known_;  // Sorted by id.
  std::vector<std::unique_ptr<Session>> spare_;
  Session closed_placeholder_;
  SessionId opened_ = 0;
  SessionId received_baseline_ = 0;
  std::int64_t open_ = 0;
  CurrentCommand current_;
  int batch_depth_ = 0;
  std::deque<Arrival> arrivals_;
};

}  // namespace holdfast::sim::redis
