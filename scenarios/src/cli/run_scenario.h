// Runs all seeds of one scenario in one world and evaluates the expectations. After SIGINT or
// SIGTERM, the functions return early, with ScenarioResult::interrupted set.
#pragma once

#include "reports/report.h"
#include "scenarios/src/cli/run_options.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/model/model.h"

namespace holdfast::cli {

// Simulates the shard's seeds on `options.jobs` threads and returns their statistics.
nlohmann::json simulate_shard(const model::Scenario& scenario, const RunOptions& options,
                              Shard shard);

// Combines the results of simulate_shard() and records an example of each violation.
report::ScenarioResult combine_shards(const model::Scenario& scenario, const RunOptions& options,
                                      const Sharding::Partials& shards);

// Runs the seeds one after another on real servers and records an example of each violation.
// Copies the last run to `last`, unless that is null.
report::ScenarioResult run_live(const model::Scenario& scenario, const RunOptions& options,
                                history::History* last = nullptr);

}  // namespace holdfast::cli
