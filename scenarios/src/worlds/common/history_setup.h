// Translates a scenario into the ids and the Setup that a history uses.
#pragma once

#include <vector>

#include <holdfast/env.h>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"

namespace holdfast::worlds {

// Fills in the names and setup of an empty history. Ids count from 1 in
// file order. Nodes are the servers, then the guarded resources' server, then the Sentinels.
// Resources are the locks, then the guarded resources.
void init_history(const model::Scenario& scenario, history::World world, history::History& history);

// Returns events for the configured initial clock offsets and drifts. `names` must have been
// initialized by init_history().
std::vector<history::Event> clocks_at_start(const model::Scenario& scenario,
                                            const history::History& names);

// Returns the endpoints of the lock's nodes, including their Sentinels.
std::vector<Endpoint> addresses(const model::Scenario& scenario);

}  // namespace holdfast::worlds
