// Explains failovers: why a replica was promoted, and why it lacked a key or a renewal.
#pragma once

#include <string>
#include <vector>

#include "reports/check/record/record.h"
#include "reports/explain/chain.h"
#include "reports/explain/text.h"

namespace holdfast::report {

// Returns true if Setup::nodes does not list the node, which makes it a Sentinel.
bool is_sentinel(const Record& record, history::NodeId node);

// Adds a promotion and its reason, which is either a fault or a partition between the Sentinels and
// the master. A non-empty `text` replaces the event's standard description.
void add_promotion(Chain& chain, const Record& record, EventIndex promoted, int weight,
                   std::string text = "");

// Adds the last failover to each of `nodes` before `index`, including the old master's failure and
// any stalled replication.
void add_failover(Chain& chain, const Record& record, const std::vector<history::NodeId>& nodes,
                  EventIndex index);

// Adds each demotion of a master whose resync discarded the grant's key or renewals. This happens,
// for example, when Sentinel reverts a manual promotion.
void add_demotions(Chain& chain, const Record& record, const Grant& grant, EventIndex index);

// Returns the partitions between `client` and Sentinels that are still active at `index`.
std::vector<EventIndex> sentinel_partitions(const Record& record, history::ActorId client,
                                            EventIndex index);
// Adds those partitions to the chain as one step.
void add_sentinel_partitions(Chain& chain, const Record& record, history::ActorId client,
                             EventIndex index);

// Returns the effects, active at `end`, that left too few replicas to acknowledge the grant's
// renewals. The result is empty if enough replicas were available or the lock does not use WAIT.
std::vector<EventIndex> replica_outages(const Record& record, const Grant& grant,
                                        const std::vector<history::NodeId>& masters,
                                        EventIndex end);

}  // namespace holdfast::report
