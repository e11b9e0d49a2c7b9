// Attacks the cells of a form at random, after its planned runs. Each *incident* has a number that
// determines it. It starts from a planned experiment, and replaces the seed and some of the rest:
// the moment, the size, the jobs and the callers.
#pragma once

#include <cstdint>
#include <set>

namespace holdfast::suite {

class FormMeter;

inline constexpr int kLastIncident = 1'000'000;

struct RandomPass {
  std::int64_t work = 0;     // How much of FormMeter::work() it may spend.
  std::set<int> known = {};  // Incidents that corrected a cell of the baseline. They always run.
};

// Returns the incidents that have corrected a cell. Throws like SimRun::run().
std::set<int> attack_at_random(FormMeter& meter, const RandomPass& pass);

}  // namespace holdfast::suite
