// explain() is declared in reports/report.h; this header holds the choices behind it.
#pragma once

#include <array>
#include <string_view>

#include "reports/check/verdict.h"

namespace holdfast::report {

// What hurts users first (mutual-exclusion), then what the lock itself broke (promise), what was
// damaged (what the workload declares, stale-write, token-order), why (backed, non-owner-write,
// validity), how it was told (truthful-outcome, loss-notification, zombie-renewal), what stays
// behind (leak), who waits (progress, bounded-calls).
inline constexpr std::array<check::Invariant, check::kInvariants> kByStrength = {
    check::Invariant::mutual_exclusion,
    check::Invariant::promise,
    check::Invariant::oversold,
    check::Invariant::lost_update,
    check::Invariant::sum,
    check::Invariant::runs_once,
    check::Invariant::stale_write,
    check::Invariant::token_order,
    check::Invariant::backed,
    check::Invariant::foreign_touch,
    check::Invariant::validity,
    check::Invariant::truthful_outcome,
    check::Invariant::late_loss,
    check::Invariant::zombie_renewal,
    check::Invariant::leak,
    check::Invariant::progress,
    check::Invariant::bounded_calls};

inline constexpr std::array<check::Blame, 3> kBlamesByBadness = {
    check::Blame::lock_lied, check::Blame::application_outlived_lease,
    check::Blame::lied_nobody_hurt};

// The first violated invariant in that order; check::kInvariants when none is violated.
std::size_t strongest(const check::Judgement& judgement);

// The violation of that invariant that is explained; it must have one.
const check::Witness& telling(const check::Judgement& judgement, check::Invariant invariant);

// "the lock lied: ..."; empty for none.
std::string_view blame_text(check::Blame blame);
// The same in a word or three, for counts: "lied", "outlived", "lied, nobody hurt".
std::string_view blame_word(check::Blame blame);

}  // namespace holdfast::report
