// Computes the Measurement of a run.
#pragma once

#include "reports/check/context.h"

namespace holdfast::check {

// Sets CheckResult::measured. Call it after all checks have run.
void measure(CheckContext& context);

}  // namespace holdfast::check
