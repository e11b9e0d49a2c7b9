// Helpers for the tests of workloads and sweeps.
#pragma once

#include <string>

#include "scenarios/src/sweep/samples.h"
#include "tests/scenarios/model/format_testing.h"

namespace holdfast::sweep {

using namespace std::chrono_literals;

inline model::Scenario scenario_with(const std::string& keys,
                                     const std::string& servers = R"({"n1": {}})") {
  return model::scenario_of(R"({"holdfast": 1, "name": "x", "description": "x", "servers": )" +
                            servers + "," + keys + "}");
}

inline Samples measure(const model::Scenario& scenario, std::uint64_t runs,
                       std::uint64_t first_seed = 1) {
  simulated::SimRun simulator(scenario);
  Samples measurement;
  for (std::uint64_t i = 0; i < runs; ++i) {
    measurement.measure(simulator, simulator.run(first_seed + i), check::Check::mutual_exclusion);
  }
  return measurement;
}

inline double seconds_at(const Durations& durations, double fraction) {
  return static_cast<double>(durations.percentile(fraction).value().value) / 1e9;
}

}  // namespace holdfast::sweep
