// zombie-renewal: no renewal of a grant was *sent* after its release was called, its loss was told
// or its process crashed; none *changed* a key after the release had returned `released`.
//
// A renewal that was sent in time but executed late (a slow link, a node that was frozen), with the
// grant's own release somewhere behind it, changed nothing that lasts: the client's next deed at
// that key that is not one more such renewal, or sets it again, deletes it, or the run ends while
// that is under way: as long as the renewal was, or while the node is out of reach or busy; or the
// key expires, is flushed, or the node dies while it is. Nor does it count where the connection had
// died on which the release would have been behind it, or where the node answered errors when that
// was due.
//
// Not judged: no renewal was sent; or none was sent too late and the world does not see the keys.
#include "reports/check/invariants.h"
#include "reports/check/left_behind.h"

namespace holdfast::check {
namespace {

using history::Kind;

// What had ended the grant before that event; kNoEvent when nothing had.
EventIndex ended_before(const Grant& grant, EventIndex event) {
  for (const Moment& end : {grant.release_called, grant.lost, grant.crashed}) {
    if (end.happened() && end.event < event) return end.event;
  }
  return kNoEvent;
}

Witness& witness_renewal(Case& one, GrantIndex index, EventIndex renewal, EventIndex end) {
  const Event& event = one.event(renewal);
  Witness& witness = one.violated(Invariant::zombie_renewal, index, 0);
  witness.node = event.node;
  witness.first = one.grant(index).promise;
  witness.overlap = {event.at, event.at};
  add_event(witness, end);
  add_event(witness, renewal);
  return witness;
}

// What a change of the TTL, or another value, has made of that holding.
HoldingIndex next_holding(const std::vector<Holding>& holdings, HoldingIndex index) {
  const EventIndex change = holdings[index].closed;
  do {
    ++index;
  } while (holdings[index].opened != change);
  return index;
}

// How many of the grant's renewals have changed the key on that node, up to this one.
std::size_t changes_until(const Case& one, GrantIndex owner, EventIndex change) {
  const NodeId node = one.event(change).node;
  std::size_t count = 0;
  for (const Touch& touch : one.timeline.touches) {
    const Event& event = one.event(touch.event);
    const bool alike = event.kind == Kind::key_ttl_changed && event.node == node;
    if (alike && touch.event <= change && one.timeline.holdings[touch.previous].grant == owner) {
      ++count;
    }
  }
  return count;
}

// Until when the release that is behind a change may still be on its way: as long as the renewal
// took, and while the node is out of reach, or busy. A node executes them in their order: the n-th
// change is by the n-th renewal or a later one.
Nanos release_due(const Case& one, GrantIndex owner, EventIndex change) {
  const Grant& grant = one.grant(owner);
  const Nanos changed = one.event(change).at;
  Nanos renewed = changed;
  std::size_t earlier = changes_until(one, owner, change);
  for (const EventIndex renewal : one.timeline.renewals) {
    const Event& event = one.event(renewal);
    const bool ours = event.actor == grant.actor && event.grant == grant.id;
    if (!ours || renewal >= grant.release_called.event) continue;
    renewed = event.at;
    if (--earlier == 0) break;
  }
  const Interval rest{grant.release_called.at + (changed - renewed), one.timeline.end};
  return executed_by(one, grant, one.event(change).node, rest);
}

// The key is deleted by its own client, or is over before the release has got there.
bool cleaned_up(const Case& one, GrantIndex owner, Nanos due, HoldingIndex index) {
  const auto& holdings = one.timeline.holdings;
  const ActorId setter = holdings[index].setter;
  while (holdings[index].closed != kNoEvent) {
    const Event& end = one.event(holdings[index].closed);
    if (end.kind == Kind::key_deleted) return end.actor == setter;
    if (end.kind == Kind::key_expired || end.kind == Kind::key_dropped) break;
    if (end.kind != Kind::key_ttl_changed && end.kind != Kind::key_set) return false;
    index = next_holding(holdings, index);
    if (holdings[index].grant != owner) return false;
  }
  return holdings[index].to <= due;
}

void judge_changes(Case& one) {
  for (const Touch& touch : one.timeline.touches) {
    const Event& event = one.event(touch.event);
    const GrantIndex owner = one.timeline.holdings[touch.previous].grant;
    if (event.kind != Kind::key_ttl_changed || owner == 0) continue;
    const Grant& grant = one.grant(owner);
    if (grant.actor != event.actor || grant.release_outcome != 0) continue;
    if (grant.release_returned.event > touch.event) continue;
    const Nanos due = release_due(one, owner, touch.event);
    if (cleaned_up(one, owner, due, touch.next)) continue;
    if (only_ttl_bounds(one, grant, event.node, due)) continue;
    witness_renewal(one, owner, touch.event, grant.release_returned.event);
  }
}

}  // namespace

void zombie_renewal(Case& one) {
  for (const EventIndex renewal : one.timeline.renewals) {
    const Event& event = one.event(renewal);
    const GrantIndex index = one.timeline.find(event.actor, event.grant);
    if (index == 0) continue;
    const EventIndex end = ended_before(one.grant(index), renewal);
    if (end != kNoEvent) witness_renewal(one, index, renewal, end);
  }
  const bool keys = one.history.setup.evidence.server_keys;
  if (keys) judge_changes(one);
  one.close(Invariant::zombie_renewal, one.timeline.renewals.empty() ? "no renewal"
                                       : keys                        ? ""
                                              : "no record of the servers' keys");
}

}  // namespace holdfast::check
