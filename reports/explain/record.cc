#include "reports/explain/record.h"

#include <algorithm>

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

Grant grant_of(const check::Grant& checked, history::ResourceId lock, bool nested) {
  Grant grant{.id = checked.id, .actor = checked.actor, .resource = lock};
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
    grants.push_back(
        grant_of(checked, history.setup.locks[checked.lock].resource, checked.outer != i));
  }
  for (EventIndex i = 0; i < history.events.size(); ++i) {
    const Event& e = history.events[i];
    if (e.kind != Kind::renewed && e.kind != Kind::validity_checked) continue;
    const check::GrantIndex grant = timeline.find(e.actor, e.grant);
    if (grant != 0) read_lease(e, i, grants[grant - 1]);
  }
  return grants;
}

bool removes_key(const Event& e) {
  return e.kind == Kind::key_expired || e.kind == Kind::key_deleted ||
         e.kind == Kind::key_dropped || e.kind == Kind::key_set;
}

class KeyReader {
 public:
  KeyReader(const Record& record, std::vector<StoredKey>& keys) : record_(record), keys_(keys) {}

  void read(EventIndex index) {
    const Event& e = record_.event(index);
    StoredKey* open = find_open(e.node, e.resource);
    if (open != nullptr && removes_key(e)) {
      open->end = index;
      open->until = e.at;
    }
    if (e.kind == Kind::key_set || e.kind == Kind::key_revived) {
      begin(index);
    } else if (e.kind == Kind::key_ttl_changed && open != nullptr) {
      open->deadlines.push_back({index, e.at, e.deadline()});
    }
  }

 private:
  StoredKey* find_open(history::NodeId node, history::ResourceId resource) {
    for (auto it = keys_.rbegin(); it != keys_.rend(); ++it) {
      if (it->node == node && it->resource == resource) {
        return it->end == kNoEvent ? &*it : nullptr;
      }
    }
    return nullptr;
  }

  void begin(EventIndex index) {
    const Event& e = record_.event(index);
    StoredKey stored{.node = e.node, .resource = e.resource, .token = e.token, .actor = e.actor};
    stored.set = index;
    stored.from = e.at;
    stored.until = record_.end;
    find_owner(stored, index);
    const bool revived = e.kind == Kind::key_revived;
    stored.deadlines.push_back({index, e.at, revived && e.deadline() == 0 ? e.at : e.deadline()});
    keys_.push_back(stored);
  }

  // Copies the key's owner from the checker's timeline, which also knows the owners of replicated
  // keys.
  void find_owner(StoredKey& stored, EventIndex index) {
    const auto& checked = record_.timeline.key_spans;
    const auto found =
        std::lower_bound(checked.begin() + 1, checked.end(), index,
                         [](const check::KeySpan& one, EventIndex at) { return one.opened < at; });
    if (found == checked.end() || found->opened != index) return;
    stored.actor = found->setter;
    if (found->grant != 0) stored.grant = record_.timeline.grants[found->grant].id;
  }

  const Record& record_;
  std::vector<StoredKey>& keys_;
};

}  // namespace

Record::Record(const history::History& from) : history(from) {
  if (!history.events.empty()) end = history.events.back().at;
  timeline.build(history);
  grants = read_grants(history, timeline);
  KeyReader reader(*this, keys);
  for (EventIndex i = 0; i < history.events.size(); ++i) {
    const Kind kind = history.events[i].kind;
    if (kind >= Kind::key_set && kind <= Kind::key_dropped) reader.read(i);
  }
}

const Grant* Record::grant(history::GrantId id) const {
  if (id == 0) return nullptr;
  const auto it = std::find_if(grants.begin(), grants.end(),
                               [id](const Grant& grant) { return grant.id == id; });
  return it == grants.end() ? nullptr : &*it;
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
  for (const history::LockSetup& setup : history.setup.locks) {
    if (setup.resource == resource) return &setup;
  }
  return nullptr;
}

std::vector<history::NodeId> Record::masters(const history::LockSetup& lock,
                                             EventIndex index) const {
  std::vector<history::NodeId> nodes = lock.nodes;
  for (EventIndex i = 0; i < index && i < history.events.size(); ++i) {
    const Event& e = history.events[i];
    if (e.kind != Kind::master_changed) continue;
    for (std::size_t at = 0; at < nodes.size(); ++at) {
      if (lock.nodes[at] == e.address()) nodes[at] = e.node;
    }
  }
  return nodes;
}

bool Record::was_master(const history::LockSetup& lock, history::NodeId node,
                        EventIndex index) const {
  const auto of_lock = [&lock](auto id) { return contains(lock.nodes, id); };
  if (of_lock(node)) return true;
  for (EventIndex i = 0; i < index && i < history.events.size(); ++i) {
    const Event& e = history.events[i];
    if (e.kind == Kind::master_changed && e.node == node && of_lock(e.address())) return true;
  }
  return false;
}

const StoredKey* Record::held_at(history::NodeId node, history::ResourceId lock,
                                 EventIndex index) const {
  for (auto it = keys.rbegin(); it != keys.rend(); ++it) {
    if (it->node != node || it->resource != lock || it->set >= index) continue;
    return it->end == kNoEvent || it->end >= index ? &*it : nullptr;
  }
  return nullptr;
}

}  // namespace holdfast::report
