// Narrows the faults of a run to what they have really done, as History::exchanges shows it. A
// fault that touched none of a process's messages or connections cannot excuse that process.
#pragma once

#include "reports/check/contract/run.h"
#include "reports/history/history.h"

namespace holdfast::check {

// Sets run.exchanges, and the victims of the faults on links and servers. A fault on a link then
// begins with the first exchange that it touched, and is removed if there is none. The faults of a
// live run stay as they are. The caller must sort run.faults afterwards.
void add_traffic_evidence(const history::History& history, contract::Run& run);

// Returns false if the history shows that `process` was not waiting for a server at the time `at`.
bool may_await_reply(const history::History& history, history::ActorId process, history::Nanos at);

}  // namespace holdfast::check
