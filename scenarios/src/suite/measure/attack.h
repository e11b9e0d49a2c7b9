// An attack adds runs that the general rules of the meter would not make. It stands beside the row
// that needs it, and tests/scenarios/suite/attacks_test.cc has a lock whose cell is too good
// without it. Before adding one, look for an instant that observation.h could reveal instead.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "scenarios/src/suite/measure/experiment.h"
#include "scenarios/src/suite/measure/luck.h"
#include "scenarios/src/suite/measure/row_measurement.h"

namespace holdfast::suite {

class FormMeter;

// The meter calls each function that is set, for the experiments that begin in `phases`.
struct Attack {
  std::string_view name;
  Phases phases = ~0;

  // Returns how many seeds the experiment needs at least.
  std::uint64_t (*seeds)(const FormMeter&, const Experiment&) = nullptr;

  // In the search for two holders:

  // Changes the experiment before the runs of each seed.
  void (*prepare)(FormMeter&, Experiment&) = nullptr;
  // Adds sizes that may do harm although a larger one does not.
  void (*overlap_sizes)(const FormMeter&, const Experiment&, std::vector<Duration>&) = nullptr;
  // Follows an experiment without rivals to which no rival could do harm. Returns a run with harm,
  // or null. It is part of the bisection.
  WitnessPtr (*if_harmless)(FormMeter&, Experiment, const Observation&) = nullptr;
  // Follows a run with harm at the largest size.
  void (*if_harmful)(FormMeter&, Experiment, const Observation&) = nullptr;
  // Follows the run in which a fault lasts until it is repaired, and may end that fault sooner.
  void (*ends)(FormMeter&, Experiment, const Observation&) = nullptr;
  // Runs once all experiments have met the same tolerance.
  void (*after_overlap)(FormMeter&, Experiment) = nullptr;

  // In the search for the blocked time:

  // Runs for each seed, before the rival that the meter sends.
  void (*recovery)(FormMeter&, Experiment) = nullptr;
  // Changes the sizes with which the meter sends that rival.
  void (*recovery_sizes)(const FormMeter&, const Experiment&, std::vector<Duration>&) = nullptr;
};

}  // namespace holdfast::suite
