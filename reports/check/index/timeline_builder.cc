#include "reports/check/index/timeline_builder.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

namespace holdfast::check {
namespace {

using history::Claim;

// Converts a clock's drift to a speed. A fast clock counts as exact, so it never shortens a bound.
Nanos rate_from_drift(Nanos ppm) { return 1'000'000 + std::clamp<Nanos>(ppm, -1'000'000, 0); }

void end_section(Grant& grant, Moment now) {
  if (!std::exchange(grant.section_open, false)) return;
  grant.section.end = now.at;
  grant.section_end = now.event;
}

void end_window(Grant& grant, Moment now) {
  grant.window_ended = true;  // If acquire has not returned yet, the window never opens.
  if (!std::exchange(grant.window_open, false)) return;
  grant.window.end = std::max(now.at, grant.window.begin);
  grant.window_end = now.event;
}

}  // namespace

const Timeline& TimelineBuilder::build(const history::History& history) {
  prepare(history);
  for (EventIndex i = 0; i < history.events.size(); ++i) {
    const Event& event = history.events[i];
    HOLDFAST_CHECK(i == 0 || history.events[i - 1].at <= event.at);
    HOLDFAST_CHECK(event.actor < actors_.size() && event.node < nodes_);
    on_event(event, {event.at, i});
  }
  finish();
  return *this;
}

// Forgets the previous history, and sizes the tables for this one.
void TimelineBuilder::prepare(const history::History& history) {
  const auto clear = [](auto&... containers) { (containers.clear(), ...); };
  clear(acquired, keys, changes, key_writes, calls, pauses, disruptions, accesses, renewals,
        held_calls, validity_checks, faults, by_id_, originals_, first_cell_, lock_of_cell_,
        cell_addresses_);
  grants.resize(1);
  key_spans.resize(1);
  indexed_spans_ = 0;
  environment_failed = kNoEvent;
  out_of_budget = had_disruption = has_migrations_ = false;

  history_ = &history;
  end = history.events.empty() ? 0 : history.events.back().at;
  first_fired.assign(history.setup.fault_unconditional.size() + 1, Moment());
  first_verified = first_fired;
  reset_lists(accesses_to, history.resources.size());

  actors_.assign(history.actors.size(), Actor());
  last_grant_.assign(actors_.size(), 0);
  for (auto* lists : {&crashes, &open_sections_, &dated_}) reset_lists(*lists, actors_.size());
  reset_lists(process_rates_, actors_.size());
  for (const ActorId client : history.setup.clients) {
    HOLDFAST_CHECK(client < actors_.size());
    actors_[client].client = true;
  }

  // At first, every node runs and serves its own address.
  nodes_ = history.nodes.size();
  reset_lists(node_rates_, nodes_);
  down_.assign(nodes_, 0);
  node_at_.resize(nodes_);
  std::iota(node_at_.begin(), node_at_.end(), NodeId{0});

  owners_.assign(history.tokens.size(), 0);
  token_sent_.assign(history.tokens.size(), Moment());
  if (!history.setup.all_claim(&history::LockClaims::records_requests)) find_reused_tokens();
  prepare_locks();
}

// Numbers the locks and their cells.
void TimelineBuilder::prepare_locks() {
  locks_ = history_->setup.locks.size();
  HOLDFAST_CHECK(locks_ < kNoLock);
  reset_lists(of_lock, locks_);
  reset_lists(key_states_, nodes_ * locks_);
  last_entry_.assign(locks_, 0);
  lock_of_.assign(history_->resources.size(), kNoLock);

  for (LockIndex lock = 0; lock < static_cast<LockIndex>(locks_); ++lock) {
    const history::LockSetup& setup = history_->setup.locks[lock];
    HOLDFAST_CHECK(setup.resource < lock_of_.size());
    lock_of_[setup.resource] = lock;
    first_cell_.push_back(cells());
    cell_addresses_.insert(cell_addresses_.end(), setup.nodes.begin(), setup.nodes.end());
    lock_of_cell_.insert(lock_of_cell_.end(), setup.nodes.size(), lock);
  }
  HOLDFAST_CHECK(std::ranges::all_of(cell_addresses_, [this](NodeId at) { return at < nodes_; }));
}

// Marks each token that cannot identify one grant as ambiguous. This has to happen in advance,
// because a driver reports its token only after it has stored it. A token is ambiguous if:
// 1. two clients stored it, or
// 2. two acquires returned it, or
// 3. one acquire returned it, and a later one stored it and then failed, and so returned no token.
void TimelineBuilder::find_reused_tokens() {
  // With a watchdog, the write of case 3 may instead be a renewal that outlived its lease.
  const bool may_renew = std::ranges::any_of(history_->setup.locks, &history::LockSetup::watchdog);
  std::map<TokenId, ActorId> first_setters;
  std::set<TokenId> returned;
  std::map<GrantId, TokenId> stored_again;  // The candidates for case 3, by acquire call.

  for (const Event& event : history_->events) {
    if (event.actor == 0) continue;
    if (event.is(Kind::key_set)) {
      const ActorId first = first_setters.try_emplace(event.token, event.actor).first->second;
      if (first != event.actor) register_token(event.token, kAmbiguous);
      if (!may_renew && returned.contains(event.token)) stored_again[event.grant] = event.token;
    } else if (event.is(Kind::acquire_returned)) {
      const bool is_new = returned.insert(event.token).second;
      if (!is_new) register_token(event.token, kAmbiguous);
      const auto stored = stored_again.extract(event.grant);
      if (stored && !event.acquired()) register_token(stored.mapped(), kAmbiguous);
    }
  }
}

// Adds the event to the lists of its kind, and passes it to its handler.
void TimelineBuilder::on_event(const Event& event, Moment now) {
  using enum Kind;
  if (event.is(held_called, held_returned)) held_calls.push_back(now.event);
  if (event.is(renewal_sent)) renewals.push_back(now.event);

  if (event.is(acquire_called, attempt_sent, acquire_returned)) {
    if (const GrantIndex index = grant_for(event)) on_acquire(event, now, grants[index]);
  } else if (event.is(valid_until, valid_until_reached, loss_notified, held_called, held_returned,
                      renewal_sent, renewed)) {
    if (const GrantIndex index = grant_for(event)) on_lease(event, now, grants[index]);
  } else if (event.is(release_called, release_sent, release_returned, section_left)) {
    if (const GrantIndex index = grant_for(event)) on_release(event, now, grants[index]);
  } else if (event.is(validity_checked)) {
    on_validity_checked(event, now);
  } else if (event.is(access_executed)) {
    accesses.push_back(now.event);
    if (event.resource < accesses_to.size()) accesses_to[event.resource].push_back(now.event);
  } else if (event.changes_key()) {
    on_key(event, now);
  } else if (event.disrupts_process() || event.is(process_started, client_done)) {
    on_process(event, now);
  } else if (event.changes_topology()) {
    on_topology(event, now);
  } else if (event.changes_clock()) {
    on_clock(event, now);
  } else {
    on_run(event, now);
  }
}

// Closes all intervals that are still open at the end of the run, and completes the indexes.
void TimelineBuilder::finish() {
  for (Grant& grant : grants) {
    if (grant.section_open) grant.section.end = end;
    if (grant.window_open) grant.window.end = end;
  }
  for (KeySpanIndex i = 1; i < key_spans.size(); ++i) {
    if (key_spans[i].closed == kNoEvent) key_spans[i].to = end;
    KeySpanIndex& last = grants[key_spans[i].grant].last_key;
    if (key_spans[i].grant != 0 && key_spans[i].to >= key_spans[last].to) last = i;
  }
  for (std::size_t actor = 0; actor < actors_.size(); ++actor) {
    for (Nanos& since : actors_[actor].paused_since) {
      end_pause(static_cast<ActorId>(actor), since, end);
    }
  }

  pauses.build();
  for (const CellChange& change : changes) {
    of_lock[lock_of_cell(change.cell)].changes.push_back(change);
  }
  std::ranges::sort(calls, {}, [this](GrantIndex index) { return call_order(index); });

  clients_done_at = -1;
  bool all_done = true;
  for (const ActorId client : history_->setup.clients) {
    all_done = all_done && actors_[client].over >= 0;
    clients_done_at = std::max(clients_done_at, actors_[client].over);
  }
  if (!all_done) clients_done_at = -1;
}

// Handles the start, pause, resumption, crash or completion of a client process.
void TimelineBuilder::on_process(const Event& event, Moment now) {
  if (event.actor == 0) return;
  Actor& actor = actors_[event.actor];
  if (event.disrupts_process()) disruptions.push_back(now.event);

  if (event.is(Kind::process_started)) {
    if (event.incarnation() > 0) {
      actor.incarnation = static_cast<std::uint32_t>(event.incarnation());
    }
    actor.over = -1;
  } else if (event.is(Kind::process_crashed)) {
    on_crash(event.actor, now);
  } else if (event.is(Kind::client_done)) {
    // A finished client has left all of its critical sections.
    actor.over = now.at;
    for (const GrantIndex index : open_sections_[event.actor]) end_section(grants[index], now);
  } else {
    Nanos& since = actor.paused_since[scope_index(event)];
    if (event.is(Kind::process_resumed)) end_pause(event.actor, since, now.at);
    if (event.is(Kind::process_paused) && since < 0) since = now.at;
    update_rate(event.actor, now.at);
  }
}

// Ends the client's critical sections, validity windows and pauses.
void TimelineBuilder::on_crash(ActorId actor, Moment now) {
  crashes[actor].push_back(now.event);
  actors_[actor].over = now.at;

  for (GrantIndex i = last_grant_[actor]; i != 0; i = grants[i].previous_of_actor) {
    Grant& grant = grants[i];
    if (grant.crashed.happened()) break;  // Older grants belong to earlier incarnations.
    grant.crashed = now;
    end_section(grant, now);
    end_window(grant, now);
  }

  for (Nanos& since : actors_[actor].paused_since) end_pause(actor, since, now.at);
  update_rate(actor, now.at);
}

// Records the pause that began at `since`, if any, and resets `since`.
void TimelineBuilder::end_pause(ActorId actor, Nanos& since, Nanos now) {
  if (since >= 0) pauses.add(actor, {since, now});
  since = -1;
}

void TimelineBuilder::update_rate(ActorId actor, Nanos now) {
  const Actor& state = actors_[actor];
  const bool paused = std::ranges::any_of(state.paused_since, [](Nanos at) { return at >= 0; });
  process_rates_[actor].push_back({now, paused ? 0 : rate_from_drift(state.clock_ppm)});
}

// Returns the event's grant, and creates it on first use. Returns 0 if the event names no grant or
// no lock.
GrantIndex TimelineBuilder::grant_for(const Event& event) {
  if (event.grant == 0) return 0;
  const GrantIndex last = last_grant_[event.actor];
  if (grants[last].id == event.grant) return last;
  const GrantIndex known = event.is(Kind::acquire_called) ? 0 : find(event.actor, event.grant);
  const LockIndex lock = lock_of(event.resource);
  if (known != 0 || lock == kNoLock) return known;

  const auto index = static_cast<GrantIndex>(grants.size());
  Grant& grant = grants.emplace_back();
  grant.id = event.grant;
  grant.index = grant.outer = index;
  grant.actor = event.actor;
  grant.incarnation = actors_[event.actor].incarnation;
  grant.previous_of_actor = last;
  grant.lock = lock;
  grant.resource = event.resource;
  grant.setup = &history_->setup.locks[lock];
  grant.lease = grant.setup->ttl;

  const history::LockClaims& claims = history_->setup.claims_of(event.actor);
  grant.records_requests = claims.records_requests;
  grant.claim = claims.claim;
  grant.waiting = claims.waiting;
  grant.watchdog = grant.setup->watchdog != claims.inverts_watchdog;
  grant.window_known =
      grant.tracks_lease() ? history_->setup.evidence.handle : grant.claim != Claim::none;

  last_grant_[event.actor] = by_id_[event.grant] = index;
  of_lock[lock].grants.push_back(index);
  calls.push_back(index);
  return index;
}

// Notes that `grant` used the token. A second user makes the token ambiguous.
void TimelineBuilder::register_token(TokenId token, GrantIndex grant) {
  if (token == 0 || token >= owners_.size()) return;
  GrantIndex& owner = owners_[token];
  owner = owner == 0 || owner == grant ? grant : kAmbiguous;
}

// Handles the call, an attempt or the return of an acquire.
void TimelineBuilder::on_acquire(const Event& event, Moment now, Grant& grant) {
  if (event.is(Kind::acquire_called)) {
    grant.called = now;
    grant.acquire_bound = event.call_bound();
    grant.wait = event.wait();
    grant.reads = event.reads();
    // The limit keeps sums of times from overflowing.
    if (event.ttl_override() > 0) grant.lease = std::min(event.ttl_override(), INT64_MAX / 4);
  } else if (event.is(Kind::attempt_sent)) {
    register_token(event.token, grant.index);
    if (event.token < token_sent_.size()) token_sent_[event.token] = now;
    grant.last_attempt = now;
  } else if (!grant.returned.happened()) {
    grant.returned = now;
    grant.acquire_outcome = event.acquire_outcome();
    if (event.acquired()) on_acquired(event, now, grant);
  }

  // If the history lacks the call, the first event takes its place.
  if (!grant.called.happened()) grant.called = now;
}

// Opens the critical section and the validity window of a successful acquire, unless it is nested.
void TimelineBuilder::on_acquired(const Event& event, Moment now, Grant& grant) {
  grant.acquired = true;
  grant.token = event.token;
  grant.fencing_token = event.fencing_token();
  register_token(event.token, grant.index);

  // The token identifies the successful attempt, which need not be the last one.
  grant.sent = grant.last_attempt.happened() ? grant.last_attempt : grant.called;
  if (owner_of(event.token) == grant.index && token_sent_[event.token].happened()) {
    grant.sent = token_sent_[event.token];
  }
  grant.granted = grant.last_attempt.happened() ? grant.sent : quorum_stored(grant);

  // The acquire is nested if the client still holds the same lock with the same token.
  auto& sections = open_sections_[grant.actor];
  std::erase_if(sections, [this](GrantIndex other) { return !grants[other].section_open; });
  for (const GrantIndex other : sections) {
    if (grants[other].lock != grant.lock || grants[other].token != grant.token) continue;
    grant.outer = other;
    return;
  }

  sections.push_back(grant.index);
  acquired.push_back(grant.index);
  of_lock[grant.lock].acquired.push_back(grant.index);
  grant.section = grant.window = {now.at, now.at};
  grant.section_open = true;
  grant.window_open = !grant.window_ended;
  if (grant.window_ended) grant.window_end = now.event;
}

// Returns when a quorum of servers had last stored the keys of an acquire that is just returning.
// Returns the start of the call if the history does not show that. The call may have waited for a
// long time, so its start says little about the order of the holders.
Moment TimelineBuilder::quorum_stored(const Grant& grant) const {
  if (!history_->setup.evidence.server_keys) return grant.called;

  // Earlier keys in the same place are from failed attempts. Of several keys on one server, the
  // first counts, because a lock may store the others after it has been granted.
  std::set<std::pair<NodeId, std::uint8_t>> places;
  std::map<NodeId, EventIndex> stored;
  for (const StoredKey& key : keys | std::views::reverse) {
    if (!grant.called.before(key.set)) break;
    const bool is_own = key.grant == grant.index && history_->events[key.set.event].actor != 0;
    if (is_own && places.emplace(key.node, key.entry).second) stored[key.node] = key.set.event;
  }

  std::vector<EventIndex> events;
  events.reserve(stored.size());
  for (const auto& [node, event] : stored) events.push_back(event);
  std::ranges::sort(events, std::greater());
  const std::size_t quorum = std::max(1U, grant.setup->quorum);
  if (events.size() < quorum) return grant.called;
  return {history_->events[events[quorum - 1]].at, events[quorum - 1]};
}

void TimelineBuilder::on_validity_checked(const Event& event, Moment now) {
  validity_checks.push_back(now.event);
  const GrantIndex index = find(event.actor, event.grant);
  if (index == 0) return;
  const Nanos until = event.validity_end();
  if (!event.renewal()) grants[index].acquired_until = until;
  if (event.renewal() && until > now.at) grants[index].renewed_until = until;
}

// Handles an event that extends or ends the grant's validity window.
void TimelineBuilder::on_lease(const Event& event, Moment now, Grant& grant) {
  if (event.is(Kind::renewal_sent)) register_token(event.token, grant.index);
  if (event.is(Kind::renewed)) grant.renewed = now;
  if (event.is(Kind::valid_until)) {
    if (grant.valid_until < 0) dated_[grant.actor].push_back(grant.index);
    grant.valid_until = event.validity_end();
    // These locks record no validity_checked events, and compute the time as they report it.
    const bool computed =
        grant.claim == Claim::deadline || grant.claim == Claim::deadline_from_reply;
    if (computed && !grant.window_ended) validity_checks.push_back(now.event);
  }

  if (event.is(Kind::loss_notified) && !grant.lost.happened()) grant.lost = now;
  if (event.is(Kind::loss_notified, Kind::valid_until_reached)) end_window(grant, now);
  // A false result of held() ends the window at the start of the call.
  if (event.is(Kind::held_returned) && !event.held()) {
    if (!grant.denied.happened()) grant.denied = now;
    end_window(grant, {std::min(event.called_at(), now.at), now.event});
  }
}

// Handles the end of a critical section, or a step of the release. If the client releases twice,
// the first call and the first result count.
void TimelineBuilder::on_release(const Event& event, Moment now, Grant& grant) {
  if (event.is(Kind::section_left)) {
    end_section(grant, now);
  } else if (event.is(Kind::release_called)) {
    if (!grant.release_called.happened()) grant.release_called = now;
    grant.release_bound = event.call_bound();
    end_window(grant, now);
  } else if (event.is(Kind::release_sent)) {
    register_token(event.token, grant.index);
    grant.release_sent = now;
  } else if (!grant.release_returned.happened()) {
    grant.release_returned = now;
    grant.release_outcome = event.release_outcome();
  }
}

// Applies a change of a lock key to key_writes, key_spans and keys.
void TimelineBuilder::on_key(const Event& event, Moment now) {
  const LockIndex lock = lock_of(event.resource);
  if (lock == kNoLock || event.node == 0) return;
  const KeyPlace place{lock, event.node, event.entry()};
  last_entry_[lock] = std::max(last_entry_[lock], place.entry);
  KeyState& state = state_of(place);

  // Record a client's write to an existing key.
  if (event.is_command() && state.span != 0 && actors_[event.actor].client) {
    const auto next = static_cast<KeySpanIndex>(key_spans.size());  // Opened below.
    key_writes.push_back({now.event, state.span, event.is(Kind::key_deleted) ? 0 : next});
  }

  const bool lost_in_crash =
      event.is(Kind::key_dropped) && event.drop_cause() == history::DropCause::restart;
  if (event.is(Kind::key_set, Kind::key_revived)) {
    on_key_set(event, now, place);
  } else if (event.is(Kind::key_ttl_changed)) {
    replace_deadline(place, event.deadline(), now);
  } else if (lost_in_crash && down_[event.node] != 0) {
    state.lost_at_restart = true;  // The span lasts until the node has restarted.
  } else {
    close(place, now);  // It was deleted, has expired or was dropped.
  }

  update_stored_key(event, now, state);
}

TimelineBuilder::KeyState& TimelineBuilder::state_of(KeyPlace place) {
  std::vector<KeyState>& states = key_states_[place.node * locks_ + place.lock];
  if (states.size() <= place.entry) states.resize(place.entry + 1U);
  return states[place.entry];
}

// Returns every place on `node` that can have a key: for each lock, the entries from 0 to the
// highest that any node has used so far.
std::vector<KeyPlace> TimelineBuilder::places_on(NodeId node) const {
  std::vector<KeyPlace> places;
  for (LockIndex lock = 0; lock < static_cast<LockIndex>(locks_); ++lock) {
    for (unsigned entry = 0; entry <= last_entry_[lock]; ++entry) {
      places.push_back({lock, node, static_cast<std::uint8_t>(entry)});
    }
  }
  return places;
}

// Continues, ends or starts a StoredKey. `state.span` must already reflect the event.
void TimelineBuilder::update_stored_key(const Event& event, Moment now, KeyState& state) {
  KeySpan& span = key_spans[state.span];
  if (state.stored) {
    StoredKey& key = keys[*state.stored];
    // An owner that rewrites its key, for example to update a hold count, keeps the same key.
    const bool rewritten = event.is(Kind::key_set) && event.actor != 0 &&
                           event.actor == key.setter && span.token == key.token &&
                           span.grant == key.grant;
    if (rewritten || event.is(Kind::key_ttl_changed)) {
      HOLDFAST_CHECK(span.opened == now.event);
      span.previous = std::exchange(key.last_span, state.span);
      return;
    }
    key.removed = now;
    state.stored.reset();
  }

  if (!event.is(Kind::key_set, Kind::key_revived)) return;
  state.stored = keys.size();
  keys.push_back({span, now, Moment{end}, state.span});
}

// Returns the grant that wrote a key. Uses the token if it is unique, then the event's grant id,
// and finally the client's latest acquire call.
GrantIndex TimelineBuilder::writer_of(const Event& event, LockIndex lock) const {
  if (const GrantIndex owner = owner_of(event.token); owner != 0) return owner;
  if (event.actor == 0) return 0;
  if (event.grant != 0) return find(event.actor, event.grant);
  const GrantIndex last = last_grant_[event.actor];
  return grants[last].lock == lock ? last : 0;
}

// Finds the original of a replicated key, because a constant token does not identify the owner.
// Prefers a span with the same deadline, then the latest one in the same replication group. Returns
// 0 if there is none.
KeySpanIndex TimelineBuilder::original_of(const Event& copy, LockIndex lock) {
  // Few histories need this index, so it is brought up to date only here.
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
      // A slot migration also copies keys between replication groups.
      if (has_migrations_ || address_of(node) == address_of(copy.node)) {
        latest = std::max(latest, found->second);
      }
    }
    if (latest != 0) return latest;

    // The node may have loaded its own key from disk.
    const auto own = originals_.find({lock, copy.token, copy.node, deadline});
    if (own != originals_.end()) return own->second;
  }
  return 0;
}

// Compares the owner's latest TTL, by the node's clock, with its lease. It counts as longer if the
// difference exceeds a request timeout. A deadline from replication or a clock fault does not
// count.
void TimelineBuilder::measure_ttl(KeySpan& span, KeySpanIndex previous) {
  if (span.grant == 0) return;
  Grant& grant = grants[span.grant];

  const bool changed = previous == 0 || key_spans[previous].deadline != span.deadline;
  if (changed && span.deadline > span.from && history_->events[span.opened].actor == grant.actor) {
    const auto& rates = node_rates_[span.node];
    const Nanos ttl =
        (span.deadline - span.from) / kMillion * (rates.empty() ? kMillion : rates.back().ppm);
    grant.ttl_excess = ttl - grant.lease;
  }
  span.ttl_excess = grant.ttl_excess;
  span.exceeds_lease = span.ttl_excess > grant.setup->request_timeout + history_->setup.slack;
}

// Determines whose key was set or revived, and opens its span.
void TimelineBuilder::on_key_set(const Event& event, Moment now, KeyPlace place) {
  const LockIndex lock = place.lock;
  KeySpan span{{place, event.token}};
  const bool has_deadline = event.is(Kind::key_set) || event.deadline() != 0;
  span.deadline = has_deadline ? event.deadline() : kUnknownDeadline;

  // A write by the current holder, such as a nested acquire, does not pass the key to a new grant.
  const KeySpanIndex before = state_of(place).span;
  const Grant& holder = grants[key_spans[before].grant];
  const bool nested =
      holder.section_open && holder.actor == event.actor && owner_of(event.token) == 0;
  span.grant = nested ? holder.index : writer_of(event, lock);
  span.setter = span.grant != 0 ? grants[span.grant].actor : event.actor;

  // A key that arrives through replication or is loaded from disk keeps its owner.
  if (event.actor == 0 && span.grant == 0) {
    const bool has_same_token = before != 0 && key_spans[before].token == event.token;
    const KeySpanIndex same = has_same_token ? before : original_of(event, lock);
    span.grant = key_spans[same].grant;
    span.setter = key_spans[same].setter;
  }
  open(span, now);
}

// Makes `span` the current span of its key. It ends the previous one without a gap.
void TimelineBuilder::open(KeySpan span, Moment now) {
  KeyState& state = state_of(span);
  if (state.span != 0) {
    key_spans[state.span].to = now.at;
    key_spans[state.span].closed = now.event;
  }

  span.from = now.at;
  span.opened = now.event;
  measure_ttl(span, state.span);
  state.span = static_cast<KeySpanIndex>(key_spans.size());
  state.lost_at_restart = false;
  span.visible = publish(span, now);
  key_spans.push_back(span);
}

void TimelineBuilder::close(KeyPlace place, Moment now) {
  KeyState& state = state_of(place);
  state.lost_at_restart = false;
  if (state.span == 0) return;
  key_spans[state.span].to = now.at;
  key_spans[state.span].closed = now.event;
  state.span = 0;
  publish(place, now);
}

void TimelineBuilder::replace_deadline(KeyPlace place, Nanos deadline, Moment now) {
  KeyState& state = state_of(place);
  if (state.span == 0) return;
  KeySpan span = key_spans[state.span];
  span.deadline = deadline;
  const bool lost = state.lost_at_restart;  // open() resets it.
  open(span, now);
  state.lost_at_restart = lost;
}

// Shows the node's current key in each cell of the lock that the node serves or, if `only_address`
// is set, in the cells with that address. Returns false if there is no such cell.
bool TimelineBuilder::publish(KeyPlace place, Moment now, NodeId only_address) {
  const auto [lock, node, entry] = place;
  bool shown = false;
  for (std::uint32_t cell = first_cell(lock); cell < cells() && lock_of_cell(cell) == lock;
       ++cell) {
    const NodeId address = cell_addresses_[cell];
    if (node_at_[address] != node || (only_address != 0 && address != only_address)) continue;
    changes.push_back({now.at, now.event, cell, state_of(place).span, entry});
    shown = true;
  }
  return shown;
}

// Notes a change of a node or link as a disruption, and updates the keys that clients now see.
void TimelineBuilder::on_topology(const Event& event, Moment now) {
  disruptions.push_back(now.event);
  const bool first_start = event.is(Kind::node_started) && event.incarnation() <= 1;
  had_disruption = had_disruption || !first_start;

  if (event.is(Kind::node_crashed)) down_[event.node] = 1;
  if (event.is(Kind::node_started) && std::exchange(down_[event.node], 0) != 0) {
    for (const KeyPlace place : places_on(event.node)) {
      if (state_of(place).lost_at_restart) close(place, now);
    }
  }

  // After a failover, the address leads to another node.
  if (!event.is(Kind::master_changed, Kind::slot_moved) || event.address() >= nodes_) return;
  if (event.is(Kind::master_changed) && event.node != 0 && event.address() != 0) {
    node_at_[event.address()] = event.node;
    for (const KeyPlace place : places_on(event.node)) publish(place, now, event.address());
  }

  // After a slot migration, the lock's only cell has another address.
  const LockIndex moved = event.is(Kind::slot_moved) ? lock_of(event.resource) : kNoLock;
  if (moved != kNoLock && history_->setup.locks[moved].nodes.size() == 1) {
    has_migrations_ = true;
    cell_addresses_[first_cell(moved)] = event.address();
    for (const KeyPlace place : places_on(node_at_[event.address()])) {
      if (place.lock == moved) publish(place, now);
    }
  }
}

// Records a clock's new speed, and forgets the true times that were derived from the old clock.
void TimelineBuilder::on_clock(const Event& event, Moment now) {
  disruptions.push_back(now.event);

  if (event.actor != 0) {
    if (event.is(Kind::clock_rate)) {
      actors_[event.actor].clock_ppm = event.drift_ppm();
      update_rate(event.actor, now.at);
    }
    for (const GrantIndex index : dated_[event.actor]) grants[index].valid_until = -1;
    dated_[event.actor].clear();
  }

  if (event.node == 0) return;
  if (event.is(Kind::clock_rate)) {
    node_rates_[event.node].push_back({now.at, rate_from_drift(event.drift_ppm())});
  }
  for (const KeyPlace place : places_on(event.node)) {
    // A deadline that was recorded at this instant already reflects the clock change.
    const KeySpan& held = key_spans[state_of(place).span];
    if (held.from == now.at || held.deadline == kNoTtl) continue;
    replace_deadline(place, kUnknownDeadline, now);
  }
}

// Handles the events of faults and of the run itself, and ignores all others.
void TimelineBuilder::on_run(const Event& event, Moment now) {
  if (event.is(Kind::fault_fired, Kind::fault_verified)) {
    faults.push_back(now.event);
    auto& first = event.is(Kind::fault_fired) ? first_fired : first_verified;
    const auto number = static_cast<std::size_t>(event.fault_number());
    if (number < first.size() && !first[number].happened()) first[number] = now;
  }
  if (event.is(Kind::environment_failed)) {
    environment_failed = std::min(environment_failed, now.event);
  }
  if (event.is(Kind::run_ended)) out_of_budget = event.run_end() == history::RunEnd::out_of_budget;
}

}  // namespace holdfast::check
