// Converts a BatchResult to and from JSON, for shard files. Every member must be listed.
#pragma once

#include "scenarios/src/analysis/batch.h"
#include "scenarios/src/cli/sharding.h"

namespace holdfast::analysis {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RunStatistics::Count, held, violated, not_checked,
                                   first_violated_seed, first_not_checked_seed)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RunStatistics::BlameCount, runs, first_seed)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RunStatistics, runs, checked, vacuous, out_of_budget,
                                   environment_failures, runs_violated, violated_vacuous, grants,
                                   contended_grants, kernel_events, unserved, timed_out,
                                   down_without_failover, promoted_with_key, random_faults,
                                   invariants, kinds, first_violated_seed, first_vacuous_seed,
                                   fingerprints)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(BatchResult, statistics, vacuous_reason, not_checked_reasons,
                                   environment_failure)

}  // namespace holdfast::analysis
