#include "scenarios/src/plan/probe.h"

namespace holdfast::plan {

std::unique_ptr<const Probe> probe(std::optional<model::Scenario> scenario, Recording recording) {
  if (!scenario) return nullptr;
  auto made = std::make_unique<Probe>(std::move(*scenario));
  made->run.end_if_stuck();
  if (recording == Recording::events) {
    made->jobs = made->run.run(kTrialSeed).jobs;
    return made;
  }

  made->run.observe_failpoints([&hits = made->hits](const auto& point, history::Nanos at) {
    if (point.command.empty()) hits.push_back({point, at});
  });
  made->output = made->run.record_messages(kTrialSeed, 0);
  return made;
}

}  // namespace holdfast::plan
