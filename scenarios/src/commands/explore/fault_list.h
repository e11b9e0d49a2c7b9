// Builds the "faults" of a random trial, and draws their targets, triggers and durations.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/src/commands/explore/draw.h"
#include "scenarios/src/commands/explore/random_faults.h"

namespace holdfast::explore {

// When a fault is injected. Related faults share a trigger.
struct Trigger {
  std::string on = {};  // A failpoint as JSON, or empty for the start of the run.
  std::int64_t ms = 0;  // Delay after `on`.
};

struct FaultList {
  Draw& draw;
  const model::Scenario& scenario;
  const Workload& workload;
  const FaultFilter& filter;
  std::int64_t ttl = to_ms(scenario.lock.options.ttl);
  Trigger burst = {};                   // Starts a period with a higher fault rate.
  std::vector<std::string> added = {};  // JSON objects.

  // Adds `fault` (JSON members), to be injected `by` ms after `when`, if the filter allows it.
  void add(std::string_view fault, const Trigger& when, std::int64_t by = 0);
  void add(std::string_view fault) { add(fault, random_trigger()); }
  // Adds a fault that lasts for span(). Favours the failpoints of the client `near`, if given.
  void add_lasting(std::string_view fault, std::string_view near = {});

  // Returns a uniformly random time, a time during the burst, or a failpoint. Favours the
  // failpoints of the client `near`, if given.
  Trigger random_trigger(std::string_view near = {});
  Trigger at_failpoint(std::string_view name);   // At or after a random failpoint of the client.
  Trigger while_holding(std::string_view name);  // Within one TTL after the client acquires.

  std::string client() { return draw.name(workload.names); }
  std::string server();                // Favours the masters that store the lock.
  const model::ServerSpec* replica();  // Returns null if there is none.
  // Returns a duration in ms. Favours values near the timeouts of the lock and the servers.
  std::int64_t span();
};

}  // namespace holdfast::explore
