// Rejects what etcd, ZooKeeper and PostgreSQL do not support.
#include <fmt/format.h>

#include "reports/check/vocabulary.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/read/read.h"

namespace holdfast::model {
namespace {

// Returns the part of the fault that only Redis supports, or an empty string.
std::string redis_only_part(const Scenario& scenario, const FaultSpec& fault) {
  if (fault.when.on && fault.when.on->point == Failpoint::command_sent) {
    return "failpoint \"command_sent\"";
  }

  // The guarded resources are always on Redis.
  if (fault.involves(scenario.guarded_server.name)) return "";
  if (!fault.is<Pause, Crash, Restart, Partition, Reset, Delay, Promote>()) {
    return fmt::format("the fault \"{}\"", kind_of(fault).name());
  }

  const auto* const crash = fault.as<Crash>();
  const auto* const restart = fault.as<Restart>();
  if ((crash && crash->persistence) || (restart && restart->persistence)) return "\"persistence\"";
  if (fault.is_orderly()) return "\"orderly\"";
  const auto* const promote = fault.as<Promote>();
  if (promote && promote->old_master_demoted_after) return "a demotion";
  if (promote && promote->replicas_follow_after) return "\"replicas_follow_after\"";
  if (restart && !restart->replica_of.empty()) return "a restart as a replica";

  const bool pauses_server = fault.is<Pause>() && !is_client(scenario, fault.target);
  return pauses_server && !scenario.elects_leader() ? "pausing a server" : "";
}

}  // namespace

void check_backend(const Value& document, const Scenario& scenario, Errors& errors) {
  const auto reject = [&](const Origin& origin, std::string_view what,
                          std::string_view fix = "remove it") {
    errors.add(origin, "{} is not supported with \"backend\": \"{}\"; {}", what, scenario.backend,
               fix);
  };

  // Only PostgreSQL supports "synchronous". It also supports "replica_of". All other server keys
  // are for Redis only.
  const Value& servers = *document.find("servers");
  for (const Member& server : servers.members) {
    for (const auto& [key, origin, value] : server.value.members) {
      const bool for_standby = key == "replica_of" || key == "synchronous";
      const bool suits_backend = for_standby && !scenario.elects_leader();
      const bool is_supported = scenario.is_redis() ? key != "synchronous" : suits_backend;
      if (!is_supported) reject(origin, '"' + key + '"');
    }
  }
  if (scenario.is_redis()) return;

  for (const std::string key : {"network", "cluster", "negative_controls"}) {
    if (const Value* value = document.find(key)) reject(value->origin, '"' + key + '"');
  }
  if (const Value* nodes = document.find("lock")->find("nodes")) reject(nodes->origin, "\"nodes\"");
  if (!errors.empty()) return;

  // Check the topology.
  if (scenario.elects_leader()) {
    if (scenario.servers.size() != 3) reject(servers.origin, "this topology", "list three servers");
  } else if (scenario.lock.nodes.size() != 1 || scenario.servers.size() > 2) {
    reject(servers.origin, "this topology", "list one primary and at most one standby");
  }

  for (const FaultSpec& fault : scenario.faults) {
    std::string part = redis_only_part(scenario, fault);
    if (part.empty() && !live_limitation(scenario, fault).empty()) part = fault.describe();
    if (!part.empty()) reject(fault.origin, part);
  }

  // The keys of these backends are not observed, so an expectation about them cannot be met.
  for (const check::CheckInfo& check : check::all_checks()) {
    const std::string name(check.name);
    if (check.needs(check::kServerKeys) && scenario.expect.contains(name)) {
      reject(document.find("expect")->origin, "the check \"" + name + '"');
    }
  }
}

}  // namespace holdfast::model
