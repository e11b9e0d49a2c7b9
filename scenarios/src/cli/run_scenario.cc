#include "scenarios/src/cli/run_scenario.h"

#include <fmt/format.h>

#include <functional>

#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/scale.h"
#include "scenarios/src/run/live/live_result.h"
#include "scenarios/src/run/longer_run.h"
#include "scenarios/src/run/scenario_runs.h"

namespace holdfast::cli {

using model::Scenario;

namespace {

std::string command(const Scenario& scenario, const RunOptions& options,
                    const replay::Settings& overrides) {
  return fmt::format("{} run {}", program_name,
                     path_word(scenario.file) + model::as_options(overrides) + allow_exec_option() +
                         replay_out_option(options.out));
}

std::string budget_option(const Scenario& scenario) {
  const bool is_default = scenario.max_events == Scenario().max_events;
  return is_default ? "" : fmt::format(" --max-events {}", scenario.max_events);
}

std::string reproduce_simulated(const Scenario& scenario, const RunOptions& options,
                                std::uint64_t seed) {
  return fmt::format("{} --seed {} --seeds 1{} --explain",
                     command(scenario, options, scenario.overrides), seed, budget_option(scenario));
}

std::string apply_fix(const Scenario& scenario, const RunOptions& options,
                      const replay::Settings& overrides, std::uint64_t seeds) {
  // The built-in lock, which can stand in for a driver, has another default.
  const bool is_default = seeds == scenario.seeds && !overrides.contains("/lock");
  return command(scenario, options, overrides) +
         (is_default ? "" : fmt::format(" --seeds {}", seeds)) + budget_option(scenario);
}

// Returns the command that repeats a live run. It has no seed, because live runs are not
// deterministic.
std::string live_rerun_command(const Scenario& scenario, const RunOptions& options) {
  std::string text = command(scenario, options, scenario.overrides) + " --world live";
  if (options.scale) text += fmt::format(" --scale {}", *options.scale);
  for (std::size_t i = 0; i < options.redis.size(); ++i) {
    Endpoint server = options.redis[i];
    server.password.clear();  // The reader supplies it through REDISCLI_AUTH.
    text += (i == 0 ? " --redis " : ",") + live::to_url(server);
  }
  if (!options.redis_server.empty()) {
    text += " --redis-server " + model::shell_word(options.redis_server);
  }
  return text + " --explain";
}

}  // namespace

double requested_scale(const Scenario& scenario, const RunOptions& options) {
  return options.scale.value_or(scenario.live_scale.value_or(1.0));
}

double live_scale(const Scenario& scenario, const RunOptions& options) {
  const double scale = requested_scale(scenario, options);
  return model::why_unscaled(scenario, scale).empty() ? scale : 1;
}

engine::Tally simulate(const Scenario& scenario, const RunOptions& options, engine::Share share) {
  const engine::Seeds seeds{options.seed, options.seeds.value_or(scenario.seeds)};
  Progress progress;
  engine::Tally tally =
      run::tally_seeds(scenario, seeds,
                       runner_options(options.jobs.value_or(core_count()), share, progress,
                                      scenario.name + ": ", seeds.count));
  show_status("");
  return tally;
}

report::ScenarioResult evaluate_tally(const Scenario& scenario, const RunOptions& options,
                                      const engine::Tally& tally) {
  const run::RunPlan plan{
      .first_seed = options.seed,
      .seeds = options.seeds.value_or(scenario.seeds),
      .trace = options.trace,
      .always_test_fixes = options.explain,
      .rerun_command =
          [&](std::uint64_t seed) { return reproduce_simulated(scenario, options, seed); },
      .fix_command = std::bind_front(apply_fix, std::cref(scenario), std::cref(options))};
  return run::simulated_result(scenario, plan, tally, interrupted);
}

report::ScenarioResult run_live(const Scenario& scenario, const RunOptions& options,
                                history::History* last) {
  // With --world both, --seeds and the negative controls belong to the simulated runs.
  const run::RunPlan plan{
      .first_seed = options.seed,
      .seeds = options.sim ? 1 : options.seeds.value_or(1),
      .trace = options.trace,
      .check_controls = !(options.sim && scenario.sim),
      .rerun_command = [&](std::uint64_t) { return live_rerun_command(scenario, options); }};
  const live::LiveOptions servers{.scale = live_scale(scenario, options),
                                  .redis = options.redis,
                                  .redis_server = options.redis_server};
  return run::live_result(run::scenario_for_live_run(scenario, options.seed), plan, servers,
                          interrupted, last);
}

}  // namespace holdfast::cli
