// Collects the faults of a random trial, and draws their targets, triggers and durations.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/src/plan/draw.h"
#include "scenarios/src/plan/fault_filter.h"
#include "scenarios/src/plan/workload.h"

namespace holdfast::plan {

struct FaultList {
  Draw& draw;
  const model::Scenario& scenario;
  const Workload& workload;
  const FaultFilter& filter;
  std::int64_t ttl = to_ms(scenario.lock.options.ttl);
  model::Trigger burst = {.at = Duration()};  // Starts a period with a higher fault rate.
  std::vector<model::FaultSpec> added = {};

  // Adds `fault`, to be injected at `when` and to last for `duration`. Does nothing if the filter
  // rejects the fault, or if the run ends first.
  void add(model::FaultSpec fault, model::Trigger when, std::optional<Duration> duration = {});
  void add(const model::FaultSpec& fault) { add(fault, random_trigger()); }
  // Adds a fault that lasts for span(). Favours the failpoints of the client `near`, if given.
  void add_lasting(const model::FaultSpec& fault, const std::string& near = {});

  // Returns a uniformly random time, a time during the burst, or a failpoint. Favours the
  // failpoints of the client `near`, if given.
  model::Trigger random_trigger(const std::string& near = {});
  // Returns a time at or after a random failpoint of the client.
  model::Trigger at_failpoint(const std::string& name);
  // Returns a time within one TTL after the client acquires.
  model::Trigger while_holding(const std::string& name);

  std::string client() { return workload.clients[draw.below(workload.clients.size())].name; }
  std::string server();                // Favours the masters that store the lock.
  const model::ServerSpec* replica();  // Returns null if there is none.
  // Returns a positive duration. Favours values near the timeouts of the lock and the servers.
  Duration span();
};

}  // namespace holdfast::plan
