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

}  // namespace

bool is_sentinel(const Record& record, NodeId node) {
  return std::ranges::count(record.history.setup.nodes, node, &history::NodeSetup::node) == 0;
}

void add_promotion(Chain& chain, const Record& record, EventIndex promoted, int weight,
                   const std::string& text) {
  if (promoted == kNoEvent) return;
  chain.add_effects({promoted}, weight,
                    text.empty() ? describe(record, record.event(promoted)) : text);
}

void add_failover(Chain& chain, const Record& record, const std::vector<NodeId>& nodes,
                  EventIndex index) {
  // Add each node's last promotion, and the redirection of clients to it.
  for (const NodeId node : nodes) {
    add_promotion(chain, record, record.previous({Kind::node_promoted, 0, node}, index),
                  weight::kIndirect);
    chain.add(record.previous({Kind::master_changed, 0, node}, index), weight::kContext);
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

void add_sentinel_partitions(Chain& chain, const Record& record, history::ActorId client,
                             EventIndex index) {
  std::vector<EventIndex> partitions;
  std::set<std::string> sentinels;
  for (EventIndex i = 0; i < index; ++i) {
    const Event& e = record.event(i);
    const bool is_cut = e.is(Kind::link_down) && e.actor == client && is_sentinel(record, e.node);
    if (!is_cut || end_of_effect(record, i) < index) continue;
    partitions.push_back(i);
    sentinels.insert(record.node(e.node));
  }
  chain.add_effects(partitions, weight::kFault,
                    fmt::format("{} could not reach Sentinel{} {} to discover the new master",
                                record.actor(client), sentinels.size() == 1 ? "" : "s",
                                listed({sentinels.begin(), sentinels.end()})));
}

}  // namespace holdfast::report
