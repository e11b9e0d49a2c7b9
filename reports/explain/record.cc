#include "reports/explain/record.h"

#include <algorithm>

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

Grant grant_of(const check::Grant& judged, history::ResourceId lock, bool nested) {
  Grant grant{.id = judged.id, .actor = judged.actor, .resource = lock};
  grant.acquired = judged.acquired;
  grant.nested = nested;
  grant.fencing = judged.fencing_token;
  grant.section = judged.section;
  grant.promise = judged.promise;
  grant.called = judged.called.event;
  grant.returned = judged.returned.event;
  grant.section_end = judged.section_end;
  grant.promise_end = judged.promise_end;
  grant.release_called = judged.release_called.event;
  grant.release_returned = judged.release_returned.event;
  grant.loss_notified = judged.lost.event;
  return grant;
}

// What its owner was told of its lease, for people: the judge does not go by it.
void read_lease(const Event& e, EventIndex index, Grant& grant) {
  if (e.kind == Kind::renewed) grant.last_renewed = index;
  if (e.kind != Kind::validity_checked) return;
  if (e.b == 0) grant.valid_until = e.a;
  if (e.b == 1 && e.a > e.at) grant.renewed_until = e.a;
}

std::vector<Grant> read_grants(const history::History& history, const check::Timeline& timeline) {
  std::vector<Grant> grants;
  for (check::GrantIndex i = 1; i < timeline.grants.size(); ++i) {
    const check::Grant& judged = timeline.grants[i];
    grants.push_back(
        grant_of(judged, history.setup.locks[judged.lock].resource, judged.outer != i));
  }
  for (EventIndex i = 0; i < history.events.size(); ++i) {
    const Event& e = history.events[i];
    if (e.kind != Kind::renewed && e.kind != Kind::validity_checked) continue;
    const check::GrantIndex grant = timeline.find(e.actor, e.grant);
    if (grant != 0) read_lease(e, i, grants[grant - 1]);
  }
  return grants;
}

bool ends_holding(const Event& e) {
  return e.kind == Kind::key_expired || e.kind == Kind::key_deleted ||
         e.kind == Kind::key_dropped || e.kind == Kind::key_set;
}

class HoldingReader {
 public:
  HoldingReader(const Record& record, std::vector<Holding>& holdings)
      : record_(record), holdings_(holdings) {}

  void read(EventIndex index) {
    const Event& e = record_.event(index);
    Holding* open = find_open(e.node, e.resource);
    if (open != nullptr && ends_holding(e)) {
      open->end = index;
      open->until = e.at;
    }
    if (e.kind == Kind::key_set || e.kind == Kind::key_revived) {
      begin(index);
    } else if (e.kind == Kind::key_ttl_changed && open != nullptr) {
      open->deadlines.push_back({index, e.at, e.a});
    }
  }

 private:
  Holding* find_open(history::NodeId node, history::ResourceId resource) {
    for (auto it = holdings_.rbegin(); it != holdings_.rend(); ++it) {
      if (it->node == node && it->resource == resource) {
        return it->end == kNoEvent ? &*it : nullptr;
      }
    }
    return nullptr;
  }

  void begin(EventIndex index) {
    const Event& e = record_.event(index);
    Holding holding{.node = e.node, .resource = e.resource, .token = e.token, .actor = e.actor};
    holding.set = index;
    holding.from = e.at;
    holding.until = record_.end;
    find_owner(holding, index);
    const bool revived = e.kind == Kind::key_revived;
    holding.deadlines.push_back({index, e.at, revived && e.a == 0 ? e.at : e.a});
    holdings_.push_back(holding);
  }

  // Whose key it is, as the judge found it: a replica's copy is its owner's too.
  void find_owner(Holding& holding, EventIndex index) {
    const auto& judged = record_.timeline.holdings;
    const auto found =
        std::lower_bound(judged.begin() + 1, judged.end(), index,
                         [](const check::Holding& one, EventIndex at) { return one.opened < at; });
    if (found == judged.end() || found->opened != index) return;
    holding.actor = found->setter;
    if (found->grant != 0) holding.grant = record_.timeline.grants[found->grant].id;
  }

  const Record& record_;
  std::vector<Holding>& holdings_;
};

}  // namespace

Record::Record(const history::History& from) : history(from) {
  if (!history.events.empty()) end = history.events.back().at;
  timeline.build(history);
  grants = read_grants(history, timeline);
  HoldingReader reader(*this, holdings);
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
      if (lock.nodes[at] == e.a) nodes[at] = e.node;
    }
  }
  return nodes;
}

bool Record::was_master(const history::LockSetup& lock, history::NodeId node,
                        EventIndex index) const {
  const auto of_lock = [&lock](auto id) {
    return std::find(lock.nodes.begin(), lock.nodes.end(), id) != lock.nodes.end();
  };
  if (of_lock(node)) return true;
  for (EventIndex i = 0; i < index && i < history.events.size(); ++i) {
    const Event& e = history.events[i];
    if (e.kind == Kind::master_changed && e.node == node && of_lock(e.a)) return true;
  }
  return false;
}

const Holding* Record::held_at(history::NodeId node, history::ResourceId lock,
                               EventIndex index) const {
  for (auto it = holdings.rbegin(); it != holdings.rend(); ++it) {
    if (it->node != node || it->resource != lock || it->set >= index) continue;
    return it->end == kNoEvent || it->end >= index ? &*it : nullptr;
  }
  return nullptr;
}

}  // namespace holdfast::report
