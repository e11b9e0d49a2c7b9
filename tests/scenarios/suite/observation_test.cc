// Tests at which moments of a run the table sends a further rival.
#include "scenarios/src/suite/measure/observation.h"

#include <gtest/gtest.h>

#include "tests/scenarios/plan/example_subjects.h"

namespace holdfast::suite {
namespace {

TEST(Observation, CleanUpsOfAWaiterAreNoLossOfTheHolder) {
  const plan::Subject subject = example_subjects::with_protocol("redlock-wall-clock");
  const Stage stage(subject);
  const FaultVariant flush_one_master{.faults = [&](const Placement& at) {
    return Faults{plan::on_process(model::Flush{}, stage.parts.masters.front(), at.onset.when)};
  }};
  const auto scenario =
      stage.scenario_of({.variant = &flush_one_master,
                         .onset = {kGranted, plan::at_hit("A", Failpoint::acquired, 1)},
                         .job = Ms(1'500),
                         .rivals = {stage.waiting_rival({})}});

  EXPECT_EQ(observe(stage, scenario.value(), 1, {}).rivals_at_losses.size(), 1U);
}

}  // namespace
}  // namespace holdfast::suite
