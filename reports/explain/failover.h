// Explains failovers: which replica was promoted, and why it lacked a key or a renewal.
#pragma once

#include <string>
#include <vector>

#include "reports/check/record/record.h"
#include "reports/explain/chain.h"
#include "reports/explain/text.h"

namespace holdfast::report {

// Returns true if Setup::nodes does not list the node, which makes it a Sentinel.
bool is_sentinel(const Record& record, history::NodeId node);

// Adds a promotion, and its fault if it has one. A `text` replaces the standard description.
void add_promotion(Chain& chain, const Record& record, EventIndex promoted, int weight,
                   const std::string& text = "");

// Adds the last failover to each of `nodes` before `index`.
void add_failover(Chain& chain, const Record& record, const std::vector<history::NodeId>& nodes,
                  EventIndex index);

// Adds each demotion of a master whose resync discarded the grant's key or renewals. This happens,
// for example, when Sentinel reverts a manual promotion.
void add_demotions(Chain& chain, const Record& record, const Grant& grant, EventIndex index);

// Adds one step for the Sentinels that `client` cannot reach at `index`, if there are any.
void add_sentinel_partitions(Chain& chain, const Record& record, history::ActorId client,
                             EventIndex index);

}  // namespace holdfast::report
