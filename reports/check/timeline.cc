#include "reports/check/timeline.h"

#include <algorithm>
#include <span>

namespace holdfast::check {

using history::Belief;
using history::DropCause;
using history::History;
using history::LockSetup;
using history::Setup;

namespace {

constexpr Nanos kMillion = 1'000'000;

// Converts a clock's drift to a speed. A fast clock counts as exact, so it never shortens a bound.
Nanos rate_from_drift(Nanos ppm) { return kMillion + std::clamp<Nanos>(ppm, -kMillion, 0); }

}  // namespace

ResourceId common_resource(const LockSetup& a, const LockSetup& b) {
  for (const ResourceId resource : guarded_by(a)) {
    if (std::ranges::count(guarded_by(b), resource) > 0) return resource;
  }
  return 0;
}

void Timeline::build(const History& history) {
  prepare(history);
  const auto count = static_cast<EventIndex>(history.events.size());
  for (EventIndex i = 0; i < count; ++i) {
    const Event& event = history.events[i];
    const Moment now{event.at, i};
    switch (event.kind) {
      case Kind::process_started:
      case Kind::process_paused:
      case Kind::process_resumed:
      case Kind::process_crashed:
      case Kind::client_done:
        on_process(event, now);
        break;
      case Kind::acquire_called:
      case Kind::attempt_sent:
      case Kind::acquire_returned:
        on_acquire(event, now);
        break;
      case Kind::validity_checked:
        validity_checks.push_back(i);
        break;
      case Kind::valid_until:
      case Kind::valid_until_reached:
      case Kind::loss_notified:
      case Kind::held_called:
      case Kind::held_returned:
      case Kind::renewal_sent:
      case Kind::renewed:
        on_lease(event, now);
        break;
      case Kind::release_called:
      case Kind::release_sent:
      case Kind::release_returned:
      case Kind::section_left:
        on_release(event, now);
        break;
      case Kind::access_executed:
        accesses.push_back(i);
        if (event.resource < accesses_to.size()) accesses_to[event.resource].push_back(i);
        break;
      case Kind::fault_fired:
      case Kind::fault_verified:
        on_fault(event, now);
        break;
      case Kind::key_set:
      case Kind::key_ttl_changed:
      case Kind::key_deleted:
      case Kind::key_expired:
      case Kind::key_revived:
      case Kind::key_dropped:
        on_key(event, now);
        break;
      default:
        on_node(event, now);
        break;
    }
  }
  finish();
}

void Timeline::prepare(const History& history) {
  history_ = &history;
  end = history.events.empty() ? 0 : history.events.back().at;
  grants.resize(1);
  acquired.clear();
  key_spans.resize(1);
  changes.clear();
  key_writes.clear();
  pauses.clear();
  disruptions.clear();
  calls.clear();
  by_id_.clear();
  originals_.clear();
  indexed_spans_ = 0;
  accesses.clear();
  renewals.clear();
  held_calls.clear();
  validity_checks.clear();
  faults.clear();
  environment_failed = kNoEvent;
  out_of_budget = false;
  had_disruption = false;

  const Setup& setup = history.setup;
  locks_ = setup.locks.size();
  nodes_ = history.nodes.size();
  actors_.assign(history.actors.size(), Actor());
  for (const ActorId client : setup.clients) {
    if (client < actors_.size()) actors_[client].client = true;
  }
  for (auto* lists : {&crashes, &open_sections_, &dated_}) reset_lists(*lists, actors_.size());
  reset_lists(process_rates_, actors_.size());
  reset_lists(node_rates_, nodes_);
  reset_lists(of_lock, locks_);
  reset_lists(accesses_to, history.resources.size());
  first_fired.assign(setup.fault_unconditional.size() + 1, Moment());
  first_verified = first_fired;
  tokens_.assign(history.tokens.size(), Token());
  if (!history.setup.drivers.empty()) {
    // A driver reports its token after it has stored it, so find the reused tokens in advance.
    std::map<std::pair<Kind, TokenId>, history::ActorId> users;
    for (const Event& event : history.events) {
      if (!event.is(Kind::key_set, Kind::acquire_returned) || event.actor == 0) continue;
      const auto [user, is_first] = users.try_emplace({event.kind, event.token}, event.actor);
      if (event.is(Kind::key_set) ? user->second != event.actor : !is_first)
        register_token(event.token, kAmbiguous);
    }
  }
  key_states_.assign(nodes_ * locks_, KeyState());
  down_.assign(nodes_, 0);
  node_at_.resize(nodes_);
  for (std::size_t node = 0; node < nodes_; ++node) node_at_[node] = static_cast<NodeId>(node);
  lock_of_.assign(history.resources.size(), kNoLock);
  prepare_locks(setup);
}

NodeId Timeline::address_of(NodeId node) const {
  const auto& nodes = history_->setup.nodes;
  for (std::size_t above = 0; above < nodes.size(); ++above) {
    for (const auto& entry : nodes) {
      if (entry.node == node && entry.replica_of != 0) node = entry.replica_of;
    }
  }
  return node;
}

void Timeline::prepare_locks(const Setup& setup) {
  first_cell_.clear();
  lock_of_cell_.clear();
  cell_addresses_.clear();
  has_migrations_ = false;
  for (std::size_t lock = 0; lock < locks_; ++lock) {
    const LockSetup& entry = setup.locks[lock];
    if (entry.resource < lock_of_.size()) lock_of_[entry.resource] = static_cast<LockIndex>(lock);
    first_cell_.push_back(static_cast<std::uint32_t>(lock_of_cell_.size()));
    cell_addresses_.insert(cell_addresses_.end(), entry.nodes.begin(), entry.nodes.end());
    lock_of_cell_.insert(lock_of_cell_.end(), entry.nodes.size(), static_cast<LockIndex>(lock));
  }
}

// Closes all intervals that are still open at the end of the run.
void Timeline::finish() {
  for (std::size_t i = 1; i < grants.size(); ++i) {
    Grant& grant = grants[i];
    if (grant.section_open) grant.section.end = end;
    if (grant.window_open) grant.window.end = end;
  }
  for (KeySpanIndex i = 1; i < key_spans.size(); ++i) {
    if (key_spans[i].closed == kNoEvent) key_spans[i].to = end;
    KeySpanIndex& last = grants[key_spans[i].grant].last_key;
    if (key_spans[i].grant != 0 && key_spans[i].to >= key_spans[last].to) last = i;
  }
  for (const CellChange& change : changes)
    of_lock[lock_of_cell(change.cell)].changes.push_back(change);
  std::ranges::sort(calls, {}, [this](GrantIndex index) { return call_order(index); });
  clients_done_at = -1;
  bool known = true;
  for (const ActorId client : history_->setup.clients) {
    const Nanos over = client < actors_.size() ? actors_[client].over : -1;
    known = known && over >= 0;
    clients_done_at = std::max(clients_done_at, over);
  }
  if (!known) clients_done_at = -1;
  for (std::size_t actor = 0; actor < actors_.size(); ++actor) {
    for (const Nanos since : actors_[actor].paused_since) {
      if (since >= 0) pauses.add(static_cast<ActorId>(actor), {since, end});
    }
  }
  pauses.build();
}

GrantIndex Timeline::find(ActorId actor, GrantId id) const {
  if (id == 0) return 0;
  const GrantIndex last = actor < actors_.size() ? actors_[actor].last_grant : 0;
  if (grants[last].id == id) return last;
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

Nanos Timeline::running_from(ActorId actor, Nanos at, Nanos duration) const {
  for (;;) {
    const Nanos resumed = pauses.latest_end(actor, at + duration + 1);
    if (resumed <= at) return at;
    at = resumed;
  }
}

Nanos Timeline::deadline_after(const std::vector<TimeRate>& rates, Nanos at, Nanos duration) const {
  auto next = std::ranges::upper_bound(rates, at, {}, &TimeRate::at);
  Nanos ppm = next == rates.begin() ? kMillion : next[-1].ppm;
  const auto elapsed_until = [&](Nanos then) { return (then - at) / 1'000 * ppm / 1'000; };
  for (; next != rates.end() && elapsed_until(next->at) < duration; ++next) {
    duration -= elapsed_until(next->at);
    at = next->at;
    ppm = next->ppm;
  }
  if (duration <= 0) return at;
  if (ppm == 0 || elapsed_until(end) < duration) return end + 1;
  return at + duration + (duration / ppm + 1) * (kMillion - ppm);  // Rounds up.
}

GrantIndex Timeline::grant_for(const Event& event) {
  if (event.grant == 0 || event.actor >= actors_.size()) return 0;
  const GrantIndex last = actors_[event.actor].last_grant;
  if (last != 0 && grants[last].id == event.grant) return last;
  if (event.kind != Kind::acquire_called) {
    const GrantIndex known = find(event.actor, event.grant);
    if (known != 0) return known;
  }
  const LockIndex lock = lock_of(event.resource);
  if (lock == kNoLock) return 0;
  const auto index = static_cast<GrantIndex>(grants.size());
  Actor& actor = actors_[event.actor];
  Grant& grant = grants.emplace_back();
  grant.id = event.grant;
  grant.actor = event.actor;
  grant.incarnation = actor.incarnation;
  grant.lock = lock;
  grant.outer = index;
  grant.previous_of_actor = actor.last_grant;
  const history::DriverSetup* const driver = history_->setup.driver_of(event.actor);
  grant.by_driver = driver != nullptr;
  const Belief belief = driver != nullptr ? driver->belief : history_->setup.locks[lock].belief;
  grant.belief = belief;
  grant.window_known =
      belief == Belief::handle ? history_->setup.evidence.handle : belief != Belief::not_checked;
  grant.lease = history_->setup.locks[lock].ttl;
  actor.last_grant = by_id_[event.grant] = index;
  of_lock[lock].grants.push_back(index);
  calls.push_back(index);
  return index;
}

void Timeline::on_process(const Event& event, Moment now) {
  if (event.actor == 0 || event.actor >= actors_.size()) return;
  Actor& actor = actors_[event.actor];
  if (!event.is(Kind::process_started, Kind::client_done)) disruptions.push_back(now.event);
  switch (event.kind) {
    case Kind::process_started:
      if (event.incarnation() > 0)
        actor.incarnation = static_cast<std::uint32_t>(event.incarnation());
      actor.over = -1;
      break;
    case Kind::process_crashed:
      actor.over = now.at;
      on_crash(event.actor, now);
      break;
    case Kind::client_done:  // A finished client has left all of its critical sections.
      actor.over = now.at;
      for (const GrantIndex index : open_sections_[event.actor]) end_section(grants[index], now);
      break;
    default:
      on_pause(event, now);
      break;
  }
}

void Timeline::on_pause(const Event& event, Moment now) {
  Nanos& since = actors_[event.actor].paused_since[scope_index(event)];
  if (event.kind == Kind::process_paused) {
    if (since < 0) since = now.at;
  } else {
    if (since >= 0) pauses.add(event.actor, {since, now.at});
    since = -1;
  }
  update_rate(event.actor, now.at);
}

void Timeline::update_rate(ActorId actor, Nanos now) {
  const Actor& state = actors_[actor];
  const bool paused = std::ranges::any_of(state.paused_since, [](Nanos at) { return at >= 0; });
  process_rates_[actor].push_back({now, paused ? 0 : rate_from_drift(state.clock_ppm)});
}

void Timeline::on_crash(ActorId actor, Moment now) {
  crashes[actor].push_back(now.event);
  for (GrantIndex i = actors_[actor].last_grant; i != 0; i = grants[i].previous_of_actor) {
    Grant& grant = grants[i];
    if (grant.crashed.happened()) break;  // Older grants belong to earlier incarnations.
    grant.crashed = now;
    end_section(grant, now);
    end_window(grant, now.at, now.event);
  }
  for (Nanos& since : actors_[actor].paused_since) {
    if (since >= 0) pauses.add(actor, {since, now.at});
    since = -1;
  }
  update_rate(actor, now.at);
}

void Timeline::register_token(TokenId token, GrantIndex grant) {
  if (token == 0 || token >= tokens_.size()) return;
  GrantIndex& owner = tokens_[token].owner;
  if (owner == 0) owner = grant;
  if (owner != grant) owner = kAmbiguous;
}

void Timeline::on_acquire(const Event& event, Moment now) {
  const GrantIndex index = grant_for(event);
  if (index == 0) return;
  Grant& grant = grants[index];
  switch (event.kind) {
    case Kind::acquire_called:
      grant.called = now;
      grant.acquire_bound = event.call_bound();
      if (event.ttl_override() > 0) grant.lease = std::min(event.ttl_override(), INT64_MAX / 4);
      break;
    case Kind::attempt_sent:
      register_token(event.token, index);
      if (event.token < tokens_.size()) tokens_[event.token].sent = now;
      grant.last_attempt = now;
      break;
    default:
      if (grant.returned.happened()) break;
      grant.returned = now;
      grant.acquire_outcome = event.acquire_outcome();
      if (event.acquired()) on_acquired(index, event, now);
      break;
  }
  if (!grant.called.happened()) grant.called = now;
}

void Timeline::on_acquired(GrantIndex index, const Event& event, Moment now) {
  Grant& grant = grants[index];
  grant.acquired = true;
  grant.confirmed_at = now.at;
  grant.token = event.token;
  grant.fencing_token = event.fencing_token();
  register_token(event.token, index);
  grant.sent = grant.last_attempt.happened() ? grant.last_attempt : grant.called;
  if (owner_of(event.token) == index && tokens_[event.token].sent.happened()) {
    grant.sent = tokens_[event.token].sent;
  }
  auto& sections = open_sections_[grant.actor];
  std::erase_if(sections, [this](GrantIndex other) { return !grants[other].section_open; });
  for (const GrantIndex other : sections) {
    if (grants[other].lock != grant.lock || grants[other].token != grant.token) continue;
    grant.outer = other;
    return;
  }
  sections.push_back(index);
  acquired.push_back(index);
  of_lock[grant.lock].acquired.push_back(index);
  grant.section = grant.window = {now.at, now.at};
  grant.section_open =
      history_->setup.world != history::World::serve;  // A server sees only leases.
  grant.window_open = !grant.window_ended;
  if (grant.window_ended) grant.window_end = now.event;
}

void Timeline::on_lease(const Event& event, Moment now) {
  if (event.is(Kind::held_called, Kind::held_returned)) held_calls.push_back(now.event);
  if (event.kind == Kind::renewal_sent) renewals.push_back(now.event);
  const GrantIndex index = grant_for(event);
  if (index == 0) return;
  Grant& grant = grants[index];
  switch (event.kind) {
    case Kind::renewal_sent:
      register_token(event.token, index);
      break;
    case Kind::renewed:
      grant.confirmed_at = now.at;
      break;
    case Kind::valid_until: {
      if (grant.valid_until < 0) dated_[grant.actor].push_back(index);
      grant.valid_until = event.validity_end();
      // These locks record no validity_checked events, and compute the time as they report it.
      const Belief belief = grant.belief;
      const bool computed = belief == Belief::ttl_from_send || belief == Belief::ttl_from_reply;
      if (computed && !grant.window_ended) validity_checks.push_back(now.event);
      break;
    }
    case Kind::held_called:
      break;
    case Kind::held_returned:  // A false result ends the window at the start of the call.
      if (!event.held()) end_window(grant, std::min(event.called_at(), now.at), now.event);
      break;
    case Kind::loss_notified:
      if (!grant.lost.happened()) grant.lost = now;
      end_window(grant, now.at, now.event);
      break;
    default:
      end_window(grant, now.at, now.event);
      break;
  }
}

void Timeline::on_release(const Event& event, Moment now) {
  const GrantIndex index = grant_for(event);
  if (index == 0) return;
  Grant& grant = grants[index];
  switch (event.kind) {
    case Kind::release_called:
      if (!grant.release_called.happened()) grant.release_called = now;
      grant.release_bound = event.call_bound();
      end_window(grant, now.at, now.event);
      break;
    case Kind::release_sent:
      register_token(event.token, index);
      grant.release_sent = now;
      break;
    case Kind::release_returned:
      if (grant.release_returned.happened()) break;
      grant.release_returned = now;
      grant.release_outcome = event.release_outcome();
      break;
    default:
      end_section(grant, now);
      break;
  }
}

void Timeline::end_section(Grant& grant, Moment now) {
  if (!grant.section_open) return;
  grant.section_open = false;
  grant.section.end = now.at;
  grant.section_end = now.event;
}

void Timeline::end_window(Grant& grant, Nanos at, EventIndex event) {
  grant.window_ended = true;  // If acquire has not returned yet, the window never opens.
  if (!grant.window_open) return;
  grant.window_open = false;
  grant.window.end = std::max(at, grant.window.begin);
  grant.window_end = event;
}

void Timeline::on_key(const Event& event, Moment now) {
  const LockIndex lock = lock_of(event.resource);
  if (lock == kNoLock || event.node == 0 || event.node >= nodes_) return;
  const KeySpanIndex previous = cell(event.node, lock).span;
  const bool command = event.kind == Kind::key_set || event.kind == Kind::key_deleted ||
                       event.kind == Kind::key_ttl_changed;
  if (command && previous != 0 && is_client(event.actor)) {
    const auto next = static_cast<KeySpanIndex>(key_spans.size());
    key_writes.push_back({now.event, previous, event.kind == Kind::key_deleted ? 0 : next});
  }
  switch (event.kind) {
    case Kind::key_set:
    case Kind::key_revived:
      on_key_set(event, now, lock);
      break;
    case Kind::key_ttl_changed:
      replace_deadline(event.node, lock, event.deadline(), now);
      break;
    case Kind::key_dropped:
      on_key_dropped(event, now, lock);
      break;
    default:
      close(event.node, lock, now);
      break;
  }
}

// Returns the grant that wrote a key. Uses the token if it is unique, then the event's grant id,
// and finally the client's latest acquire call.
GrantIndex Timeline::writer_of(const Event& event, LockIndex lock) const {
  if (const GrantIndex owner = owner_of(event.token); owner != 0) return owner;
  if (event.actor == 0 || event.actor >= actors_.size()) return 0;
  if (event.grant != 0) return find(event.actor, event.grant);
  const GrantIndex last = actors_[event.actor].last_grant;
  return last != 0 && grants[last].lock == lock ? last : 0;
}

// Finds the original of a replicated key, because a constant token does not identify the owner.
// Prefers a span with the same deadline, then the latest one in the same replication group.
KeySpanIndex Timeline::original_of(const Event& copy, LockIndex lock) {
  for (; indexed_spans_ < key_spans.size(); ++indexed_spans_) {
    const KeySpan& span = key_spans[indexed_spans_];
    if (span.setter == 0) continue;
    originals_[{span.lock, span.token, span.node, span.deadline}] = indexed_spans_;
    originals_[{span.lock, span.token, span.node, std::nullopt}] = indexed_spans_;
  }
  KeySpanIndex latest = 0;
  for (const auto deadline : {std::optional(copy.deadline()), std::optional<Nanos>()}) {
    for (NodeId node = 1; node < static_cast<NodeId>(nodes_); ++node) {
      const auto found = originals_.find({lock, copy.token, node, deadline});
      if (found == originals_.end() || node == copy.node) continue;
      if (has_migrations_ || address_of(node) == address_of(copy.node))
        latest = std::max(latest, found->second);
    }
    if (latest != 0) return latest;
    // The node may have loaded its own key from disk.
    const auto own = originals_.find({lock, copy.token, copy.node, deadline});
    if (own != originals_.end()) return own->second;
  }
  return 0;
}

// Returns true if the owner's latest TTL, by the node's clock, exceeds its lease by more than a
// request timeout. A deadline that results from replication or a clock fault does not count.
bool Timeline::exceeds_lease(const KeySpan& span, KeySpanIndex previous) {
  if (span.grant == 0) return false;
  Grant& grant = grants[span.grant];
  const bool changed = previous == 0 || key_spans[previous].deadline != span.deadline;
  if (changed && span.deadline > span.from && history_->events[span.opened].actor == grant.actor) {
    const auto& rates = node_rates_[span.node];
    const Nanos ttl =
        (span.deadline - span.from) / kMillion * (rates.empty() ? kMillion : rates.back().ppm);
    const history::Setup& setup = history_->setup;
    grant.exceeds_lease = ttl > grant.lease + setup.locks[span.lock].request_timeout + setup.slack;
  }
  return grant.exceeds_lease;
}

void Timeline::on_key_set(const Event& event, Moment now, LockIndex lock) {
  KeySpan span;
  span.lock = lock;
  span.node = event.node;
  span.token = event.token;
  span.deadline = event.deadline();
  const KeySpanIndex before = cell(event.node, lock).span;
  // A write by the current holder, such as a nested acquire, does not pass the key to a new grant.
  const Grant& holder = grants[key_spans[before].grant];
  const bool nested =
      holder.section_open && holder.actor == event.actor && owner_of(event.token) == 0;
  const GrantIndex writer = nested ? key_spans[before].grant : writer_of(event, lock);
  span.grant = writer;
  span.setter = writer != 0 ? grants[writer].actor : event.actor;
  // A key that arrives through replication or is loaded from disk keeps its owner.
  if (event.actor == 0 && writer == 0) {
    const bool has_same_token = before != 0 && key_spans[before].token == event.token;
    const KeySpanIndex same = has_same_token ? before : original_of(event, lock);
    span.grant = key_spans[same].grant;
    span.setter = key_spans[same].setter;
  }
  if (event.kind == Kind::key_revived && event.deadline() == 0) span.deadline = kUnknownDeadline;
  open(span, now);
}

// Closes the key's span. A key that a crash lost counts as present until the node has restarted.
void Timeline::on_key_dropped(const Event& event, Moment now, LockIndex lock) {
  const bool restart = event.drop_cause() == DropCause::restart;
  if (restart && down_[event.node] != 0) {
    cell(event.node, lock).lost_at_restart = true;
    return;
  }
  close(event.node, lock, now);
}

void Timeline::open(KeySpan span, Moment now) {
  KeyState& place = cell(span.node, span.lock);
  if (place.span != 0) {
    key_spans[place.span].to = now.at;
    key_spans[place.span].closed = now.event;
  }
  span.from = now.at;
  span.opened = now.event;
  span.exceeds_lease = exceeds_lease(span, place.span);
  place.span = static_cast<KeySpanIndex>(key_spans.size());
  place.lost_at_restart = false;
  const NodeId node = span.node;
  const LockIndex lock = span.lock;
  key_spans.push_back(span);
  key_spans.back().visible = publish(node, lock, now);
}

void Timeline::close(NodeId node, LockIndex lock, Moment now) {
  KeyState& place = cell(node, lock);
  place.lost_at_restart = false;
  if (place.span == 0) return;
  key_spans[place.span].to = now.at;
  key_spans[place.span].closed = now.event;
  place.span = 0;
  publish(node, lock, now);
}

void Timeline::replace_deadline(NodeId node, LockIndex lock, Nanos deadline, Moment now) {
  const KeyState& place = cell(node, lock);
  if (place.span == 0) return;
  KeySpan span = key_spans[place.span];
  const bool lost = place.lost_at_restart;
  span.closed = kNoEvent;
  span.deadline = deadline;
  open(span, now);
  cell(node, lock).lost_at_restart = lost;
}

bool Timeline::publish(NodeId node, LockIndex lock, Moment now) {
  bool shown = false;
  const auto addresses = std::span(cell_addresses_)
                             .subspan(first_cell_[lock], history_->setup.locks[lock].nodes.size());
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    if (addresses[i] >= nodes_ || node_at_[addresses[i]] != node) continue;
    changes.push_back({now.at, now.event, first_cell_[lock] + static_cast<std::uint32_t>(i),
                       cell(node, lock).span});
    shown = true;
  }
  return shown;
}

void Timeline::on_fault(const Event& event, Moment now) {
  faults.push_back(now.event);
  auto& first = event.is(Kind::fault_fired) ? first_fired : first_verified;
  const auto number = static_cast<std::size_t>(event.fault_number());
  if (number < first.size() && !first[number].happened()) first[number] = now;
}

void Timeline::on_node(const Event& event, Moment now) {
  if (event.kind >= Kind::node_started && event.kind <= Kind::node_impaired) {
    disruptions.push_back(now.event);
    had_disruption |= event.is(Kind::node_started)
                          ? event.node < nodes_ && event.incarnation() > 1
                          : !event.is(Kind::clock_stepped, Kind::clock_rate);
  }
  switch (event.kind) {
    case Kind::node_started:
      if (event.node >= nodes_) break;
      down_[event.node] = 0;
      for (std::size_t i = 0; i < locks_; ++i) {
        const auto lock = static_cast<LockIndex>(i);
        if (cell(event.node, lock).lost_at_restart) close(event.node, lock, now);
      }
      break;
    case Kind::node_crashed:
      if (event.node < nodes_) down_[event.node] = 1;
      break;
    case Kind::master_changed:
    case Kind::slot_moved:
      event.is(Kind::slot_moved) ? on_slot_moved(event, now) : on_master_changed(event, now);
      break;
    case Kind::clock_rate:
      if (event.actor != 0 && event.actor < actors_.size()) {
        actors_[event.actor].clock_ppm = event.drift_ppm();
        update_rate(event.actor, now.at);
      }
      if (event.node != 0 && event.node < nodes_)
        node_rates_[event.node].push_back({now.at, rate_from_drift(event.drift_ppm())});
      [[fallthrough]];
    case Kind::clock_stepped:
      forget_valid_until(event.actor);
      for (LockIndex lock = 0; event.node < nodes_ && lock < locks_; ++lock) {
        // A deadline that was recorded at this instant already reflects the clock change.
        const KeySpanIndex held = cell(event.node, lock).span;
        if (held == 0 || key_spans[held].from == now.at || key_spans[held].deadline == kNoTtl) {
          continue;
        }
        replace_deadline(event.node, lock, kUnknownDeadline, now);
      }
      break;
    case Kind::environment_failed:
      if (environment_failed == kNoEvent) environment_failed = now.event;
      break;
    case Kind::run_ended:
      out_of_budget = event.run_end() == history::RunEnd::out_of_budget;
      break;
    default:
      break;
  }
}

// Discards the client's valid_until times, which were converted using the old clock rate.
void Timeline::forget_valid_until(ActorId actor) {
  if (actor == 0 || actor >= actors_.size()) return;
  for (const GrantIndex index : dated_[actor]) grants[index].valid_until = -1;
  dated_[actor].clear();
}

void Timeline::on_slot_moved(const Event& event, Moment now) {
  const LockIndex lock = lock_of(event.resource);
  if (lock == kNoLock || history_->setup.locks[lock].nodes.size() != 1 || event.address() >= nodes_)
    return;
  has_migrations_ = true;
  cell_addresses_[first_cell_[lock]] = event.address();
  publish(node_at_[event.address()], lock, now);
}

void Timeline::on_master_changed(const Event& event, Moment now) {
  const NodeId address = event.address();
  if (event.node == 0 || event.node >= nodes_ || address == 0 || address >= nodes_) return;
  node_at_[address] = event.node;
  for (std::size_t at = 0; at < locks_; ++at) {
    const auto lock = static_cast<LockIndex>(at);
    const auto addresses =
        std::span(cell_addresses_)
            .subspan(first_cell_[lock], history_->setup.locks[lock].nodes.size());
    for (std::size_t i = 0; i < addresses.size(); ++i) {
      if (addresses[i] != address) continue;
      changes.push_back({now.at, now.event, first_cell_[lock] + static_cast<std::uint32_t>(i),
                         cell(event.node, lock).span});
    }
  }
}

}  // namespace holdfast::check
