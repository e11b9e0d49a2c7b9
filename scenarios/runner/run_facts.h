// Run facts: what one run's history says beside its invariants, for the sentence that sums many
// runs up.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "reports/check/verdict.h"
#include "reports/history/history.h"

namespace holdfast::runner {

// Servers with replicas that are dead at the run's end; none when any replica became a master.
std::vector<history::NodeId> dead_masters(const history::History& history);

// Replicas that had a lock's key when they were promoted.
std::vector<history::NodeId> promoted_with_lock(const history::History& history);

// Clients that were inside when `until` ended the run: what would have come later was not tried.
std::set<history::ActorId> inside_at_the_end(const history::History& history);

// "; A never got the lock jobs/42: no_replica_ack": what waits for A to be inside never happened.
std::string who_failed(const history::History& history, const check::Judgement& judgement);

}  // namespace holdfast::runner
