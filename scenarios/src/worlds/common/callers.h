// Several clients can be callers in one process. The servers, the network and the faults know only
// the process's first client.
#pragma once

#include <vector>

#include "reports/history/history.h"

namespace holdfast::worlds {

// Returns the other clients of the process whose first client is `process`, in file order.
std::vector<history::ActorId> callers_in(const history::Setup& setup, history::ActorId process);

// Repeats what happened to a process, its clock and its links for each of its other clients,
// because the checker and the explanations look these events up by client. Call it once, on the
// finished history.
void copy_events_to_callers(history::History& history);

}  // namespace holdfast::worlds
