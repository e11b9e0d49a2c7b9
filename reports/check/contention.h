// Contention statistics of a run.
#pragma once

#include "reports/check/context.h"

namespace holdfast::check {

// Returns the interval in which the grant's client waits for or holds the lock.
Interval active_interval(const Timeline& timeline, const Grant& grant);

// Returns true if the acquire waited longer than longest_stall(), and then failed or was still
// waiting when the run ended.
bool has_starved(const Timeline& timeline, const Grant& grant);

// Sets CheckResult::grants and contended_grants. A grant is contended if another client waits for
// or holds the same lock at any time during the grant's active_interval().
void count_grants(CheckContext& context);

// Sets CheckResult::unserved, ordered by client and then by lock, and CheckResult::starved.
void find_unserved(CheckContext& context);

}  // namespace holdfast::check
