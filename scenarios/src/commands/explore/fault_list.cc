#include "scenarios/src/commands/explore/fault_list.h"

#include <fmt/format.h>

#include "scenarios/src/clients/observer_bridge.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/worlds/common/topology.h"

namespace holdfast::explore {
namespace {

std::string random_hit(Draw& draw, std::string_view client, std::string_view point) {
  return fmt::format(R"({{ "client": "{}", "point": "{}", "nth": {} }})", client, point,
                     draw.one_in(4) ? draw.length(20) : draw.few(4));
}

}  // namespace

void FaultList::add(std::string_view fault, const Trigger& when, std::int64_t by) {
  const std::int64_t ms = when.ms + by;
  if (added.size() == filter.max_faults || !filter.allows(fault) || ms >= workload.until_ms) return;
  added.push_back(when.on.empty()
                      ? fmt::format(R"({{ {}, "at": "{}ms" }})", fault, ms)
                      : fmt::format(R"({{ {}, "on": {}, "after": "{}ms" }})", fault, when.on, ms));
}

void FaultList::add_lasting(std::string_view fault, std::string_view near) {
  const Trigger when = random_trigger(near);
  add(fmt::format(R"({}, "for": "{}ms")", fault, span()), when);
}

Trigger FaultList::random_trigger(std::string_view near) {
  if (!near.empty() && draw.coin()) return at_failpoint(near);
  switch (draw.below(3)) {
    case 0:
      return at_failpoint(client());
    case 1:
      return {burst.on, burst.ms + (draw.coin() ? 0 : draw.span(ttl))};
    default:
      return {{}, draw.between(0, workload.active_ms)};
  }
}

Trigger FaultList::at_failpoint(std::string_view name) {
  std::string_view point = draw.word(
      {"acquire_sent", "quorum_counted", "acquired", "before_write", "before_release", "released"});
  if (scenario.lock.options.watchdog && draw.one_in(4)) {
    point = draw.word({"before_renew", "renewed"});
  }
  const auto* const protocol = scenario.lock.protocol();
  const bool has_gaps = protocol && (protocol->acquire.size() > 1 || protocol->renew.size() > 1 ||
                                     protocol->release.size() > 1);
  if (has_gaps && draw.one_in(3)) point = "protocol_step";
  if (has_driver(scenario, name) &&
      !model::is_driver_failpoint(model::kFailpointNames.find(point).value()))
    point = "command_sent";
  const std::int64_t after = draw.one_in(3) ? span() : 0;
  return {random_hit(draw, name, point), after};
}

Trigger FaultList::while_holding(std::string_view name) {
  const std::int64_t after = draw.length(ttl);
  return {random_hit(draw, name, "acquired"), after};
}

std::string FaultList::server() {
  if (draw.coin()) return draw.name(server_names(scenario));
  if (scenario.cluster) return worlds::server_of(scenario, draw.name(workload.keys)).name;
  return draw.name(scenario.lock.nodes);
}

const model::ServerSpec* FaultList::replica() {
  std::vector<const model::ServerSpec*> replicas;
  for (const auto& spec : scenario.servers) {
    if (!spec.replica_of.empty()) replicas.push_back(&spec);
  }
  return replicas.empty() ? nullptr : replicas[draw.below(replicas.size())];
}

std::int64_t FaultList::span() {
  const std::int64_t failover = failover_ms(scenario);
  if (failover > 0 && draw.one_in(3)) return draw.between(failover / 2, 2 * failover);
  if (draw.one_in(8)) return draw.length(workload.active_ms);
  if (draw.one_in(4)) return draw.between(ttl, 2 * ttl);
  if (!draw.one_in(3)) return draw.span(ttl);
  return draw.between(1, 1 + 3 * to_ms(holdfast::clients::request_timeout(scenario.lock.options)));
}

}  // namespace holdfast::explore
