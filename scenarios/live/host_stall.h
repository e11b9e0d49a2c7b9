// What may be said of a run during which the whole machine stood still.
#pragma once

#include <holdfast/time.h>

#include "reports/check/verdict.h"
#include "scenarios/format/model.h"

namespace holdfast::live {

// Whether a standstill of that length, its tolerance included, may be all that is behind what
// nobody expected of the scenario: nothing lasted longer, and nobody touched what was another's.
// False also when all is as expected.
bool may_be_caused_by_stall(Duration stall, const scenario::Scenario& scenario,
                            const check::CheckResult& check_result);

}  // namespace holdfast::live
