// `holdfast test --confirm-live` repeats simulated runs on real Redis.
#pragma once

#include "scenarios/src/cli/print.h"
#include "scenarios/src/search/summary.h"

namespace holdfast::cli {

// Repeats each finding and each piece of the table's evidence, and sets its `live` to the result.
// Returns false if the environment failed. Returns early after Ctrl-C.
bool confirm_live(search::Exploration& done, Progress& status);

}  // namespace holdfast::cli
