#include "tests/lockcore/random/reachability.h"

#include <algorithm>
#include <utility>

namespace holdfast::check {

namespace {
constexpr std::uint8_t kCrashed = 1, kPaused = 2;  // Bits of down_.
}  // namespace

// Sizes the tables for `history`, and clears the effects of all faults.
void Reachability::reset(const history::History& history) {
  nodes_ = history.nodes.size();
  paused_.assign(history.actors.size(), 0);
  down_.assign(nodes_, 0);
  restarted_.assign(nodes_, -1);
  clock_behind_.assign(nodes_, 0);
  stalled_.clear();
  delayed_.clear();
  links_.assign(history.actors.size() * nodes_, Link());
  max_delay_ = history.setup.locks.empty() ? 0 : history.setup.locks[0].request_timeout / 2;
  undiscovered_.assign(links_.size(), 0);

  // Every node serves its own address, and has the role that the setup gives it.
  master_.assign(nodes_, 0);
  moved_to_.clear();
  node_at_.resize(nodes_);
  for (std::size_t node = 0; node < nodes_; ++node) node_at_[node] = static_cast<NodeId>(node);
  for (const auto& node : history.setup.nodes) {
    if (node.node < nodes_) master_[node.node] = node.replica_of;
  }
}

// Sets or clears the bits of `flag`. Returns true if that changed anything.
bool Reachability::set(std::uint8_t& flags, std::uint8_t flag, bool on) {
  const auto before = flags;
  flags = static_cast<std::uint8_t>(on ? flags | flag : flags & ~flag);
  return flags != before;
}

// Updates the state of the process, node or link that the event names. Returns true if it changed.
bool Reachability::apply(const Event& event) {
  HOLDFAST_CHECK(event.node < nodes_ && event.actor < paused_.size());
  switch (event.kind) {
    case Kind::process_paused:
    case Kind::process_resumed:
      return set(paused_[event.actor], static_cast<std::uint8_t>(1U << scope_index(event)),
                 event.kind == Kind::process_paused);
    case Kind::process_crashed:
      return set(paused_[event.actor], 0b111, false);  // A crash ends the pauses of all scopes.

    case Kind::node_crashed:
      return set(down_[event.node], kCrashed, true);
    case Kind::clock_stepped:
    case Kind::clock_rate:
      return event.clock_change() < 0 && set(clock_behind_[event.node], 1, true);
    case Kind::node_started:
      if (event.incarnation() > 1) restarted_[event.node] = event.at;
      return set(down_[event.node], kCrashed | kPaused, false);
    case Kind::node_paused:
      return set(down_[event.node], kPaused, true);
    case Kind::node_resumed:
      return set(down_[event.node], kPaused, false);

    case Kind::fault_fired:
      if (event.symptom() != history::Symptom::slow_replies || event.peer() == 0) return false;
      delayed_.push_back({event.node, event.peer()});
      return true;
    case Kind::replication_held:
      stalled_.push_back({event.node, event.master()});
      return true;
    case Kind::replication_resumed:
      return std::erase_if(stalled_, [&event](const Stream& stream) {
               return event.master() == 0 ? stream.replica == event.node
                                          : stream.is_between(event.node, event.master());
             }) > 0;

    case Kind::command_executed:
      return set(undiscovered_[event.actor * nodes_ + event.node], 1, false);
    case Kind::link_down:
    case Kind::link_up:
    case Kind::node_impaired:
      return apply_link(event);
    default:
      return apply_role(event);
  }
}

// Applies a partition or an impairment. Impairments add up, and one without a known short delay
// counts as just too slow.
bool Reachability::apply_link(const Event& event) {
  Link& link = links_[event.actor * nodes_ + event.node];
  if (event.kind == Kind::node_impaired) {
    const Nanos delay =
        event.delay() > 0 && event.delay() <= max_delay_ ? event.delay() : max_delay_ + 1;
    link.delay = std::max<Nanos>(0, link.delay + (event.impaired() ? delay : -delay));
    return true;
  }
  const bool down = event.kind == Kind::link_down;
  return std::exchange(link.partitioned, down) != down;
}

// Applies a promotion, a demotion, a failover or a slot migration. Ignores all other events.
bool Reachability::apply_role(const Event& event) {
  switch (event.kind) {
    case Kind::node_promoted:
      master_[event.node] = 0;
      return true;
    case Kind::node_demoted:
      if (event.master() > 0 && event.master() < nodes_) {
        master_[event.node] = event.master();
      }
      return true;
    case Kind::master_changed:
    case Kind::slot_moved:
      if (event.address() > 0 && event.address() < nodes_) {
        if (event.is(Kind::master_changed)) node_at_[event.address()] = event.node;
        if (event.is(Kind::slot_moved)) moved_to_[event.resource] = event.address();
      }

      // Every client has yet to discover this node.
      for (std::size_t at = event.node; at < undiscovered_.size(); at += nodes_) {
        undiscovered_[at] = 1;
      }
      return true;
    default:
      return false;
  }
}

int Reachability::replicas(NodeId master) const {
  int count = 0;
  for (std::size_t node = 1; node < nodes_; ++node) {
    const auto is_its = [&](const Stream& stream) {
      return stream.is_between(static_cast<NodeId>(node), master);
    };
    const bool held =
        std::ranges::any_of(stalled_, is_its) || std::ranges::any_of(delayed_, is_its);
    const bool prompt = down_[node] == 0 && !held && is_link_up(0, static_cast<NodeId>(node));
    if (master_[node] == master && prompt) ++count;
  }
  return count;
}

}  // namespace holdfast::check
