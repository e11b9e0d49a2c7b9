// Injects the faults that an operator causes with Redis commands. All worlds share this code.
#pragma once

#include <functional>
#include <string>

#include <holdfast/redis_client.h>

#include "scenarios/src/faults/fault_injector.h"

namespace holdfast::faults {

struct Administrator {
  // Sends CLUSTER FAILOVER or SENTINEL FAILOVER. The failover itself happens later, or fails.
  Injection inject(const model::Failover& failover) const;
  // Opens the migration and moves the slot's keys with their remaining TTLs, as MIGRATE does. No
  // client command may execute during this call. Completes a migration that has no duration.
  Injection inject(const model::MigrateSlot& migration) const;
  // Completes the migration. It stays open if its target is no longer a responsive master.
  void heal(const model::MigrateSlot& migration) const;

  const model::Scenario& scenario;
  const ResolvedFault& fault;
  const ActiveFaults& active;
  FaultRecorder& recorder;
  // Runs a command on the named node. Returns an error reply if the node is down or paused.
  std::function<Reply(const std::string& node, const Command& command)> call;
};

}  // namespace holdfast::faults
