#include "tests/lockcore/random/cleanup.h"

#include <algorithm>
#include <map>

#include "tests/lockcore/random/reachability.h"

namespace holdfast::check {

namespace {

// Returns true if the event can make a command vanish, as opposed to only delaying it.
bool may_lose_commands(const Event& event) {
  if (event.is(Kind::node_impaired)) return !event.delay_only();
  if (event.is(Kind::link_down)) return event.link_failure() != history::LinkFailure::hold;
  return event.is(Kind::connection_lost, Kind::node_crashed);
}

}  // namespace

// Indexes the last command of each grant on each node, and the outages. Does so only once.
void Cleanup::build() {
  if (!last_commands_.empty()) return;
  const Timeline& timeline = context_.timeline;
  const std::size_t nodes = context_.history.nodes.size();
  last_commands_.assign(timeline.grants.size() * nodes, kNoEvent);

  for (EventIndex i = 0; i < context_.history.events.size(); ++i) {
    const Event& event = context_.event(i);
    if (event.kind != Kind::command_executed) continue;

    // Identify the command's grant by its token, or else as the client's latest acquire call.
    const LockIndex lock = timeline.lock_of(event.resource);
    GrantIndex index = timeline.owner_of(event.token);
    if (index == 0) index = timeline.find(event.actor, event.grant);
    if (index == 0) index = timeline.latest_before(event.actor, lock, i);
    const Grant& grant = context_.grant(index);
    if (grant.actor == event.actor && grant.lock == lock) {
      last_commands_[index * nodes + event.node] = i;
    }
  }

  index_outages();
}

// Records the periods in which a link, or a node as a whole (actor 0), could not execute commands.
// A lost connection counts as an outage of zero length.
void Cleanup::index_outages() {
  Reachability reach;
  reach.reset(context_.history);
  std::map<std::uint32_t, Nanos> began;

  for (const EventIndex index : context_.timeline.disruptions) {
    const Event& event = context_.event(index);
    const std::uint32_t key = OverlapIndex::key_of(event.actor, event.node);
    if (event.is(Kind::connection_lost)) outages_.add(key, {event.at, event.at});
    if (!reach.apply(event) || event.node == 0) continue;

    const bool healthy =
        event.actor == 0 ? reach.reaches(0, event.node) : reach.is_link_up(event.actor, event.node);
    if (!healthy) {
      began.try_emplace(key, event.at);
    } else if (const auto outage = began.extract(key)) {
      outages_.add(key, {outage.mapped(), event.at});
    }
  }

  for (const auto& [key, since] : began) outages_.add(key, {since, INT64_MAX});
  outages_.build();
}

Moment Cleanup::last_command(const KeySpan& key) {
  build();
  const EventIndex last =
      last_commands_[std::size_t{key.grant} * context_.history.nodes.size() + key.node];
  return last == kNoEvent ? Moment() : Moment{context_.event(last).at, last};
}

// Finds the first grace period within `time` that no pause or outage interrupts, and returns its
// end.
Nanos Cleanup::execution_deadline(const Grant& grant, NodeId node, Interval time) {
  build();
  const history::LockSetup& lock = context_.lock(grant.lock);
  const Nanos grace_period = lock.request_timeout + context_.history.setup.slack;

  // Whenever a pause or an outage touches the grace period, start again at its end.
  Nanos reached = time.begin;
  while (reached < time.end) {
    const Nanos due = std::min(reached + grace_period, time.end);
    const Nanos healed =
        std::max({context_.timeline.pauses.latest_end(grant.actor, due),
                  outages_.latest_end(OverlapIndex::key_of(grant.actor, node), due),
                  outages_.latest_end(OverlapIndex::key_of(0, node), due)});
    if (healed <= reached) break;
    reached = std::min(healed, time.end);
  }

  if (lock.replicas == 0) return reached + grace_period;
  return context_.timeline.deadline_on_node(node, reached, grace_period);
}

// Returns true if the grant's last release executed on the node while the key was there.
bool Cleanup::release_reached(const KeySpan& key) {
  const Grant& grant = context_.grant(key.grant);
  if (context_.event(grant.release_sent.event).token != key.token) return false;

  // With a single node, the reply "released" is proof enough.
  const bool replied = grant.release_outcome == history::ReleaseOutcome::released &&
                       context_.lock(key.lock).nodes.size() == 1;
  if (replied && key.opened < grant.release_returned.event) return true;

  // Otherwise, the grant's last command on the node must have run after the release was sent, and
  // while the key existed.
  const Moment last = last_command(key);
  if (!grant.release_sent.before(last) || last.at <= key.from || last.at >= key.to) return false;

  // A command that changed the key without deleting it may be a delayed renewal.
  const auto& renewals = context_.timeline.renewals;
  const auto is_own = [&](EventIndex i) { return context_.event(i).token == key.token; };
  if (context_.event(last.event).changed_key() &&
      std::any_of(std::ranges::lower_bound(renewals, grant.called.event),
                  std::ranges::lower_bound(renewals, last.event), is_own)) {
    return false;
  }

  const TokenId token = context_.event(last.event).token;
  return token == 0 || token == key.token;
}

// Searches the disruptions from the acquire call to `due` for one that excuses the leftover key.
bool Cleanup::is_excused(const KeySpan& key, Nanos due) {
  const Timeline& timeline = context_.timeline;
  const Grant& grant = context_.grant(key.grant);
  if (grant.crashed.happened() && grant.crashed.at <= due) return true;

  const bool may_be_lost = grant.release_sent.happened() && !release_reached(key);
  for (const EventIndex index : timeline.disruptions_from(grant.called.event)) {
    const Event& event = context_.event(index);
    if (event.at > due) break;

    // The key moved to another node. The redirect of a release may arrive after its timeout.
    if (event.is(Kind::slot_moved) && timeline.lock_of(event.resource) == key.lock && may_be_lost) {
      return true;
    }
    if (event.is(Kind::master_changed) && event.address() == timeline.address_of(key.node)) {
      return true;
    }

    // The other excuses must concern the key's node, or the owner's link to it.
    if (event.node != key.node || (event.actor != grant.actor && event.actor != 0)) continue;
    if (event.is(Kind::master_changed, Kind::node_promoted, Kind::node_demoted)) return true;
    const bool stepped_back = event.is(Kind::clock_stepped) && event.clock_step() < 0;
    if (stepped_back && context_.lock(key.lock).replicas > 0) return true;
    if (may_lose_commands(event) && (may_be_lost || index > grant.release_sent.event)) return true;
  }
  return false;
}

}  // namespace holdfast::check
