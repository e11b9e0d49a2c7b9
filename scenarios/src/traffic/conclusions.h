// Summarizes a run's traffic as a few events for the history. The traffic itself is too large to be
// stored there.
#pragma once

#include <functional>

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/traffic/misuse.h"
#include "scenarios/src/traffic/tapped_run.h"

namespace holdfast::traffic {

// Becomes an event of the kind pattern_seen, requests_collided or work_stopped.
struct Conclusion {
  history::Kind kind;
  Misuse misuse;
};

// Returns the suspicious uses of a lock (see find_leads()), the colliding requests if the run had
// harm, and the stall if work stopped. `calm` returns the same seed's run without the faults that
// begin after the start. It is called only to confirm a stall or a missing TTL.
std::vector<Conclusion> conclude(const model::Scenario& scenario, const TappedRun& run,
                                 const std::function<TappedRun()>& calm);

// Returns the time at which all faults that fired have ended, or kNever if one is permanent.
// Permanent latency or a permanently wrong clock does not count.
Nanos healed_at(const model::Scenario& scenario, const history::History& history);

// Makes the history's messages readable: replaces the raw bytes sent to a service by the decoded
// statement or request.
void describe_messages(const model::Scenario& scenario, const Traffic& traffic,
                       history::History& history);

}  // namespace holdfast::traffic
