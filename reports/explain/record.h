// Record: a history read once, sorted by what people ask about: acquire calls with their sections
// and promises, and who held which key on which server from when to when. Used by the explanation
// and by the picture.
#pragma once

#include <cstdint>
#include <vector>

#include "reports/check/timeline.h"
#include "reports/history/history.h"

namespace holdfast::report {

using check::EventIndex;
using check::kNoEvent;

// One acquire call and what became of it, as the judge derives it.
struct Grant {
  history::GrantId id = 0;
  history::ActorId actor = 0;
  history::ResourceId resource = 0;  // the lock
  bool acquired = false;
  bool nested = false;  // within another of the same owner: its section and promise are that one's
  std::int64_t fencing = 0;
  history::Nanos valid_until = -1;    // as found at t2 of the acquire; -1 unknown
  history::Nanos renewed_until = -1;  // as found at the last renewal; -1: none
  check::Interval section = {}, promise = {};
  EventIndex called = kNoEvent;
  EventIndex returned = kNoEvent;  // acquire_returned
  EventIndex section_end = kNoEvent;
  EventIndex promise_end = kNoEvent;
  EventIndex release_called = kNoEvent;
  EventIndex release_returned = kNoEvent;
  EventIndex loss_notified = kNoEvent;
  EventIndex last_renewed = kNoEvent;
};

// One token in one key of one server, from its SET to its end.
struct Holding {
  history::NodeId node = 0;
  history::ResourceId resource = 0;
  history::TokenId token = 0;
  history::ActorId actor = 0;  // whose token
  history::GrantId grant = 0;  // whose attempt; 0 when the history does not say
  EventIndex set = kNoEvent;
  EventIndex end = kNoEvent;  // key_expired, _deleted, _dropped, or the key_set that replaced it
  history::Nanos from = 0;
  history::Nanos until = 0;  // the run's end when it has no end
  // Deadlines in true time (-1: no TTL) and the events that set them; the first is the SET's.
  struct Deadline {
    EventIndex event = kNoEvent;
    history::Nanos at = 0;
    history::Nanos deadline = -1;
  };
  std::vector<Deadline> deadlines = {};
};

struct Record {
  explicit Record(const history::History& history);

  const history::History& history;
  check::Timeline timeline;
  std::vector<Grant> grants;      // in order of their first event
  std::vector<Holding> holdings;  // by their SET
  history::Nanos end = 0;         // of the last event

  const history::Event& event(EventIndex index) const { return history.events[index]; }
  const Grant* grant(history::GrantId id) const;
  // The actor's last acquire of the lock that was called before `index`; null when there is none.
  const Grant* grant_before(history::ActorId actor, history::ResourceId lock,
                            EventIndex index) const;
  const history::LockSetup* lock(history::ResourceId resource) const;
  // Servers that clients reached as the lock's addresses just before `index`.
  std::vector<history::NodeId> masters(const history::LockSetup& lock, EventIndex index) const;
  // Whether clients reached `node` as one of them at any time before `index`. What a server holds
  // that was a replica all along is a copy that no client was ever promised.
  bool was_master(const history::LockSetup& lock, history::NodeId node, EventIndex index) const;
  // The holding of the key at `node` just before `index`; null when the key was absent.
  const Holding* held_at(history::NodeId node, history::ResourceId lock, EventIndex index) const;
};

}  // namespace holdfast::report
