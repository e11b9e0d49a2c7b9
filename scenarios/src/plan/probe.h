// A probe is a run that only shows how the lock behaves, so that trials can be built from that.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::plan {

// The seed of a probe, and of a trial unless its result is a matter of luck. Most trials vary their
// clients instead.
inline constexpr std::uint64_t kTrialSeed = 1;

struct FailpointHit {
  model::Trigger::OnFailpoint point;
  history::Nanos at = 0;
};

struct Probe {
  explicit Probe(model::Scenario probed) : scenario(std::move(probed)) {}
  const history::History& history() const { return run.history(); }

  const model::Scenario scenario;
  simulated::SimRun run{scenario};
  std::uint64_t jobs = 0;  // Those that an application ran. Only with Recording::events.

  // Only with Recording::messages.
  std::vector<FailpointHit> hits;
  std::vector<report::OutputLine> output;
};

enum class Recording : std::uint8_t { events, messages };

// Simulates the scenario. Returns null if there is none. Throws like SimRun::run().
std::unique_ptr<const Probe> probe(std::optional<model::Scenario> scenario,
                                   Recording recording = Recording::events);

}  // namespace holdfast::plan
