// Sessions: the client connections of one server, and what has arrived but not yet been executed.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/redis_client.h>

#include "sim/core/sim_time.h"
#include "sim/redis/clients/pubsub.h"
#include "sim/redis/clients/tracking.h"
#include "sim/redis/clients/watches.h"
#include "sim/redis/server.h"

namespace holdfast::sim::redis {

struct CommandSpec;

// What a session is that a plain one is not. For a plain one all of it is one test of zero.
enum SessionModes : std::uint32_t {
  kInMulti = 1,
  kDirtyExec = 1 << 1,  // a command was refused while queueing: EXEC is
  kDirtyCas = 1 << 2,   // a watched key was
  kSubscribed = 1 << 3,
  kTracking = 1 << 4,
  kNoReplies = 1 << 5,      // CLIENT REPLY OFF
  kSkipNextReply = 1 << 6,  // CLIENT REPLY SKIP
  kNotAuthenticated = 1 << 7,
  kCloseAfterReply = 1 << 8,  // after the running command's answer
  kNoEvict = 1 << 9,
  kReadOnlyClient = 1 << 10,   // READONLY: reads of its master's slots are welcome at a replica
  kAsking = 1 << 11,           // ASKING, for the next command
  kExternalReplica = 1 << 12,  // SYNC
  kMonitors = 1 << 13,
};

struct QueuedCommand {
  const CommandSpec* spec = nullptr;
  Command command;
};

struct LibraryName {  // CLIENT SETINFO
  std::string name = {}, version = {};
};

// What most sessions never need.
struct SessionExtras {
  std::vector<QueuedCommand> queue = {};                              // MULTI
  std::vector<WatchedKey> watched = {};                               // Watches
  std::array<std::vector<std::string>, kChannelKinds> channels = {};  // PubSub
  TrackingOptions tracking = {};
  LibraryName library = {};
};

struct Session {
  SessionId id = 0;
  history::ActorId client = 0;
  bool open = false;
  bool blocked = false;  // WAIT, BLPOP, CLIENT PAUSE; what arrives meanwhile queues behind it
  bool resp3 = false;    // HELLO 3
  int database = 0;
  std::uint32_t modes = 0;            // SessionModes
  std::int64_t replicated_up_to = 0;  // replication offset after its last command (FID-W1)
  std::int64_t appended_up_to = 0;    // the same in the append-only file (FID-W7)
  const CommandSpec* last_command = nullptr;
  SimTime opened{};
  SimTime active{};       // its last command
  std::string name = {};  // CLIENT SETNAME
  std::vector<Command> queued_commands = {};
  std::unique_ptr<SessionExtras> extras = nullptr;

  SessionExtras& ensure_extras() {
    if (!extras) extras = std::make_unique<SessionExtras>();
    return *extras;
  }
  bool is(std::uint32_t mode) const { return (modes & mode) != 0; }
};

// The session that a client names by this number; 0 when none can have it.
inline SessionId to_session_id(std::int64_t number) {
  return number > 0 && number <= std::numeric_limits<SessionId>::max()
             ? static_cast<SessionId>(number)
             : 0;
}

struct Arrival {
  SessionId session = 0;
  Command command;
};

// Ids count from 1 and are never given twice. What a closed session takes is used again, so that
// clients that come and go cost nothing.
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
  void closed(Session& session) {
    open_ -= session.open ? 1 : 0;
    session.open = false;
  }
  // To be called when nobody is in the middle of anything: closed sessions are no more, when they
  // are many.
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
  SessionId opened() const { return opened_; }  // so many ever; the last one's id
  std::int64_t received() const { return opened_ - received_baseline_; }
  void reset_received() { received_baseline_ = opened_; }  // CONFIG RESETSTAT
  // Closed ones may be known, or not.
  bool knows(SessionId id) const { return index_of(id) < known_.size(); }
  bool is_open(SessionId id) const { return knows(id) && known_[index_of(id)]->open; }
  // Of a session that is not known any more: a closed one.
  Session& operator[](SessionId id) {
    const std::size_t place = index_of(id);
    if (place < known_.size()) return *known_[place];
    closed_placeholder_ = Session();
    return closed_placeholder_;
  }
  // Calls visit(session) for each open one, in the order of their ids. Some may be closed
  // meanwhile.
  template <class Visitor>
  void each(Visitor visit) {
    for (std::size_t place = 0; place < known_.size(); ++place) {
      if (known_[place]->open) visit(*known_[place]);
    }
  }
  std::size_t kept() const { return known_.size() + spare_.size(); }  // in memory

  // Arrivals in order, over all sessions.
  void queue(SessionId session, Command command) {
    arrivals_.push_back({session, std::move(command)});
  }
  bool has_arrivals() const { return next_ < arrivals_.size(); }
  std::size_t arrivals() const { return arrivals_.size() - next_; }
  Arrival take_arrival() {
    Arrival arrival = std::move(arrivals_[next_++]);
    if (next_ == arrivals_.size()) clear_arrivals();
    return arrival;
  }
  void clear_arrivals() {
    arrivals_.clear();
    next_ = 0;
  }
  void drop_arrivals_of(SessionId session) {
    const auto waiting = arrivals_.begin() + static_cast<std::ptrdiff_t>(next_);
    const auto is_its = [session](const Arrival& one) { return one.session == session; };
    arrivals_.erase(std::remove_if(waiting, arrivals_.end(), is_its), arrivals_.end());
  }

 private:
  // known_.size(): nowhere. As long as none has been forgotten, it is where its id says.
  std::size_t index_of(SessionId id) const {
    const std::size_t guess = static_cast<std::size_t>(id) - 1;
    if (guess < known_.size() && known_[guess]->id == id) return guess;
    const auto found = std::lower_bound(
        known_.begin(), known_.end(), id,
        [](const auto& session, SessionId wanted) { return session->id < wanted; });
    const bool is_it = found != known_.end() && (*found)->id == id;
    return is_it ? static_cast<std::size_t>(found - known_.begin()) : known_.size();
  }
  // The last one, blank, with the memory of its texts.
  void recycle_last() {
    Session& session = *known_.back();
    std::string name = std::move(session.name);
    std::vector<Command> queued_commands = std::move(session.queued_commands);
    name.clear();
    queued_commands.clear();
    session = Session();
    session.name = std::move(name);
    session.queued_commands = std::move(queued_commands);
    spare_.push_back(std::move(known_.back()));
    known_.pop_back();
  }

  std::vector<std::unique_ptr<Session>> known_;  // in the order of their ids
  std::vector<std::unique_ptr<Session>> spare_;
  Session closed_placeholder_;
  SessionId opened_ = 0;
  SessionId received_baseline_ = 0;
  std::int64_t open_ = 0;
  std::vector<Arrival> arrivals_;
  std::size_t next_ = 0;
};

}  // namespace holdfast::sim::redis
