#include "scenarios/src/plan/fault_list.h"

#include "scenarios/src/worlds/common/topology.h"

namespace holdfast::plan {
namespace {

using model::Trigger;

// Returns a trigger that fires `after` a random hit of the failpoint, usually one of the first
// four.
Trigger random_hit(Draw& draw, const std::string& client, Failpoint point, Duration after) {
  const std::int64_t nth = draw.one_in(4) ? draw.length(20) : draw.few(4);
  return {.on = {{client, point, static_cast<std::uint64_t>(nth)}}, .after = after};
}

}  // namespace

void FaultList::add(model::FaultSpec fault, Trigger when, std::optional<Duration> duration) {
  const bool too_late = to_ms(when.at.value_or(when.after)) >= workload.until_ms;
  if (added.size() == filter.max_faults || !filter.allows(fault) || too_late) return;
  fault.when = std::move(when);
  if (duration) fault.duration = duration;
  added.push_back(std::move(fault));
}

void FaultList::add_lasting(const model::FaultSpec& fault, const std::string& near) {
  const Trigger when = random_trigger(near);
  add(fault, when, span());
}

Trigger FaultList::random_trigger(const std::string& near) {
  if (!near.empty() && draw.coin()) return at_failpoint(near);
  switch (draw.below(3)) {
    case 0:
      return at_failpoint(client());
    case 1:
      return draw.coin() ? burst : delayed(burst, Ms(draw.span(ttl)));
    default:
      return {.at = Ms(draw.between(0, workload.active_ms))};
  }
}

Trigger FaultList::at_failpoint(const std::string& name) {
  using enum Failpoint;
  Failpoint point =
      draw.pick({acquire_sent, quorum_counted, acquired, before_write, before_release, released});

  // Only some locks hit the other failpoints. A protocol has gaps if it sends two commands in a
  // row.
  if (scenario.lock.options.watchdog && draw.one_in(4)) point = draw.pick({before_renew, renewed});
  const auto* const protocol = scenario.lock.protocol();
  if (protocol && protocol->has_gaps() && draw.one_in(3)) point = protocol_step;

  // Inside a driver's calls, only its commands are visible.
  if (has_driver(scenario, name) && !model::is_driver_failpoint(point)) point = command_sent;

  return random_hit(draw, name, point, draw.one_in(3) ? span() : Duration());
}

Trigger FaultList::while_holding(const std::string& name) {
  return random_hit(draw, name, Failpoint::acquired, Ms(draw.length(ttl)));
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

Duration FaultList::span() {
  const std::int64_t failover = failover_ms(scenario);
  if (failover > 0 && draw.one_in(3)) return Ms(draw.between(failover / 2, 2 * failover));
  if (draw.one_in(8)) return Ms(draw.length(workload.active_ms));
  if (draw.one_in(4)) return Ms(draw.between(ttl, 2 * ttl));
  if (!draw.one_in(3)) return Ms(draw.span(ttl));
  return Ms(draw.between(1, 1 + 3 * to_ms(model::request_timeout(scenario.lock))));
}

}  // namespace holdfast::plan
