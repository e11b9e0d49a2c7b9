#include "reports/check/free_quorum.h"

#include <algorithm>
#include <utility>

namespace holdfast::check {

std::uint32_t FreeQuorum::place_of(LockIndex lock, NodeId node) const {
  return OverlapIndex::key_of(static_cast<std::uint16_t>(context_.group_of(lock)), node);
}

void FreeQuorum::build() {
  if (std::exchange(is_built_, true)) return;
  const Timeline& timeline = context_.timeline;
  const Calm& calm = context_.calm();

  for (const StoredKey& key : timeline.keys) {
    for (const NodeId node : {key.node, NodeId{0}}) {
      keys_.add(place_of(key.lock, node), {key.set.at, key.removed.at}, key.grant);
    }
  }

  for (const GrantIndex index : timeline.calls) {
    const Grant& call = context_.grant(index);
    calls_.add(context_.group_of(call.lock),
               {call.called.at, call.time_of(call.finished(), timeline.end)}, index);

    // A waiter leaves a queue when its call ends, or just after that.
    const Nanos left = call.time_of(call.returned, timeline.end) + kBackgroundGrace;
    const auto add_if_disturbed = [&](NodeId node) {
      const Nanos healed = calm.path_disturbed_until(call.actor, node, left);
      if (healed < call.called.at) return;
      const Nanos recovered = healed + (node == 0 ? 0 : calm.reconnect_time());
      queued_.add(place_of(call.lock, node), {call.called.at, recovered}, index);
    };
    add_if_disturbed(0);
    std::ranges::for_each(call.setup->nodes, add_if_disturbed);
  }

  index_commands();
  for (OverlapIndex* index : {&keys_, &queued_, &calls_, &rivals_}) index->build();
}

// Sorts the commands on lock keys into `rivals_` and `refusals_`.
void FreeQuorum::index_commands() {
  const Calm& calm = context_.calm();
  Reachability& reach = context_.workspace.reachability;
  reach.reset(context_.history);

  for (EventIndex i = 0; i < context_.history.events.size(); ++i) {
    const Event& event = context_.event(i);
    reach.apply(event);
    const LockIndex lock = context_.timeline.lock_of(event.resource);
    if (!event.is(Kind::command_executed) || lock == kNoLock || event.actor == 0) continue;

    const Nanos healed = std::max(calm.process_disturbed_until(event.actor, event.at),
                                  calm.path_disturbed_until(event.actor, event.node, event.at));
    const bool is_on_master = context_.lock(lock).nodes.size() == 1 &&
                              reach.is_master(event.node) &&
                              reach.node_at(context_.lock(lock), 0) == event.node;
    if (healed >= event.at - calm.reconnect_time()) {
      rivals_.add(context_.group_of(lock), {event.at, event.at},
                  context_.history.setup.process_of(event.actor));
    } else if (is_on_master && event.call() == history::Call::acquire && !event.changed_key()) {
      refusals_.push_back(i);
    }
  }
}

bool FreeQuorum::has_independent_masters(const Grant& grant) const {
  const history::Setup& setup = context_.history.setup;
  const history::LockSetup& lock = *grant.setup;
  const auto is_address = [&](const history::NodeSetup& node) {
    return node.guarded || std::ranges::count(lock.nodes, node.node) > 0;
  };
  const bool has_sentinels = context_.history.nodes.size() > setup.nodes.size() + 1;
  // A history file may declare any quorum.
  const bool has_valid_quorum = lock.quorum >= 1 && lock.quorum <= lock.nodes.size();
  return setup.evidence.server_keys && has_valid_quorum && !has_sentinels &&
         std::ranges::all_of(setup.nodes, is_address);
}

// Returns the latest end of the excuses that concern no particular node, and that began by `at`.
Nanos FreeQuorum::excused_until(const Grant& grant, Nanos at) {
  const ActorId process = context_.history.setup.process_of(grant.actor);
  return std::max({context_.held_until(grant, at),
                   context_.calm().process_disturbed_until(grant.actor, at),
                   rivals_.latest_end(context_.group_of(grant.lock), at, process)});
}

std::optional<Interval> FreeQuorum::find_stall(const Grant& grant, Nanos length) {
  const Nanos limit = length + context_.history.setup.slack;
  const Nanos end = grant.time_of(grant.returned, context_.timeline.end);
  if (end - grant.called.at <= limit || !has_independent_masters(grant)) return std::nullopt;
  build();

  // Whenever an excuse touches the period, start again at its end.
  const Calm& calm = context_.calm();
  std::vector<Nanos> free_from;
  for (Nanos from = grant.called.at; end - from > limit;) {
    const Nanos to = from + limit;
    const auto others_until = [&](const OverlapIndex& index, NodeId node) {
      return index.latest_end(place_of(grant.lock, node), to, grant.index);
    };

    free_from.clear();
    for (const NodeId node : grant.setup->nodes) {
      const Nanos reconnected =
          calm.path_disturbed_until(grant.actor, node, to) + calm.reconnect_time();
      free_from.push_back(
          std::max({reconnected, others_until(keys_, node), others_until(queued_, node)}));
    }
    std::ranges::sort(free_from);

    const Nanos restart = std::max(
        {excused_until(grant, to), others_until(queued_, 0), free_from[grant.setup->quorum - 1]});
    if (restart <= from) return Interval{from, to};
    from = restart;
  }
  return std::nullopt;
}

bool FreeQuorum::failed_alone(const Grant& grant) {
  if (!has_independent_masters(grant) || grant.setup->quorum == grant.setup->nodes.size()) {
    return false;
  }
  build();

  const history::Setup& setup = context_.history.setup;
  const Interval call{grant.called.at - setup.slack, grant.returned.at + setup.slack + 1};
  if (calls_.overlaps(context_.group_of(grant.lock), call, grant.index)) return false;

  const Calm& calm = context_.calm();
  const auto is_settled = [&](NodeId node) {
    return std::ranges::all_of(setup.clients, [&](ActorId client) {
      return calm.path_disturbed_until(client, node, call.end) <=
             call.begin - calm.settling_time(*grant.setup);
    });
  };
  const auto is_free = [&](NodeId node) {
    return is_settled(node) && !keys_.overlaps(place_of(grant.lock, node), call, grant.index);
  };
  return is_settled(0) && std::ranges::count_if(grant.setup->nodes, is_free) >= grant.setup->quorum;
}

std::optional<Interval> FreeQuorum::find_refusals(const Grant& grant, Nanos length) {
  const Nanos limit = length + context_.history.setup.slack;
  const Nanos end = grant.time_of(grant.returned, context_.timeline.end);
  if (end - grant.called.at <= limit) return std::nullopt;
  build();

  std::optional<Nanos> first;  // The first refusal since the last excuse.
  const auto from_call = std::ranges::lower_bound(refusals_, grant.called.event);
  for (const EventIndex index : std::ranges::subrange(from_call, refusals_.end())) {
    const Event& refusal = context_.event(index);
    if (refusal.at > end) break;
    if (refusal.grant != grant.id) continue;

    const Nanos excused =
        std::max({excused_until(grant, refusal.at + 1),
                  keys_.latest_end(place_of(grant.lock, 0), refusal.at + 1),
                  context_.calm().path_disturbed_until(grant.actor, refusal.node, refusal.at)});
    if (first && excused >= *first) first.reset();
    if (!first && excused < refusal.at) first = refusal.at;
    if (first && refusal.at - *first > limit) return Interval{*first, refusal.at};
  }
  return std::nullopt;
}

}  // namespace holdfast::check
