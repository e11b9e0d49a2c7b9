// Decides what the history records about a run's traffic, which is too large to be a part of it.
#pragma once

#include "reports/history/history.h"
#include "scenarios/src/model/model.h"
#include "scenarios/src/traffic/misuse.h"

namespace holdfast::traffic {

// Becomes an event of the kind pattern_seen, requests_collided or work_stopped.
struct Conclusion {
  history::Kind kind;
  Misuse misuse;
};

// Returns the leads, the collision if there was harm, and the stall if there was one.
std::vector<Conclusion> conclude(const model::Scenario& scenario, const history::History& history,
                                 const Traffic& traffic);

// Returns when the last fault that has fired is over, or kNever. Latency and a wrong clock need not
// end.
Nanos healed_at(const model::Scenario& scenario, const history::History& history);

// Replaces the bytes in the messages of services by their statements, and masks secrets.
void describe_messages(const model::Scenario& scenario, const Traffic& traffic,
                       history::History& history);

}  // namespace holdfast::traffic
