#include "reports/explain/record.h"

#include <algorithm>

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

Grant grant_of(const check::Grant& checked, const history::LockSetup& lock, bool nested) {
  Grant grant{.id = checked.id, .actor = checked.actor, .resource = lock.resource, .lock = &lock};
  grant.acquired = checked.acquired;
  grant.nested = nested;
  grant.fencing = checked.fencing_token;
  grant.section = checked.section;
  grant.window = checked.window;
  grant.called = checked.called.event;
  grant.returned = checked.returned.event;
  grant.section_end = checked.section_end;
  grant.window_end = checked.window_end;
  grant.release_called = checked.release_called.event;
  grant.release_returned = checked.release_returned.event;
  grant.loss_notified = checked.lost.event;
  return grant;
}

// Records the validity that the client computed, for display only.
void read_lease(const Event& e, EventIndex index, Grant& grant) {
  if (e.kind == Kind::renewed) grant.last_renewed = index;
  if (e.kind != Kind::validity_checked) return;
  if (!e.renewal()) grant.valid_until = e.validity_end();
  if (e.renewal() && e.validity_end() > e.at) grant.renewed_until = e.validity_end();
}

std::vector<Grant> read_grants(const history::History& history, const check::Timeline& timeline) {
  std::vector<Grant> grants;
  for (check::GrantIndex i = 1; i < timeline.grants.size(); ++i) {
    const check::Grant& checked = timeline.grants[i];
    grants.push_back(grant_of(checked, history.setup.locks[checked.lock], checked.outer != i));
  }
  for (EventIndex i = 0; i < history.events.size(); ++i) {
    const Event& e = history.events[i];
    if (e.kind != Kind::renewed && e.kind != Kind::validity_checked) continue;
    const check::GrantIndex grant = timeline.find(e.actor, e.grant);
    if (grant != 0) read_lease(e, i, grants[grant - 1]);
  }
  return grants;
}

// Returns the checker's view of the key that the event set or changed, or null.
const check::KeySpan* span_opened_by(const Record& record, EventIndex index) {
  const auto& spans = record.timeline.key_spans;
  const auto found =
      std::ranges::lower_bound(spans.begin() + 1, spans.end(), index, {}, &check::KeySpan::opened);
  return found == spans.end() || found->opened != index ? nullptr : &*found;
}

StoredKey::Deadline deadline_set_by(const Record& record, EventIndex index) {
  const Event& e = record.event(index);
  const check::KeySpan* checked = span_opened_by(record, index);
  const bool unknown = e.kind == Kind::key_revived && e.deadline() == 0;
  return {index, e.at, unknown ? e.at : e.deadline(), checked != nullptr && checked->exceeds_lease};
}

StoredKey new_key(const Record& record, EventIndex index) {
  const Event& e = record.event(index);
  StoredKey stored{.node = e.node, .resource = e.resource, .token = e.token, .actor = e.actor};
  stored.set = index;
  stored.from = e.at;
  stored.until = record.end;
  stored.deadlines.push_back(deadline_set_by(record, index));
  // The checker also knows the owners of replicated keys.
  const check::KeySpan* found = span_opened_by(record, index);
  if (found == nullptr) return stored;
  stored.actor = found->setter;
  if (found->grant != 0) stored.grant = record.timeline.grants[found->grant].id;
  return stored;
}

}  // namespace

Record::Record(const history::History& from) : history(from) {
  if (!history.events.empty()) end = history.events.back().at;
  timeline.build(history);
  grants = read_grants(history, timeline);
  for (EventIndex i = 0; i < history.events.size(); ++i) {
    const Kind kind = history.events[i].kind;
    if (kind >= Kind::key_set && kind <= Kind::key_dropped) read_key(i);
    if (kind <= Kind::process_crashed || kind >= Kind::node_started) read_state_change(i);
  }
}

void Record::read_key(EventIndex index) {
  const Event& e = event(index);
  std::vector<std::size_t>& positions = key_positions_[{e.node, e.resource}];
  if (!positions.empty() && keys[positions.back()].end == kNoEvent) {
    StoredKey& open = keys[positions.back()];
    // An owner that rewrites its key, for example to update a hold count, keeps the same key.
    const bool rewritten = e.is(Kind::key_set) && e.actor != 0 && e.actor == open.actor &&
                           e.token == open.token && new_key(*this, index).grant == open.grant;
    if (rewritten || e.is(Kind::key_ttl_changed))
      return open.deadlines.push_back(deadline_set_by(*this, index));
    if (!e.is(Kind::key_revived)) {
      open.end = index;
      open.until = e.at;
    }
  }
  if (!e.is(Kind::key_set, Kind::key_revived)) return;
  positions.push_back(keys.size());
  keys.push_back(new_key(*this, index));
}

void Record::read_state_change(EventIndex index) {
  const Event& e = event(index);
  StateChange change{e.kind, e.actor, e.node};
  if (e.is(Kind::process_paused, Kind::process_resumed)) {
    change.detail = static_cast<std::int64_t>(e.pause_scope());
  }
  if (e.is(Kind::master_changed, Kind::slot_moved)) master_changes_.push_back(index);
  if (e.is(Kind::fault_ended)) change.detail = e.fault_number();
  if (e.is(Kind::fault_fired)) {
    change.detail = static_cast<std::int64_t>(e.symptom());
    const bool on_link = e.peer() != 0 && e.symptom() != history::Symptom::started;
    if (on_link) changes_.emplace(StateChange{e.kind, 0, e.peer(), change.detail}, index);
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

const Grant* Record::grant(history::GrantId id) const {
  const check::GrantIndex found = timeline.find(0, id);
  return found == 0 ? nullptr : &grants[found - 1];
}

const Grant* Record::grant_before(history::ActorId actor, history::ResourceId lock,
                                  EventIndex index) const {
  const Grant* found = nullptr;
  for (const Grant& grant : grants) {
    if (actor == 0 || grant.actor != actor || grant.resource != lock) continue;
    if (grant.called == kNoEvent || grant.called >= index) continue;
    if (found == nullptr || grant.called > found->called) found = &grant;
  }
  return found;
}

const history::LockSetup* Record::lock(history::ResourceId resource) const {
  const check::LockIndex index = timeline.lock_of(resource);
  return index == check::kNoLock ? nullptr : &history.setup.locks[index];
}

std::vector<history::NodeId> Record::masters(const history::LockSetup& lock,
                                             EventIndex index) const {
  std::vector<history::NodeId> nodes = lock.nodes, addresses = lock.nodes;
  for (const EventIndex i : master_changes_) {
    if (i >= index) break;
    const Event& e = event(i);
    if (e.is(Kind::slot_moved) && e.resource == lock.resource)
      addresses.assign(nodes.size(), e.address());
    for (std::size_t at = 0; at < nodes.size(); ++at) {
      if (addresses[at] == e.address()) nodes[at] = e.node;
    }
  }
  return nodes;
}

bool Record::was_master(const history::LockSetup& lock, history::NodeId node,
                        EventIndex index) const {
  if (contains(lock.nodes, node) || contains(masters(lock, index), node)) return true;
  const EventIndex changed = previous({Kind::master_changed, 0, node}, index);
  return changed != kNoEvent && contains(lock.nodes, event(changed).address());
}

const StoredKey* Record::held_at(history::NodeId node, history::ResourceId lock,
                                 EventIndex index) const {
  const auto found = key_positions_.find({node, lock});
  if (found == key_positions_.end()) return nullptr;
  const auto later = std::ranges::partition_point(
      found->second, [&](std::size_t i) { return keys[i].set < index; });
  if (later == found->second.begin()) return nullptr;
  const StoredKey& last = keys[*(later - 1)];
  return last.end >= index ? &last : nullptr;
}

}  // namespace holdfast::report
