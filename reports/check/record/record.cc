#include "reports/check/record/record.h"

#include "reports/check/index/contract_input.h"
#include "reports/check/index/timeline_builder.h"

namespace holdfast::report {

Record::Record(const history::History& from)
    : Timeline(check::TimelineBuilder().build(from)), history(from) {
  read_contract_input(history, *this, contract_input);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    key_positions_[{keys[i].node, keys[i].lock, keys[i].entry, keys[i].set.event}] = i;
    last_entry_ = std::max<int>(last_entry_, keys[i].entry);
  }
  for (EventIndex i = 0; i < history.events.size(); ++i) {
    const Event& e = event(i);
    const bool changes_state =
        e.disrupts_process() || e.changes_topology() || e.changes_clock() ||
        e.is(Kind::process_started, Kind::fault_fired, Kind::fault_ended, Kind::hosts_separated);
    if (changes_state) index_state_change(i);
    if (e.is(Kind::acquire_returned) && e.fencing_token() > 0) {
      fencing_tokens_.insert(e.fencing_token());
    }
  }
}

// Files the event under the StateChange by which previous() and next() will find it.
void Record::index_state_change(EventIndex index) {
  const Event& e = event(index);
  if (e.is(Kind::master_changed, Kind::slot_moved)) master_changes_.push_back(index);

  StateChange change{e.kind, e.actor, e.node};
  if (e.is(Kind::process_paused, Kind::process_resumed)) {
    change.detail = static_cast<std::int64_t>(e.pause_scope());
  }
  if (e.is(Kind::fault_ended)) change.detail = e.fault_number();
  if (e.is(Kind::hosts_separated)) splits_.insert(e.fault_number());
  if (e.is(Kind::fault_fired, Kind::hosts_separated)) {
    change.kind = Kind::fault_fired;  // A split is found under each of its links.
    change.detail = static_cast<std::int64_t>(e.symptom());
    // A fault on a link between two nodes is also filed under the other end.
    const bool on_link = e.peer() != 0 && e.symptom() != history::Symptom::started;
    if (on_link) changes_.emplace(StateChange{change.kind, 0, e.peer(), change.detail}, index);
  }
  changes_.emplace(change, index);
}

EventIndex Record::previous(const StateChange& change, EventIndex index) const {
  auto found = changes_.lower_bound({change, index});
  if (found == changes_.begin()) return kNoEvent;
  --found;
  return found->first == change ? found->second : kNoEvent;
}

EventIndex Record::next(const StateChange& change, EventIndex index) const {
  const auto found = changes_.upper_bound({change, index});
  return found != changes_.end() && found->first == change ? found->second : kNoEvent;
}

std::string Record::key_of(const Grant& grant, history::ActorId owner) const {
  if (grant.setup == nullptr) return actor(owner) + "'s key";
  const std::string client = actor(grant.actor);
  if (grant.setup->has_readers) return client + (grant.reads ? "'s read lock" : "'s write lock");
  return client + (grant.setup->permits > 1 ? "'s permit" : "'s key");
}

std::string Record::fencing_text(std::int64_t token) const {
  constexpr std::int64_t kLongest = 999'999;  // A reader can compare six digits at a glance.
  const auto found = fencing_tokens_.find(token);
  if (found == fencing_tokens_.end() || *fencing_tokens_.rbegin() <= kLongest) {
    return std::to_string(token);
  }
  return "#" + std::to_string(1 + std::distance(fencing_tokens_.begin(), found));
}

const history::LockSetup* Record::lock(history::ResourceId resource) const {
  const check::LockIndex index = lock_of(resource);
  return index == check::kNoLock ? nullptr : &history.setup.locks[index];
}

// Replays the failovers and slot migrations. An address is the fixed name of a replication group,
// and nodes[at] is the current master of addresses[at].
std::vector<NodeId> Record::masters(const history::LockSetup& lock, EventIndex index) const {
  std::vector<NodeId> nodes = lock.nodes, addresses = lock.nodes;
  for (const EventIndex i : master_changes_) {
    if (i >= index) break;
    const Event& e = event(i);
    const bool lock_migrated = e.is(Kind::slot_moved) && e.resource == lock.resource;
    if (lock_migrated) addresses.assign(nodes.size(), e.address());

    for (std::size_t at = 0; at < nodes.size(); ++at) {
      if (addresses[at] == e.address()) nodes[at] = e.node;
    }
  }
  return nodes;
}

bool Record::was_master(const history::LockSetup& lock, NodeId node, EventIndex index) const {
  if (contains(lock.nodes, node) || contains(masters(lock, index), node)) return true;
  const EventIndex changed = previous({Kind::master_changed, 0, node}, index);
  return changed != kNoEvent && contains(lock.nodes, event(changed).address());
}

std::vector<const StoredKey*> Record::keys_at(NodeId node, history::ResourceId lock,
                                              EventIndex index) const {
  std::vector<const StoredKey*> found;
  for (int entry = 0; entry <= last_entry_; ++entry) {
    const auto later = key_positions_.lower_bound({node, lock_of(lock), entry, index});
    if (later == key_positions_.begin()) continue;
    const StoredKey& key = keys[std::prev(later)->second];
    const bool is_here = key.node == node && key.lock == lock_of(lock) && key.entry == entry;
    if (is_here && key.removed.event >= index) found.push_back(&key);
  }
  return found;
}

const StoredKey* Record::changed_by(EventIndex index) const {
  const Event& change = event(index);
  for (const StoredKey* key : keys_at(change.node, change.resource, index)) {
    if (key->entry == change.entry()) return key;
  }
  return nullptr;
}

const StoredKey* Record::held_at(NodeId node, history::ResourceId lock, EventIndex index) const {
  const std::vector<const StoredKey*> found = keys_at(node, lock, index);
  return found.empty() ? nullptr : found.front();
}

const StoredKey* Record::own_key_at(NodeId node, const Grant& grant, EventIndex index) const {
  for (const StoredKey* key : keys_at(node, grant.resource, index)) {
    if (key->grant == grant.index) return key;
  }
  return nullptr;
}

const StoredKey* Record::last_own_key(NodeId node, const Grant& grant, EventIndex index) const {
  const StoredKey* found = nullptr;
  for (const StoredKey& key : keys) {
    if (key.node == node && key.grant == grant.index && key.set.event < index) found = &key;
  }
  return found;
}

std::vector<const Grant*> holders_of(const Record& record, const check::Finding& finding) {
  std::vector<const Grant*> holders;
  for (const EventIndex index : finding.events) {
    if (index >= record.history.events.size()) continue;
    const Grant* grant = record.grant(record.event(index).grant);
    if (grant != nullptr && grant->acquired && grant->returned.event == index) {
      holders.push_back(grant);
    }
  }
  return holders;
}

EventIndex index_after(const Record& record, Nanos at) {
  const auto& events = record.history.events;
  return static_cast<EventIndex>(std::ranges::upper_bound(events, at, {}, &Event::at) -
                                 events.begin());
}

}  // namespace holdfast::report
