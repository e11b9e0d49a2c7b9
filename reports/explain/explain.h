// Chooses and classifies the violation to explain. explain() itself is declared in
// reports/report.h.
#pragma once

#include <array>
#include <string_view>

#include "reports/report.h"

namespace holdfast::report {

inline constexpr std::array<check::Blame, 3> kBlamesBySeverity = {
    check::Blame::lock_unsafe, check::Blame::application_outlived_lease,
    check::Blame::only_leases_overlap};

// Returns the numeric value of the most severe violated invariant, or check::kInvariants if there
// is none.
std::size_t most_severe(const check::CheckResult& check_result);

// Returns the witness that reports explain: the first one with the run's most severe class of
// overlap. The invariant must have a witness.
const check::Witness& primary_witness(const check::CheckResult& check_result,
                                      check::Invariant invariant);

// Describes another violation of the run, and its decisive step.
std::string also_text(const Explanation& explanation, const Explanation::Also& also);

// Describes a class of overlap in one sentence. Returns "" for Blame::none.
std::string_view blame_text(check::Blame blame);
// Returns a short label for a class of overlap, such as "lease outlived".
std::string_view blame_label(check::Blame blame);

}  // namespace holdfast::report
