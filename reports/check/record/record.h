// A history together with its Timeline, and the lookups that diagnoses and reports need.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "reports/check/check_result.h"
#include "reports/check/contract/run.h"
#include "reports/check/index/timeline.h"
#include "reports/check/thresholds.h"
#include "reports/history/history.h"

namespace holdfast::report {

// Events are identified by their index, so `a < b` means that `a` came first. kNoEvent is the
// largest index: an event that never happened comes after all others.
using check::Cause;
using check::Diagnosis;
using check::EventIndex;
using check::Excuse;
using check::Grant;
using check::KeySpan;
using check::kNoEvent;
using check::Label;
using check::LockCall;
using check::Property;
using check::StoredKey;
using history::Event;
using history::Kind;
using history::Nanos;
using history::NodeId;

template <typename T>
bool contains(const std::vector<T>& values, const T& value) {
  return std::ranges::find(values, value) != values.end();
}

// Selects the events of one kind that changed the state of a process, link, clock or fault.
struct StateChange {
  history::Kind kind = history::Kind::none;
  history::ActorId actor = 0;
  history::NodeId node = 0;
  // The scope of a client's pause, the symptom of fault_fired, or the number of fault_ended.
  std::int64_t detail = 0;
  friend auto operator<=>(const StateChange&, const StateChange&) = default;
};

struct Record : check::Timeline {
  // `history` must outlive the record, and meet the conditions of TimelineBuilder::build().
  explicit Record(const history::History& history);

  const history::History& history;
  contract::Run contract_input;

  const history::Event& event(EventIndex index) const { return history.events[index]; }
  // Return the names for these ids, or "?" for the id 0.
  std::string actor(history::ActorId id) const { return name_in(history.actors, id); }
  std::string node(history::NodeId id) const { return name_in(history.nodes, id); }
  std::string resource(history::ResourceId id) const { return name_in(history.resources, id); }
  // Returns "A's key" or, for a shared lock, "A's permit", "A's read lock" or "A's write lock".
  // `owner` names the client if `grant` is the unused element 0.
  std::string key_of(const Grant& grant, history::ActorId owner = 0) const;

  // Returns a fencing token as reports show it. A long one, such as a timestamp, is replaced by its
  // rank among the tokens of the run: "#1" is the lowest.
  std::string fencing_text(std::int64_t token) const;

  // Returns all grants, without the unused element 0.
  std::span<const Grant> all_grants() const { return std::span(grants).subspan(1); }
  // Return null for an unknown id, for index 0, and for a resource that is not a lock.
  const Grant* grant(history::GrantId id) const { return grant_at(find(0, id)); }
  const Grant* grant_at(check::GrantIndex index) const {
    return index == 0 ? nullptr : &grants[index];
  }
  const history::LockSetup* lock(history::ResourceId resource) const;

  // Returns false for a Sentinel, for the server of the guarded resources, and for the id 0.
  bool stores_locks(history::NodeId id) const {
    const auto found = std::ranges::find(history.setup.nodes, id, &history::NodeSetup::node);
    return found != history.setup.nodes.end() && !found->guarded;
  }
  // Returns the lock's masters just before `index`, taking failovers into account.
  std::vector<history::NodeId> masters(const history::LockSetup& lock, EventIndex index) const;
  // Returns true if `node` was one of the lock's masters at any time before `index`.
  bool was_master(const history::LockSetup& lock, history::NodeId node, EventIndex index) const;

  // Returns the lock's keys on `node` just before `index`.
  std::vector<const StoredKey*> keys_at(history::NodeId node, history::ResourceId lock,
                                        EventIndex index) const;
  // Returns the key that the event at `index` changes or removes, or null.
  const StoredKey* changed_by(EventIndex index) const;
  // Returns the first of keys_at(), or null if there was none.
  const StoredKey* held_at(history::NodeId node, history::ResourceId lock, EventIndex index) const;
  // Like held_at(), but considers only the keys that belong to `grant`.
  const StoredKey* own_key_at(history::NodeId node, const Grant& grant, EventIndex index) const;
  // Returns the grant's latest key on `node` that was set before `index`, even if it was gone by
  // then, or null.
  const StoredKey* last_own_key(history::NodeId node, const Grant& grant, EventIndex index) const;
  // Returns true if the server loads the key again. The simulator drops every key at a crash.
  bool returns_after_drop(const StoredKey& key) const {
    return std::ranges::any_of(keys, [&](const StoredKey& copy) {
      return copy.node == key.node && copy.token == key.token &&
             copy.set.event > key.removed.event && event(copy.set.event).actor == 0;
    });
  }
  bool has_ttl(const StoredKey& key) const {
    return key_spans[key.last_span].deadline != history::kNoTtl;
  }

  // Returns true if the fault with this number has split the network into groups.
  bool is_split(std::int64_t fault) const { return splits_.contains(fault); }

  // Return the nearest matching event before or after `index`, or kNoEvent, in logarithmic time.
  EventIndex previous(const StateChange& change, EventIndex index) const;
  EventIndex next(const StateChange& change, EventIndex index) const;

 private:
  static std::string name_in(const history::Names& names, std::uint32_t id) {
    return id != 0 && id < names.size() ? names[id] : "?";
  }
  void index_state_change(EventIndex index);

  // The position in `keys`, by node, lock, entry and the event that set the key.
  std::map<std::tuple<history::NodeId, check::LockIndex, int, EventIndex>, std::size_t>
      key_positions_;
  int last_entry_ = 0;
  std::set<std::pair<StateChange, EventIndex>> changes_;
  std::vector<EventIndex> master_changes_;
  std::set<std::int64_t> splits_, fencing_tokens_;
};

// Returns the index of the first event later than `at`.
EventIndex index_after(const Record& record, history::Nanos at);

// Returns the grants whose successful acquires are in the finding, earliest first. For an overlap,
// those are the holders: two, or one more than a semaphore's permits.
std::vector<const Grant*> holders_of(const Record& record, const check::Finding& finding);

// Returns the finding's last event of one of these kinds, or kNoEvent.
EventIndex last_event_of(const Record& record, const check::Finding& finding, auto... kinds) {
  for (const EventIndex index : finding.events | std::views::reverse) {
    if (index < record.history.events.size() && record.event(index).is(kinds...)) return index;
  }
  return kNoEvent;
}

}  // namespace holdfast::report
