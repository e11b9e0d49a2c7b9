// Names the harm that a run's violations did.
#pragma once

#include <string>
#include <vector>

#include "reports/report.h"

namespace holdfast::report {

// Says what the violations did to the user, as in "two holders and a stale write". If the
// application felt none of them, names the most severe. Returns "" if `violated` is empty.
std::string what_happened(const std::vector<check::Check>& violated, bool is_semaphore);
// Like the overload above, for the violations of one run.
std::string what_happened(const ViolationRun& run);
bool is_semaphore(const ViolationRun& run);

}  // namespace holdfast::report
