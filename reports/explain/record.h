// An index of a history's acquire calls and lock keys, used by explanations and timeline pictures.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "reports/check/timeline.h"
#include "reports/explain/text.h"
#include "reports/history/history.h"

namespace holdfast::report {

using check::EventIndex;
using check::kNoEvent;

template <typename T>
bool contains(const std::vector<T>& values, const T& value) {
  return std::ranges::find(values, value) != values.end();
}

// One acquire call and its outcome, as derived by the checker.
struct Grant {
  history::GrantId id = 0;
  history::ActorId actor = 0;
  history::ResourceId resource = 0;          // The lock.
  const history::LockSetup* lock = nullptr;  // Never null in Record::grants.
  bool acquired = false;
  bool nested = false;  // A reentrant acquire. It shares the outer grant's intervals.
  std::int64_t fencing = 0;
  history::Nanos valid_until = -1;    // As computed by the acquire, or -1.
  history::Nanos renewed_until = -1;  // As computed by the last renewal, or -1.
  check::Interval section = {}, window = {};
  EventIndex called = kNoEvent;
  EventIndex returned = kNoEvent;
  EventIndex section_end = kNoEvent;
  EventIndex window_end = kNoEvent;
  EventIndex release_called = kNoEvent;
  EventIndex release_returned = kNoEvent;
  EventIndex loss_notified = kNoEvent;
  EventIndex last_renewed = kNoEvent;
};

// The lifetime of a lock key with one token on one server.
struct StoredKey {
  history::NodeId node = 0;
  history::ResourceId resource = 0;
  history::TokenId token = 0;
  history::ActorId actor = 0;  // The token's owner.
  history::GrantId grant = 0;  // 0 if unknown.
  EventIndex set = kNoEvent;
  EventIndex end = kNoEvent;  // The event that removed or overwrote the key.
  history::Nanos from = 0;
  history::Nanos until = 0;  // The end of the run if the key was never removed.
  // An expiry time (-1 for no TTL) and the event that set it. The first entry comes from the SET.
  struct Deadline {
    EventIndex event = kNoEvent;
    history::Nanos at = 0;
    history::Nanos deadline = -1;
    bool exceeds_lease = false;
  };
  std::vector<Deadline> deadlines = {};
};

// Selects the events of one kind that changed the state of a process, link, clock or fault.
struct StateChange {
  history::Kind kind = history::Kind::none;
  history::ActorId actor = 0;
  history::NodeId node = 0;
  // The scope of a client's pause, the symptom of fault_fired, or the number of fault_ended.
  std::int64_t detail = 0;
  friend auto operator<=>(const StateChange&, const StateChange&) = default;
};

struct Record {
  explicit Record(const history::History& history);

  const history::History& history;
  check::Timeline timeline;
  std::vector<Grant> grants;    // Ordered by first event.
  std::vector<StoredKey> keys;  // Ordered by creation.
  history::Nanos end = 0;       // The time of the last event.

  const history::Event& event(EventIndex index) const { return history.events[index]; }
  // Return the names for these ids.
  std::string actor(history::ActorId id) const { return actor_name(history, id); }
  std::string node(history::NodeId id) const { return node_name(history, id); }
  std::string resource(history::ResourceId id) const { return resource_name(history, id); }
  const Grant* grant(history::GrantId id) const;
  // Returns the actor's last acquire of the lock that was called before `index`, or null.
  const Grant* grant_before(history::ActorId actor, history::ResourceId lock,
                            EventIndex index) const;
  const history::LockSetup* lock(history::ResourceId resource) const;
  // Returns the lock's masters just before `index`, taking failovers into account.
  std::vector<history::NodeId> masters(const history::LockSetup& lock, EventIndex index) const;
  // Returns true if `node` was one of the lock's masters at any time before `index`.
  bool was_master(const history::LockSetup& lock, history::NodeId node, EventIndex index) const;
  // Returns the lock's key on `node` just before `index`, or null if there was none.
  const StoredKey* held_at(history::NodeId node, history::ResourceId lock, EventIndex index) const;
  // Return the nearest matching event before or after `index`, or kNoEvent, in logarithmic time.
  EventIndex previous(const StateChange& change, EventIndex index) const;
  EventIndex next(const StateChange& change, EventIndex index) const;

 private:
  void read_key(EventIndex index);
  void read_state_change(EventIndex index);

  std::map<std::pair<history::NodeId, history::ResourceId>, std::vector<std::size_t>>
      key_positions_;
  std::set<std::pair<StateChange, EventIndex>> changes_;
  std::vector<EventIndex> master_changes_;
};

}  // namespace holdfast::report
