// The clients of a trial, and the steps that all of them share.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::plan {

// The lock keys of generated clients. Neither is a part of the other, so the keys that a library
// derives from them cannot collide.
inline constexpr const char *kFirstKey = "job", *kSecondKey = "report";

// The name of the new client in an epilogue.
inline constexpr const char* kLastClient = "Z";

struct Workload {
  std::vector<model::ClientSpec> clients = {};
  std::vector<std::string> keys = {};  // The lock keys.
  std::int64_t active_ms = 0;          // About how long the clients run without faults.
  std::int64_t until_ms = 0;           // The time limit of the run. It may overflow a Duration.
  bool makes_every_poll = false;       // No waiter sleeps, whatever Subject::shortcuts says.
  bool has_fast_network = false;       // Each message takes model::kFastLatency.
};

// Durations are drawn in whole milliseconds.
using Ms = std::chrono::milliseconds;
inline std::int64_t to_ms(Duration duration) { return duration / Ms(1); }

// Returns after how long Sentinel or Redis Cluster takes a silent master for dead, or else 0.
Duration detection_time(const model::Scenario& scenario);
// Returns about how long an automatic failover takes in ms, or 0 if there can be none.
std::int64_t failover_ms(const model::Scenario& scenario);

// Returns true if a workload may contain readers. They cannot use permits or fencing tokens.
bool has_read_mode(const model::Scenario& scenario);
bool is_election(const model::Scenario& scenario);
// Returns how long a generated client sleeps before it repeats a failed acquire. This grows with
// the TTL, so that the number of calls in a run does not.
Duration pause_between_calls(const model::Scenario& scenario);
// Returns a step that waits this long for `key`. It repeats the call if the lock may make only one
// attempt.
model::Step acquire_step(const model::Scenario& scenario, const std::string& key, Ms wait);
// Like acquire_step(), but sets the wait on an existing acquire or acquire_all step.
model::Step with_wait(model::Step acquire, Ms wait, const model::Scenario& scenario);
// Returns a read of each guarded resource. A workload with independent keys must have these under
// one of them, or else all of its keys would count as guarding those resources together.
std::vector<model::Step> reads_of_all(const model::Scenario& scenario);
inline model::Step timed_step(model::Step::Kind kind, std::int64_t ms) {
  return {.kind = kind, .duration = Ms(ms)};
}
// Returns `name` for a further client, with a suffix if one of `clients` or a server has it.
std::string unused_name(const model::Scenario& scenario,
                        const std::vector<model::ClientSpec>& clients, std::string name);

// Appends a last round, long after the faults have ended, in which every client takes the lock, and
// so does a new one. A lock that a fault has left stuck then violates `progress`, whether the
// damage is in a process or on a server.
void add_epilogue(Workload& workload, const model::Scenario& scenario);

}  // namespace holdfast::plan
