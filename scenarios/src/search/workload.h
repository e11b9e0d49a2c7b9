// Generates the clients of a trial. Durations are in proportion to the lock's TTL.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/src/model/model.h"
#include "scenarios/src/search/draw.h"

namespace holdfast::search {

struct Workload {
  std::vector<model::ClientSpec> clients = {};
  std::vector<std::string> keys = {};  // The lock keys.
  std::int64_t active_ms = 0;          // About how long the clients run without faults.
  std::int64_t until_ms = 0;           // The time limit of the run. It may overflow a Duration.
};

// Durations are drawn in whole milliseconds.
using Ms = std::chrono::milliseconds;
inline std::int64_t to_ms(Duration duration) { return duration / Ms(1); }

// Returns about how long an automatic failover takes in ms, or 0 if there can be none.
std::int64_t failover_ms(const model::Scenario& scenario);

// Returns true if a workload may contain readers. They cannot use permits or fencing tokens.
bool has_read_mode(const model::Scenario& scenario);
// Returns how long a generated client sleeps before it repeats a failed acquire. This grows with
// the TTL, so that the number of calls in a run does not.
Duration pause_between_calls(const model::Scenario& scenario);
// Returns a step that waits this long for `key`. It repeats the call if the lock may make only one
// attempt.
model::Step acquire_step(const model::Scenario& scenario, const std::string& key, Ms wait);
// Returns `name` for a further client, with a suffix if one of `clients` or a server has it.
std::string unused_name(const model::Scenario& scenario,
                        const std::vector<model::ClientSpec>& clients, std::string name);

// Returns two to four contending clients that use the operations which the lock supports.
Workload random_workload(const model::Scenario& scenario, Draw& draw);
// Appends a last round in which every client takes the lock after the faults have long ended. A
// lock that a fault has left stuck then violates `progress`.
void add_epilogue(Workload& workload, const model::Scenario& scenario);
// Adds a client that does nothing before the epilogue. It stands in for one that crashes for good.
void add_newcomer(Workload& workload);
// Returns `workload` with the same steps, but random start times and durations.
Workload with_random_timing(Workload workload, std::int64_t ttl_ms, Draw& draw);

}  // namespace holdfast::search
