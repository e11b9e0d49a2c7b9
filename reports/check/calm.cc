#include "reports/check/calm.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "reports/check/reachability.h"

namespace holdfast::check {
namespace {

constexpr Nanos kOneSecond = 1'000'000'000;
constexpr Nanos kForGood = INT64_MAX / 2;  // Leaves room for additions.
constexpr std::int64_t kHarmlessDriftPpm = 20'000;

}  // namespace

Nanos longest_stall(const history::LockSetup& lock) {
  constexpr Nanos kPolls = 4;  // Matters only if the retry interval is close to the TTL.
  return std::max(lock.ttl * 5 / 2, lock.ttl + kPolls * lock.poll) + lock.min_hold +
         lock.restart_delay;
}

// Pairs the events that begin and end each disturbance.
class Calm::Builder {
 public:
  Builder(Calm& calm, const history::History& history) : calm_(calm) {
    reach_.reset(history);
    for (const history::LockSetup& lock : history.setup.locks) {
      if (lock.request_timeout > 0) {
        overdue_after_ = std::min(overdue_after_, lock.request_timeout / 2);
      }
    }
    for (const history::NodeSetup& node : history.setup.nodes) {
      if (node.guarded) guarded_ = node.node;
      if (node.replica_of == 0) masters_.nodes.push_back(node.node);
    }
    for (const NodeId master : masters_.nodes) replicas_.push_back(reach_.replicas(master));
  }

  void apply(const Event& event) {
    if (event.node != 0 && event.node == guarded_) return;  // It delays only the application.
    if (event.is(Kind::fault_fired, Kind::fault_ended)) return apply_fault(event);
    if (event.changes_clock()) return apply_clock(event);
    if (event.is(Kind::command_executed) && event.at - event.sent_at() > overdue_after_) {
      return add(event.actor, true, {event.sent_at(), event.at});
    }
    if (!event.disrupts_process() && !event.changes_topology()) return;
    if (event.is(Kind::node_started) && event.incarnation() <= 1) return;

    add(event.actor, event.node != 0, {event.at, event.at});
    apply_state(event);
    if (calm_.has_replicas_ && reach_.apply(event)) apply_roles(event);
  }

  void finish() {
    for (const auto& [state, open] : open_) {
      add(std::get<ActorId>(state), std::get<2>(state) != 0, {open.since, kForGood});
    }
  }

  // `on_network` is false for a fault within a client's process.
  void add(ActorId client, bool on_network, Interval time) {
    const Nanos reconnect = (calm_.has_replicas_ ? 15 : 5) * kOneSecond;
    calm_.index_.add(calm_.setup_.process_of(client), time);
    calm_.index_.add(kEveryone, time);
    calm_.index_.add(kRecovery, {time.begin, time.end + (on_network ? reconnect : 0)});
  }

 private:
  // The kind of the event that begins a disturbance, its client, its node, and a further detail.
  using State = std::tuple<Kind, ActorId, std::uint32_t, std::int64_t>;
  struct Open {
    Nanos since = 0;
    int depth = 0;
  };

  // Begins or ends a state. If it `nests`, it lasts until it has ended as often as it began.
  void update(const State& state, bool begins, Nanos at, bool nests = false) {
    if (begins) {
      Open& open = open_.try_emplace(state, Open{at}).first->second;
      open.depth = nests ? open.depth + 1 : 1;
      return;
    }
    const auto found = open_.find(state);
    if (found == open_.end() || --found->second.depth > 0) return;
    add(std::get<ActorId>(state), std::get<2>(state) != 0, {found->second.since, at});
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

    add(0, true, {event.at, event.at});
    const history::Symptom symptom = event.symptom();
    if (symptom == history::Symptom::partitioned || symptom == history::Symptom::slow_replies) {
      update(state, true, event.at, true);
    }
  }

  void apply_clock(const Event& event) {
    const std::int64_t change = std::clamp(event.clock_change(), -kForGood / 2, kForGood / 2);
    clocks_differ_ = clocks_differ_ || event.node != 0;
    if (event.is(Kind::clock_rate)) {
      const State state{Kind::clock_rate, event.actor, event.node, 0};
      return update(state, std::abs(change) > kHarmlessDriftPpm, event.at);
    }
    // A clock that is wrong from the start has not stepped.
    if (event.at > 0) add(event.actor, event.node != 0, {event.at, event.at + std::abs(change)});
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
  Reachability reach_;
  history::LockSetup masters_;  // A lock on all addresses, to ask `reach_` about them.
  std::vector<int> replicas_;   // How many each of them has at the start.
  Nanos overdue_after_ = kBackgroundGrace;
  NodeId guarded_ = 0;
  bool clocks_differ_ = false;
  std::map<State, Open> open_;
};

Calm::Calm(const history::History& history) : setup_(history.setup) {
  has_replicas_ =
      std::ranges::any_of(setup_.nodes, [](auto& node) { return node.replica_of != 0; });

  Builder builder(*this, history);
  const bool has_fault_record = setup_.excerpt_of.empty() && setup_.world != history::World::log &&
                                setup_.world != history::World::jepsen;
  if (!has_fault_record) builder.add(0, true, {0, kForGood});
  for (const Event& event : history.events) builder.apply(event);
  builder.finish();
  index_.build();
}

Nanos Calm::settling_time(const history::LockSetup& lock) const {
  return lock.ttl + lock.restart_delay + (has_replicas_ ? 20 : 10) * kOneSecond;
}

// Returns the latest end of the client's disturbances that began by `at`, or INT64_MIN.
Nanos Calm::disturbed_until(ActorId client, Nanos at) const {
  return std::max(index_.latest_end(kServers, at + 1),
                  index_.latest_end(setup_.process_of(client), at + 1));
}

}  // namespace holdfast::check
