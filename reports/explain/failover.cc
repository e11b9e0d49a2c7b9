#include "reports/explain/failover.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "reports/check/record/effects.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

// Returns the master that the promoted replica replaces, or 0 if it is unknown.
NodeId master_before(const Record& record, EventIndex promoted) {
  // The replica's initial master is also the address of its replication group.
  NodeId address = 0;
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (node.node == record.event(promoted).node) address = node.replica_of;
  }

  // Follow the earlier failovers of that group.
  NodeId master = address;
  for (EventIndex i = 0; i < promoted; ++i) {
    const Event& e = record.event(i);
    if (e.is(Kind::master_changed) && e.address() == address) master = e.node;
  }
  return master;
}

bool is_paused_or_down(const Record& record, NodeId node, EventIndex at) {
  return is_active(record, {Kind::node_crashed, 0, node}, at) ||
         is_active(record, {Kind::node_paused, 0, node}, at);
}

// The Sentinels that could not reach a running master, and the responsible faults.
struct IsolatedMaster {
  NodeId master = 0;
  std::set<std::string> sentinels = {};
  std::set<std::uint32_t> faults = {};
};

// Finds the earlier faults on links between Sentinels and the master that a promotion replaced.
// Finds none if that master was paused or down, which explains the promotion by itself.
IsolatedMaster find_isolated_master(const Record& record, EventIndex promoted) {
  IsolatedMaster found{master_before(record, promoted)};
  if (found.master == 0 || is_paused_or_down(record, found.master, promoted)) return found;

  for (EventIndex i = 0; i < promoted; ++i) {
    const Event& e = record.event(i);
    const bool cuts_off_master =
        e.is(Kind::fault_fired, Kind::hosts_separated) && e.peer() == found.master;
    if (!cuts_off_master || !is_sentinel(record, e.node)) continue;
    found.faults.insert(static_cast<std::uint32_t>(e.fault_number()));
    found.sentinels.insert(record.node(e.node));
  }
  return found;
}

std::string describe_sentinels(const std::set<std::string>& names) {
  return fmt::format("Sentinel{} {}", names.size() == 1 ? "" : "s",
                     listed({names.begin(), names.end()}));
}

// Returns the first promotion of one of `nodes` after `index`, or kNoEvent.
EventIndex next_promotion(const Record& record, const std::vector<NodeId>& nodes,
                          EventIndex index) {
  EventIndex first = kNoEvent;
  for (const NodeId node : nodes) {
    first = std::min(first, record.next({Kind::node_promoted, 0, node}, index));
  }
  return first;
}

// Names what a demoted master loses of the grant when it resynchronizes with its new master: the
// "key" or its "last renewals". Returns nullopt if it loses neither.
std::optional<std::string_view> lost_in_resync(const Record& record, const Grant& grant,
                                               EventIndex demoted) {
  const Event& e = record.event(demoted);
  const StoredKey* own = record.own_key_at(e.node, grant, demoted);
  const StoredKey* on_new_master = record.own_key_at(e.master(), grant, demoted);
  if (own == nullptr) return std::nullopt;

  // If both have the key, a client may have renewed it here after the new master's last update.
  if (on_new_master != nullptr) {
    const EventIndex renewed = record.deadline_before(*own, demoted).opened;
    const EventIndex replicated = record.deadline_before(*on_new_master, demoted).opened;
    if (record.event(renewed).actor != 0 && renewed > replicated) return "last renewals";
    return std::nullopt;
  }

  // Only the demoted master has the key. It counts as lost if the resync is what removed it.
  if (!own->removed.happened()) return std::nullopt;
  const Event& end = record.event(own->removed.event);
  if (end.is(Kind::key_dropped) && end.drop_cause() == history::DropCause::resync) return "key";
  return std::nullopt;
}

// Returns true if a replica's pause affected the promotion of one of `masters`. For a manual
// promotion only the promoted replica matters, whereas Sentinel could have chosen any replica. The
// pause is irrelevant if replication was stalled anyway.
bool missing_at_promotion(const Record& record, const std::vector<NodeId>& masters,
                          EventIndex pause) {
  const NodeId replica = record.event(pause).node;
  const EventIndex promoted = next_promotion(record, masters, pause);
  if (promoted >= end_of_effect(record, pause)) return false;  // No promotion during the pause.
  const bool chosen = record.event(promoted).node == replica || fault_behind(record, promoted) == 0;
  return chosen && !is_active(record, {Kind::replication_held, 0, replica}, promoted);
}

// Adds the event if it is a delay between one of `masters` and its old master, whose messages were
// still under way at the promotion.
void add_replication_delay(Chain& chain, const Record& record, const std::vector<NodeId>& masters,
                           EventIndex index) {
  const Event& e = record.event(index);
  if (!e.is(Kind::fault_fired) || e.symptom() != history::Symptom::slow_replies) return;
  const EventIndex promoted = next_promotion(record, masters, index);
  if (promoted == kNoEvent || e.peer() == 0) return;

  const Event& promotion = record.event(promoted);
  const EventIndex end = end_of_effect(record, index);
  const bool has_drained =
      end < promoted && promotion.at - record.event(end).at > record.event(end).drain_time();
  const std::set stream{master_before(record, promoted), promotion.node};
  if (has_drained || stream != std::set{e.node, e.peer()}) return;
  chain.add_effects({index}, weight::kFault,
                    fmt::format("replication to {} was delayed", record.node(promotion.node)));
}

}  // namespace

bool is_sentinel(const Record& record, NodeId node) {
  return std::ranges::count(record.history.setup.nodes, node, &history::NodeSetup::node) == 0;
}

// Adds a step for the promotion, and attributes it to the faults that led to it.
void add_promotion(Chain& chain, const Record& record, EventIndex promoted, int weight,
                   std::string text) {
  if (promoted == kNoEvent) return;
  if (text.empty()) text = describe(record, record.event(promoted));

  // If no fault promoted the replica directly, Sentinel did. Name any partition that misled it.
  if (fault_behind(record, promoted) == 0) {
    const IsolatedMaster why = find_isolated_master(record, promoted);
    if (!why.faults.empty()) {
      text += fmt::format("; {} could not reach {}", describe_sentinels(why.sentinels),
                          record.node(why.master));
      return chain.add_caused_by(why.faults, promoted, weight, std::move(text));
    }
  }

  chain.add_effects({promoted}, weight, std::move(text));
}

// Explains how `nodes` became masters before `index`, and why they may have missed writes.
void add_failover(Chain& chain, const Record& record, const std::vector<NodeId>& nodes,
                  EventIndex index) {
  // Add each node's last promotion, and the redirection of clients to it.
  std::vector<NodeId> old_masters;
  for (const NodeId node : nodes) {
    add_promotion(chain, record, record.previous({Kind::node_promoted, 0, node}, index),
                  weight::kIndirect);
    const EventIndex redirected = record.previous({Kind::master_changed, 0, node}, index);
    if (redirected == kNoEvent) continue;
    chain.add(redirected, weight::kContext);
    old_masters.push_back(record.event(redirected).address());
  }
  if (old_masters.empty()) return;

  std::vector<NodeId> replicas;
  for (const history::NodeSetup& server : record.history.setup.nodes) {
    if (contains(old_masters, server.replica_of)) replicas.push_back(server.node);
  }

  // Add each failure of an old master, and each fault that left one of its replicas behind at the
  // promotion. Any lagging replica is a cause, because it could have been promoted with the key.
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    const bool master_failed =
        e.is(Kind::node_crashed, Kind::node_paused) && contains(old_masters, e.node);
    const bool stalled = e.is(Kind::replication_held) &&
                         next_promotion(record, nodes, i) <= end_of_effect(record, i);
    const bool paused = e.is(Kind::node_paused) && missing_at_promotion(record, nodes, i);
    const bool replica_lagged = (stalled || paused) && contains(replicas, e.node);
    if (master_failed || replica_lagged) chain.add_effect(i, weight::kFault);
    add_replication_delay(chain, record, nodes, i);
  }
}

// Finds the lock's masters that were demoted between the acquire and `index`, and adds those whose
// resync discarded the grant's key or renewals.
void add_demotions(Chain& chain, const Record& record, const Grant& grant, EventIndex index) {
  for (EventIndex i = grant.returned.event; i < index; ++i) {
    // Consider only each node's last demotion, and only if clients were still directed to the node.
    const Event& e = record.event(i);
    if (!e.is(Kind::node_demoted) || record.next({e.kind, 0, e.node}, i) < index) continue;
    if (!contains(record.masters(*grant.setup, i), e.node)) continue;
    const auto lost = lost_in_resync(record, grant, i);
    if (!lost) continue;

    chain.add_effects({i}, weight::kKeyLoss,
                      fmt::format("{}: the resync from {} discarded {}'s {}", describe(record, e),
                                  record.node(e.master()), record.actor(grant.actor), *lost));
    chain.mark_failover(i);

    // Also add the promotion that the demotion reverted, if there was one.
    add_promotion(chain, record, record.previous({Kind::node_promoted, 0, e.node}, i),
                  weight::kFault);
  }
}

// Returns the link_down event of each link from the client to a Sentinel that is down at `index`.
std::vector<EventIndex> sentinel_partitions(const Record& record, history::ActorId client,
                                            EventIndex index) {
  std::vector<EventIndex> partitions;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    const bool on_link = e.kind == Kind::link_down || e.kind == Kind::link_up;
    if (!on_link || e.actor != client || !is_sentinel(record, e.node)) continue;

    // Each change of a link replaces its earlier state.
    std::erase_if(partitions, [&](EventIndex cut) { return record.event(cut).node == e.node; });
    if (e.kind == Kind::link_down) partitions.push_back(i);
  }
  return partitions;
}

// Adds one step that names the Sentinels that the client cannot reach, or nothing if there are
// none.
void add_sentinel_partitions(Chain& chain, const Record& record, history::ActorId client,
                             EventIndex index) {
  const std::vector<EventIndex> partitions = sentinel_partitions(record, client, index);
  std::set<std::string> sentinels;
  for (const EventIndex cut : partitions) {
    sentinels.insert(record.node(record.event(cut).node));
  }
  chain.add_effects(partitions, weight::kFault,
                    fmt::format("{} could not reach {} to discover the new master",
                                record.actor(client), describe_sentinels(sentinels)));
}

// Returns the outages of the masters' replicas at `end`, if they made the lock's WAIT fail.
std::vector<EventIndex> replica_outages(const Record& record, const Grant& grant,
                                        const std::vector<NodeId>& masters, EventIndex end) {
  const auto needed = static_cast<std::size_t>(grant.setup->replicas);
  if (needed == 0) return {};
  std::vector<NodeId> available;
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (contains(masters, node.replica_of)) available.push_back(node.node);
  }

  // A replica cannot acknowledge writes while it is paused, down or cut off from its master.
  const std::vector<NodeId> replicas = available;
  std::vector<EventIndex> outages;
  for (EventIndex i = 0; i < end; ++i) {
    const Event& e = record.event(i);
    if (!e.is(Kind::node_paused, Kind::node_crashed, Kind::replication_held)) continue;
    if (!contains(replicas, e.node) || end_of_effect(record, i) < end) continue;
    outages.push_back(i);
    std::erase(available, e.node);
  }

  return available.size() < needed ? outages : std::vector<EventIndex>();
}

}  // namespace holdfast::report
