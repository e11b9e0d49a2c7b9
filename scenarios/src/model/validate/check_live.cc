// Finds the features that live runs do not support.
#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/read/read.h"
#include "scenarios/src/model/scale.h"

namespace holdfast::model {
namespace {

constexpr const char* kRemoveLive = R"(remove "live" from "worlds")";

void check_chains(const Scenario& scenario, Errors& errors) {
  for (const ServerSpec& server : scenario.servers) {
    const ServerSpec* const master = find_server(scenario, server.replica_of);
    if (master == nullptr || master->replica_of.empty()) continue;
    errors.add({server.origin,
                server.name + " is a chained replica, which is not supported in live mode",
                kRemoveLive});
  }
}

// Limits the number of processes, because each pair of them needs its own proxy link.
void check_mesh_size(const Scenario& scenario, Errors& errors) {
  constexpr std::size_t kMaxProcesses = 24;
  const std::size_t processes = scenario.servers.size() + scenario.sentinels.size();
  if (processes <= kMaxProcesses) return;
  for (const ServerSpec& server : scenario.servers) {
    if (server.monitor.sentinels.empty() && !scenario.cluster) continue;
    errors.add(server.origin, "a live run supports at most {} servers and sentinels, not {}",
               kMaxProcesses, processes);
    return;
  }
}

void check_driver_clocks(const Scenario& scenario, Errors& errors) {
  for (const ClientSpec& client : scenario.clients) {
    const bool is_skewed = client.clock_ppm != 0 || client.wall_offset != Duration::zero();
    if (!is_skewed || !client.process.empty() || driver_of(scenario, client) == nullptr) continue;
    errors.add({client.origin, R"(a client's "clock" in live mode is not supported with "driver")",
                "remove one of them"});
  }
}

void check_live_features(const Value& document, const Scenario& scenario, Errors& errors) {
  if (scenario.application) {
    const Value* const worlds = document.find("worlds");
    errors.add({(worlds != nullptr ? *worlds : document).origin, "an application cannot run live",
                R"(remove "worlds")"});
    return;
  }

  if (scenario.replication_lag) {
    errors.add({scenario.replication_lag->origin,
                "\"replication_lag\" is not supported in live mode",
                std::string("use a recurring partition between the master and the replica, or ") +
                    kRemoveLive});
  }

  if (constexpr std::size_t kMaxLiveClients = 64; scenario.clients.size() > kMaxLiveClients) {
    errors.add(scenario.clients[kMaxLiveClients].origin,
               "a live run supports at most {} clients, not {}", kMaxLiveClients,
               scenario.clients.size());
  }
  check_chains(scenario, errors);
  check_mesh_size(scenario, errors);
  check_driver_clocks(scenario, errors);

  for (const FaultSpec& fault : scenario.faults) {
    const std::string why = live_limitation(scenario, fault);
    if (!why.empty()) errors.add({fault.origin, why, kRemoveLive});
  }

  if (const auto refused = validate_scale(scenario, scenario.live_scale.value_or(1.0))) {
    const Value* scale = document.find("live_scale");
    errors.add(
        {scale == nullptr ? refused->origin : scale->origin, refused->message, refused->advice});
  }
}

// Returns why a scenario that does not ask for live runs gets none, or "" if it does get them.
std::string why_not_live(const Value& document, const Scenario& scenario) {
  Errors unsupported;
  check_live_features(document, scenario, unsupported);
  if (!unsupported.empty()) return unsupported.sorted().front().message;
  if (scenario.lists_worlds) return R"("worlds" does not list "live")";

  // These can run live, but that run might not test what the file describes.
  const std::string advice = R"(; list "live" in "worlds" to run it anyway)";
  const LatencySpec usual;
  if (scenario.latency.median > usual.median || scenario.latency.p99 > usual.p99) {
    return R"(a live run ignores "latency")" + advice;
  }
  for (const FaultSpec& fault : scenario.faults) {
    if (fault.when.probability_ppm) {
      return R"(one run may miss a fault with "probability")" + advice;
    }
  }
  return "";
}

}  // namespace

void check_live(const Value& document, Scenario& scenario, Errors& errors) {
  if (scenario.live) return check_live_features(document, scenario, errors);
  scenario.why_not_live = why_not_live(document, scenario);
  scenario.live = scenario.why_not_live.empty();
}

}  // namespace holdfast::model
