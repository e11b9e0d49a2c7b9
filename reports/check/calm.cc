#include "reports/check/calm.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "reports/check/reachability.h"

namespace holdfast::check {
namespace {

constexpr Nanos kForGood = INT64_MAX / 2;  // Leaves room for additions.

// Returns the size of a clock's step or drift. A history file may contain any number.
Nanos size_of_change(const Event& clock) {
  return std::abs(std::clamp(clock.clock_change(), -kForGood / 2, kForGood / 2));
}

}  // namespace

// Pairs the events that begin and end each disturbance.
class Calm::Builder {
 public:
  Builder(Calm& calm, const history::History& history)
      : calm_(calm), overdue_after_(overdue_after(history.setup)) {
    reach_.reset(history);
    for (const history::NodeSetup& node : history.setup.nodes) {
      if (node.guarded) guarded_ = node.node;
      if (node.replica_of == 0) masters_.nodes.push_back(node.node);
    }
    for (const NodeId master : masters_.nodes) replicas_.push_back(reach_.replicas(master));
  }

  void apply(const Event& event) {
    if (event.node != 0 && event.node == guarded_) return;  // It delays only the application.
    clocks_differ_ = clocks_differ_ || (event.changes_clock() && event.node != 0);
    if (calm_.is_negligible(event)) return;
    if (event.is(Kind::fault_fired, Kind::fault_ended)) return apply_fault(event);
    if (event.changes_clock()) return apply_clock(event);
    if (event.is(Kind::command_executed) && event.at - event.sent_at() > overdue_after_) {
      return add_on_path(event.actor, event.node, {event.sent_at(), event.at});
    }
    if (!event.disrupts_process() && !event.changes_topology()) return;
    if (event.is(Kind::node_started) && event.incarnation() <= 1) return;

    if (event.is(Kind::replication_held, Kind::replication_resumed)) {
      add(0, true, {event.at, event.at});
    } else {
      add_on_path(event.actor, event.node, {event.at, event.at});
    }
    apply_state(event);
    if (calm_.has_replicas_ && reach_.apply(event)) apply_roles(event);
  }

  void finish() {
    for (const auto& [state, open] : open_) add_state(state, {open.since, kForGood});
  }

  // `client` is 0 for all clients, and `node` is 0 for a fault within a client's process.
  void add_on_path(ActorId client, NodeId node, Interval time) {
    add(client, node != 0, time);
    calm_.paths_.add(OverlapIndex::key_of(calm_.setup_.process_of(client), node), time);
  }

 private:
  // The kind of the event that begins a disturbance, its client, its node, and a further detail.
  using State = std::tuple<Kind, ActorId, NodeId, std::int64_t>;
  struct Open {
    Nanos since = 0;
    int depth = 0;
  };

  void add(ActorId client, bool on_network, Interval time) {
    add_under(calm_.setup_.process_of(client), on_network, time);
  }
  void add_under(std::uint32_t key, bool on_network, Interval time) {
    calm_.index_.add(key, time);
    calm_.index_.add(kEveryone, time);
    calm_.index_.add(kRecovery, {time.begin, time.end + (on_network ? calm_.reconnect_time() : 0)});
  }

  void add_state(const State& state, Interval time) {
    const auto [kind, client, node, detail] = state;
    const bool is_between_nodes = kind == Kind::fault_fired || kind == Kind::node_promoted;
    is_between_nodes ? add(0, true, time) : add_on_path(client, node, time);
  }

  // Begins or ends a state. If it `nests`, it lasts until it has ended as often as it began.
  void update(const State& state, bool begins, Nanos at, bool nests = false) {
    if (begins) {
      Open& open = open_.try_emplace(state, Open{at}).first->second;
      open.depth = nests ? open.depth + 1 : 1;
      return;
    }
    const auto found = open_.find(state);
    if (found == open_.end() || --found->second.depth > 0) return;
    add_state(state, {found->second.since, at});
    open_.erase(found);
  }

  void apply_state(const Event& event) {
    using enum Kind;
    const auto set = [&](Kind state, std::size_t detail = 0) {
      update({state, event.actor, event.node, detail}, event.is(state), event.at);
    };
    if (event.is(process_paused, process_resumed)) set(process_paused, scope_index(event));
    if (event.is(process_crashed)) {
      for (std::size_t scope = 0; scope < kPauseScopes; ++scope) set(process_paused, scope);
    }
    if (event.is(node_paused, node_resumed, node_started)) set(node_paused);
    if (event.is(node_crashed, node_started)) set(node_crashed);
    if (event.is(link_down, link_up)) set(link_down);
    if (event.is(node_impaired)) {
      update({node_impaired, event.actor, event.node, 0}, event.impaired(), event.at, true);
    }
  }

  // Covers the faults that have no events of their own, such as a partition between Sentinels.
  void apply_fault(const Event& event) {
    if (event.actor != 0 || event.node == 0) return;
    const State state{Kind::fault_fired, 0, event.node, event.fault_number()};
    if (event.is(Kind::fault_ended)) return update(state, false, event.at, true);

    const history::Symptom symptom = event.symptom();
    add_under(symptom == history::Symptom::none ? kKeyLosses : kServers, true,
              {event.at, event.at});
    if (symptom == history::Symptom::partitioned || symptom == history::Symptom::slow_replies) {
      update(state, true, event.at, true);
    }
  }

  void apply_clock(const Event& event) {
    const Nanos change = size_of_change(event);
    if (event.is(Kind::clock_rate)) {
      const State state{Kind::clock_rate, event.actor, event.node, 0};
      return update(state, change > kHarmlessDriftPpm, event.at);
    }
    // A clock that is wrong from the start has not stepped.
    if (!calm_.is_initial(event))
      add_on_path(event.actor, event.node, {event.at, event.at + change});
  }

  void apply_roles(const Event& event) {
    if (clocks_differ_ && event.is(Kind::node_promoted)) add(0, true, {event.at, kForGood});

    bool is_degraded = false;
    for (std::size_t i = 0; i < replicas_.size(); ++i) {
      const NodeId master = reach_.node_at(masters_, i);
      is_degraded |= !reach_.is_master(master) || reach_.replicas(master) < replicas_[i];
    }
    update({Kind::node_promoted, 0, 1, 0}, is_degraded, event.at);
  }

  Calm& calm_;
  const Nanos overdue_after_;
  Reachability reach_;
  history::LockSetup masters_;  // A lock on all addresses, to ask `reach_` about them.
  std::vector<int> replicas_;   // How many each of them has at the start.
  NodeId guarded_ = 0;
  bool clocks_differ_ = false;
  std::map<State, Open> open_;
};

Calm::Calm(const history::History& history)
    : setup_(history.setup), negligible_(negligible_delay(history.setup)) {
  has_replicas_ =
      std::ranges::any_of(setup_.nodes, [](auto& node) { return node.replica_of != 0; });
  measure_faults(history);

  Builder builder(*this, history);
  const bool has_fault_record = setup_.excerpt_of.empty() && setup_.world != history::World::log &&
                                setup_.world != history::World::jepsen;
  if (!has_fault_record) builder.add_on_path(0, 0, {0, kForGood});
  for (const Event& event : history.events) builder.apply(event);
  builder.finish();
  index_.build();
  paths_.build();
}

// Adds up the pauses and the clock steps of each client and node. Many small ones can do harm.
void Calm::measure_faults(const history::History& history) {
  std::map<std::pair<Target, std::size_t>, Nanos> paused_since;  // By scope.
  const auto add_to = [](Nanos& total, Nanos more) { total = std::min(total + more, kForGood); };

  for (const Event& event : history.events) {
    if (event.is(Kind::acquire_called)) first_call_ = std::min(first_call_, event.seq);
    const Target target{event.actor, event.node};
    const bool has_scope = event.is(Kind::process_paused, Kind::process_resumed);
    const std::pair pause(target, has_scope ? scope_index(event) : 0);

    if (event.is(Kind::process_paused, Kind::node_paused)) {
      paused_since.try_emplace(pause, event.at);
    } else if (event.is(Kind::process_resumed, Kind::node_resumed)) {
      const auto since = paused_since.extract(pause);
      if (since) add_to(paused_[target], event.at - since.mapped());
    } else if (event.is(Kind::clock_stepped) && !is_initial(event)) {
      add_to(stepped_[target], size_of_change(event));
    } else if (event.is(Kind::clock_rate) && size_of_change(event) > kHarmlessDriftPpm) {
      drifting_.insert(target);
    } else if (event.is(Kind::fault_verified)) {
      verified_.insert(event.fault_number());
    }
  }
  for (const auto& [pause, since] : paused_since) paused_[pause.first] = kForGood;
}

bool Calm::is_negligible(const Event& event) const {
  using enum Kind;
  const Target target{event.actor, event.node};
  const auto is_small = [&](const std::map<Target, Nanos>& totals) {
    const auto total = totals.find(target);
    return total == totals.end() || total->second <= negligible_;
  };
  const auto has_symptom = [&](history::Symptom symptom) {
    return event.is(fault_fired) && event.symptom() == symptom;
  };

  if (event.is(process_paused, process_resumed, node_paused, node_resumed) ||
      has_symptom(history::Symptom::paused)) {
    return is_small(paused_);
  }
  if (event.changes_clock() || has_symptom(history::Symptom::clock_changed)) {
    return is_small(stepped_) && !drifting_.contains(target);
  }
  if (event.is(node_impaired)) return event.delay() > 0 && event.delay() <= negligible_;
  return has_symptom(history::Symptom::none) && !verified_.contains(event.fault_number());
}

bool Calm::has_settled_connections(ActorId client, const history::LockSetup& lock,
                                   Interval time) const {
  const Nanos healed =
      std::max(latest_end(kServers, time.end), latest_end(setup_.process_of(client), time.end));
  return is_calm(client, time) && healed <= time.begin - settling_time(lock);
}

Nanos Calm::disturbed_until(ActorId client, Nanos at) const {
  return std::max({latest_end(kServers, at), latest_end(kKeyLosses, at),
                   latest_end(setup_.process_of(client), at)});
}

Nanos Calm::path_disturbed_until(ActorId client, NodeId node, Nanos at) const {
  return std::max(paths_.latest_end(OverlapIndex::key_of(0, node), at + 1),
                  paths_.latest_end(OverlapIndex::key_of(setup_.process_of(client), node), at + 1));
}

}  // namespace holdfast::check
