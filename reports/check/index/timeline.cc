#include "reports/check/index/timeline.h"

namespace holdfast::check {

ResourceId common_resource(const history::LockSetup& a, const history::LockSetup& b) {
  for (const ResourceId resource : guarded_by(a)) {
    if (std::ranges::count(guarded_by(b), resource) > 0) return resource;
  }
  return 0;
}

NodeId Timeline::address_of(NodeId node) const {
  // Each round moves up at least one level, and the limit ends a cycle of replicas.
  const auto& nodes = history_->setup.nodes;
  for (std::size_t round = 0; round < nodes.size(); ++round) {
    for (const auto& entry : nodes) {
      if (entry.node == node && entry.replica_of != 0) node = entry.replica_of;
    }
  }
  return node;
}

GrantIndex Timeline::find(ActorId actor, GrantId id) const {
  if (id == 0) return 0;
  if (grants[last_grant_[actor]].id == id) return last_grant_[actor];
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? 0 : found->second;
}

GrantIndex Timeline::latest_before(ActorId actor, LockIndex lock, EventIndex event) const {
  const auto next =
      std::ranges::lower_bound(calls, std::tuple(actor, lock, event), {},
                               [this](GrantIndex index) { return call_order(index); });
  const GrantIndex index = next == calls.begin() ? 0 : next[-1];
  return grants[index].actor == actor && grants[index].lock == lock ? index : 0;
}

std::optional<Renewal> Timeline::renewal_at(const Grant& grant, Nanos at) const {
  const auto time_of = [this](EventIndex index) { return history_->events[index].at; };
  auto next = std::ranges::upper_bound(renewals, at, {}, time_of);
  for (; next != renewals.begin() && next[-1] > grant.called.event; --next) {
    if (history_->events[next[-1]].grant == grant.id) return renewal_from(next[-1]);
  }
  return std::nullopt;
}

Renewal Timeline::renewal_from(EventIndex called) const {
  const std::vector<Event>& events = history_->events;
  HOLDFAST_CHECK(events[called].is(Kind::renewal_sent));
  const Moment start{events[called].at, called};
  for (EventIndex i = called + 1; i < events.size(); ++i) {
    // The repair of a node's key is a renewal with a token of its own, within another renewal.
    const TokenId token = events[called].token;
    const bool has_other_token = token != 0 && events[i].token != 0 && events[i].token != token;
    const bool is_own = events[i].grant == events[called].grant && !has_other_token;
    if (is_own && events[i].is(Kind::renewed, Kind::renewal_failed, Kind::renewal_sent)) {
      return {start, {events[i].at, i}, events[i].is(Kind::renewed)};
    }
  }
  return {start, {end}};
}

std::vector<KeySpan> Timeline::deadlines(const StoredKey& key) const {
  std::vector<KeySpan> spans;
  for (KeySpanIndex i = key.last_span; i != 0; i = key_spans[i].previous) {
    spans.push_back(key_spans[i]);
  }
  std::ranges::reverse(spans);
  return spans;
}

const KeySpan& Timeline::deadline_before(const StoredKey& key, EventIndex event) const {
  HOLDFAST_CHECK(key.set.event < event);
  KeySpanIndex index = key.last_span;
  while (key_spans[index].opened >= event) index = key_spans[index].previous;
  return key_spans[index];
}

Nanos Timeline::running_from(ActorId actor, Nanos at, Nanos duration) const {
  for (;;) {
    const Nanos resumed = pauses.latest_end(actor, at + duration + 1);
    if (resumed <= at) return at;
    at = resumed;
  }
}

// Returns the true time at which `duration` has passed since `at` on a clock that runs at `rates`,
// or end + 1 if the run ends first.
Nanos Timeline::deadline_after(const std::vector<TimeRate>& rates, Nanos at, Nanos duration) const {
  auto next = std::ranges::upper_bound(rates, at, {}, &TimeRate::at);
  Nanos ppm = next == rates.begin() ? kMillion : next[-1].ppm;
  const auto elapsed_until = [&](Nanos then) { return (then - at) / 1'000 * ppm / 1'000; };

  // Use up each period of constant rate that ends before the deadline.
  for (; next != rates.end() && elapsed_until(next->at) < duration; ++next) {
    duration -= elapsed_until(next->at);
    at = next->at;
    ppm = next->ppm;
  }

  // The rest passes at the current rate.
  if (duration <= 0) return at;
  if (ppm == 0 || elapsed_until(end) < duration) return end + 1;
  return at + duration + (duration / ppm + 1) * (kMillion - ppm);  // Rounds up.
}

}  // namespace holdfast::check
