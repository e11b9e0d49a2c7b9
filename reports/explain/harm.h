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

// Returns "not tested", "safe", "protected" or "damaged".
std::string_view name(check::DataState data);
// Formats Measurement::blocked: "5.1 s" or "for ever".
std::string blocked_text(history::Nanos blocked);
// Returns a sentence such as "From 2.004 s on, the lock was blocked for 5.1 s while B wanted it."
// Returns "" if no caller had to wait for a blocked lock.
std::string blocked_sentence(const history::History& history, const check::Measurement& measured);

}  // namespace holdfast::report
