#include "scenarios/runner/negative_controls.h"

#include <fmt/format.h>

#include "reports/explain/text.h"
#include "scenarios/runner/sim_run.h"

namespace holdfast::runner {

scenario::ParseResult parse_control(const scenario::Scenario& scenario,
                                    const scenario::NegativeControl& control) {
  auto parsed = scenario::parse_text(scenario.text, scenario.file, control.set);
  if (auto* errors = std::get_if<std::vector<scenario::ParseError>>(&parsed)) {
    for (scenario::ParseError& error : *errors) {
      error = {control.origin,
               fmt::format("negative control \"{}\": {}", control.name, error.message)};
    }
  }
  return parsed;
}

std::string uncaught_control(const scenario::Scenario& scenario, std::uint64_t seeds,
                             const std::atomic<bool>& stop) {
  for (const scenario::NegativeControl& control : scenario.negative_controls) {
    auto variant = std::get<scenario::Scenario>(parse_control(scenario, control));
    variant.max_events = scenario.max_events;
    SimRun run(variant);
    std::vector<std::string> unseen = control.violates;
    for (std::uint64_t seed = 1; seed <= seeds && !unseen.empty() && !stop; ++seed) {
      const check::CheckResult& result = run.run(seed);
      std::erase_if(unseen, [&](const std::string& invariant) {
        return result.findings[check::find_invariant(invariant)].state == check::State::violated;
      });
    }
    if (unseen.empty()) continue;
    return fmt::format("negative control \"{}\" (line {}) did not violate {} in {} simulated runs",
                       control.name, control.origin.line, report::listed(unseen),
                       report::grouped(seeds));
  }
  return {};
}

}  // namespace holdfast::runner
