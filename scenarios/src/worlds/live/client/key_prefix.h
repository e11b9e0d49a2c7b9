// On shared servers (--redis) every key of a run has a unique prefix. The prefix does not appear in
// scenario files, histories or reports.
#pragma once

#include <string_view>

#include "scenarios/src/model/model.h"

namespace holdfast::live {

// Returns `scenario` with `prefix` prepended to every lock key and guarded resource.
model::Scenario with_key_prefix(model::Scenario scenario, std::string_view prefix);

}  // namespace holdfast::live
