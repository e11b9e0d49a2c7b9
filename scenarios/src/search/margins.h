// The timings on which a finding may depend. Shrinking rounds them, and often leaves one just at
// the edge of the window in which the harm occurs. A real run would then miss that window.
#pragma once

#include <functional>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::search {

// Makes one timing of a scenario later, or earlier if `by` is negative. Does nothing if there is no
// room for that.
using Shift = std::function<void(model::Scenario&, Duration by)>;

// Returns a shift for each client's start, each fault's start and length, and each work or sleep
// step outside a loop. They remain valid for the scenario after any of them has been applied.
std::vector<Shift> shifts_of(const model::Scenario& scenario);

// Returns by how much a timing on real Redis may differ from the simulated one.
Duration real_timing_error(const model::Scenario& scenario);

}  // namespace holdfast::search
