#include "scenarios/src/worlds/common/hold_probe.h"

#include <ratio>

#include "scenarios/src/model/parse.h"

namespace holdfast::worlds {

std::optional<model::Scenario> hold_probe(const model::Scenario& scenario) {
  using enum model::Step::Kind;
  const Duration ttl = scenario.lock.options.ttl;
  const model::ClientSpec holder{.name = "probe-1",
                                 .steps = {{.kind = acquire, .target = "probe", .wait = ttl},
                                           {.kind = work, .duration = ttl},
                                           {.kind = release, .target = "probe"}}};
  return model::with_workload(scenario, {holder}, {}, 3 * ttl);
}

ObservedLock observed_lock(const history::History& history) {
  using enum history::Kind;
  if (!history.setup.evidence.server_keys) return {};

  ObservedLock seen;
  std::optional<history::Nanos> held_since;
  for (const history::Event& event : history.events) {
    if (event.is(acquire_returned) && event.acquired()) held_since = event.at;
    if (event.is(section_left, release_called)) break;
    if (!event.is(key_set, key_ttl_changed) || event.actor == 0 || event.deadline() <= event.at) {
      continue;
    }

    const Duration ttl(event.deadline() - event.at);
    if (!held_since)
      seen.ttl = std::chrono::round<std::chrono::duration<std::int64_t, std::centi>>(ttl);
    // The requests to the slower nodes of a quorum arrive just after the acquire has returned.
    const history::Nanos settled =
        history.setup.locks.front().ttl / 20 + history.setup.slowest_round_trip;
    seen.renews |= held_since && event.at > *held_since + settled;
  }
  return held_since ? seen : ObservedLock();
}

}  // namespace holdfast::worlds
