#include "scenarios/src/cli/run_scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "scenarios/src/analysis/batch.h"
#include "scenarios/src/analysis/expectations.h"
#include "scenarios/src/analysis/fixes.h"
#include "scenarios/src/analysis/live/checked_run.h"
#include "scenarios/src/analysis/negative_controls.h"
#include "scenarios/src/analysis/redundant_faults.h"
#include "scenarios/src/analysis/witness_runs.h"
#include "scenarios/src/cli/batch_json.h"
#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/protocol_smoke_test.h"
#include "scenarios/src/commands/explore/search.h"
#include "scenarios/src/model/overrides.h"

namespace holdfast::cli {

using analysis::BatchResult;
using model::Scenario;

namespace {

double seconds_since(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

std::string command(const Scenario& scenario) {
  return fmt::format("{} run {}", program_name,
                     model::shell_word(scenario.file) + model::as_options(scenario.overrides) +
                         allow_exec_option());
}

std::string reproduce_simulated(const Scenario& scenario, std::uint64_t seed) {
  const bool default_budget = scenario.max_events == Scenario().max_events;
  return fmt::format("{} --seed {} --seeds 1{} --explain", command(scenario), seed,
                     default_budget ? "" : fmt::format(" --max-events {}", scenario.max_events));
}

// Returns the command that repeats a live run. It has no seed, because live runs are not
// deterministic.
std::string live_rerun_command(const Scenario& scenario, const RunOptions& options) {
  std::string text = command(scenario) + " --world live";
  if (options.scale) text += fmt::format(" --scale {}", *options.scale);
  for (std::size_t i = 0; i < options.redis.size(); ++i) {
    Endpoint server = options.redis[i];
    server.password.clear();  // The reader supplies it through REDISCLI_AUTH.
    text += (i == 0 ? " --redis " : ",") + live::to_url(server);
  }
  if (!options.redis_server.empty()) text += " --redis-server " + options.redis_server;
  return text + " --explain";
}

void mark_interrupted(report::ScenarioResult& result) {
  result.interrupted = true;
  result.met = false;
  result.not_met_reason.clear();
  result.verdict_text = result.runs == 0 ? "interrupted" : "interrupted; " + result.verdict_text;
}

// Fails an otherwise passing scenario if one of its negative controls is not caught.
void check_controls(const Scenario& scenario, report::ScenarioResult& result) {
  if (!result.met || scenario.negative_controls.empty()) return;
  result.not_met_reason = analysis::uncaught_control(scenario, scenario.seeds, interrupted);
  result.met = result.not_met_reason.empty();
  if (!result.met && interrupted) mark_interrupted(result);
}

// Distributes the seeds round-robin over worker threads. The result does not depend on the number
// of workers.
BatchResult run_on_workers(const Scenario& scenario, const RunOptions& options, Shard shard) {
  const std::uint64_t seeds = shard.share_of(options.seeds.value_or(scenario.seeds));
  unsigned jobs =
      options.jobs > 0 ? options.jobs : std::max(1U, std::thread::hardware_concurrency());
  jobs = static_cast<unsigned>(std::min<std::uint64_t>(jobs, seeds));
  std::vector<BatchResult> batches(jobs);
  explore::for_each_index(jobs, jobs, [&](std::size_t job) {
    const std::uint64_t count = Shard{job, jobs}.share_of(seeds);
    const std::uint64_t first = options.seed + shard.index + job * shard.count;
    batches[job] = analysis::run_seeds(scenario, first, count, jobs * shard.count, interrupted);
  });
  BatchResult all;
  for (const auto& batch : batches) all.add(batch);
  return all;
}

report::ViolationRun live_record(analysis::LiveResult one, std::string reproduce) {
  report::ViolationRun run;
  run.seed = one.history.setup.seed;
  run.reproduce = std::move(reproduce);
  run.history = std::move(one.history);
  run.check_result = std::move(one.check_result);
  return run;
}

report::ViolationRun as_trace(report::ViolationRun run) {
  run.is_trace = true;
  run.reproduce += " --trace";
  if (run.explanation.sentence.empty())
    run.explanation = report::explain(run.history, run.check_result);
  return run;
}

// Keeps the first run for each violated invariant and each class of overlap, because live runs
// cannot be replayed.
class LiveRecords {
 public:
  void keep(analysis::LiveResult&& one, std::string reproduce) {
    if (one.check_result.verdict != check::RunVerdict::violated) return;
    bool is_new =
        std::exchange(kinds_[static_cast<std::size_t>(one.check_result.blame)], true) == false;
    for (std::size_t i = 0; i < check::kInvariants; ++i) {
      const bool violated = one.check_result.findings[i].state == check::State::violated;
      if (violated && !std::exchange(invariants_[i], true)) is_new = true;
    }
    if (is_new) runs_.push_back(live_record(std::move(one), std::move(reproduce)));
  }
  report::ViolationRun take(std::uint64_t seed) {
    const auto found = std::ranges::find(runs_, seed, &report::ViolationRun::seed);
    HOLDFAST_CHECK(found != runs_.end());
    return std::move(*found);
  }

 private:
  std::array<bool, check::kBlames> kinds_{};
  std::array<bool, check::kInvariants> invariants_{};
  std::vector<report::ViolationRun> runs_;
};

// A busy host may wake a client late when its lease ends. That can explain an overlap of critical
// sections up to this length, provided that the leases did not overlap.
constexpr history::Nanos kLateWakeUp = 50'000'000;
bool is_late_wake_up(const check::Finding& finding) {
  return std::all_of(finding.witnesses.begin(), finding.witnesses.end(), [](const auto& one) {
    return one.blame == check::Blame::application_outlived_lease &&
           one.overlap.end - one.overlap.begin < kLateWakeUp;
  });
}

// Returns why a live run is inconclusive and should be retried, or "" if it is conclusive. An
// unexpected violation is always conclusive unless a late wake-up explains it.
std::string inconclusive_reason(const Scenario& scenario, const analysis::LiveResult& one) {
  if (one.check_result.verdict == check::RunVerdict::environment_failure) {
    const std::string& why = one.environment_failure;  // Later lines may contain a server log.
    return why.substr(0, why.find('\n'));
  }
  bool late = false;
  for (std::size_t i = 0; i < check::kInvariants; ++i) {
    const auto invariant = static_cast<check::Invariant>(i);
    const check::Finding& finding = one.check_result.findings[i];
    if (finding.state != check::State::violated || analysis::is_expected(scenario, invariant))
      continue;
    if (invariant != check::Invariant::mutual_exclusion || !is_late_wake_up(finding)) return {};
    late = true;
  }
  if (!late) return one.check_result.vacuous_reason;
  return "a client left its critical section less than 50 ms late, possibly because the host was "
         "busy";
}

// Runs one seed, with up to two retries on fresh servers if the result is inconclusive. Stores the
// first reason in `first_failure`. An unexpected process exit is never retried.
analysis::LiveResult run_live_with_retries(const Scenario& scenario,
                                           const live::LiveOptions& options,
                                           std::string& first_failure) {
  constexpr int kMaxAttempts = 3;
  for (int attempt = 1;; ++attempt) {
    analysis::LiveResult one = analysis::run_and_check_live(scenario, options, interrupted);
    const std::string why = inconclusive_reason(scenario, one);
    if (why.empty() || one.process_died || interrupted || attempt == kMaxAttempts) return one;
    if (first_failure.empty()) first_failure = why;
  }
}

}  // namespace

nlohmann::json simulate_shard(const Scenario& scenario, const RunOptions& options, Shard shard) {
  const auto start = std::chrono::steady_clock::now();
  const BatchResult batch = run_on_workers(scenario, options, shard);
  return {{"batch", batch}, {"seconds", seconds_since(start)}};
}

report::ScenarioResult combine_shards(const Scenario& scenario, const RunOptions& options,
                                      const Sharding::Partials& shards) {
  const auto start = std::chrono::steady_clock::now();
  BatchResult batch;
  for (const auto& shard : shards) batch.add(shard.at("batch").get<BatchResult>());
  auto result = analysis::conclude(scenario, history::World::sim, options.seed, batch);
  explain_no_grants(scenario, result);
  const auto record = [&](std::uint64_t seed) {
    return analysis::record_violation(scenario, seed, reproduce_simulated(scenario, seed));
  };
  result.violations = analysis::witness_runs(
      result, record, [&](const report::ViolationRun& run, check::Invariant invariant) {
        return analysis::redundant_faults(scenario, run, invariant);
      });
  for (report::ViolationRun& run : result.violations) {
    // Testing fixes takes hundreds of replays, so slow runs need --explain.
    const bool is_fast = run.history.setup.drivers.empty() && run.history.kernel_events <= 10'000;
    if (!(options.explain || is_fast) || interrupted) continue;
    run.fixes = analysis::test_fixes(scenario, run.seed, run.explanation.invariant,
                                     [] { return interrupted.load(); });
  }
  if (options.trace && !interrupted) {
    const auto known =
        std::ranges::find(result.violations, options.seed, &report::ViolationRun::seed);
    result.traces = {as_trace(known == result.violations.end() ? record(options.seed) : *known)};
  }
  if (batch.statistics.runs < options.seeds.value_or(scenario.seeds)) mark_interrupted(result);
  check_controls(scenario, result);
  result.seconds = seconds_since(start);
  for (const auto& shard : shards) result.seconds += shard.at("seconds").get<double>();
  return result;
}

report::ScenarioResult run_live(const Scenario& scenario, const RunOptions& options,
                                history::History* last) {
  const auto start = std::chrono::steady_clock::now();
  live::LiveOptions live_options;
  live_options.scale = options.scale.value_or(scenario.live_scale.value_or(1.0));
  live_options.redis = options.redis;
  live_options.redis_server = options.redis_server;
  std::string server;
  BatchResult batch;
  LiveRecords records;
  std::vector<report::ViolationRun> traces;
  std::string first_failure;
  const std::uint64_t seeds = options.seeds && !options.sim ? *options.seeds : 1;
  for (std::uint64_t i = 0; i < seeds && !interrupted; ++i) {
    live_options.seed = options.seed + i;
    analysis::LiveResult one = run_live_with_retries(scenario, live_options, first_failure);
    // Ctrl-C also kills the servers and clients, so ignore the resulting failure.
    if (!one.environment_failure.empty() && interrupted) break;
    batch.add(one.history, one.check_result);
    if (last != nullptr) *last = one.history;
    if (server.empty()) server = one.history.setup.server;
    if (!one.environment_failure.empty()) batch.environment_failure = one.environment_failure;
    if (options.trace && i == 0 && one.environment_failure.empty())
      traces = {as_trace(live_record(one, live_rerun_command(scenario, options)))};
    records.keep(std::move(one), live_rerun_command(scenario, options));
  }
  auto result = analysis::conclude(scenario, history::World::live, options.seed, batch);
  result.server = server;
  result.traces = std::move(traces);
  explain_no_grants(scenario, result);
  result.violations =
      analysis::witness_runs(result, [&](std::uint64_t seed) { return records.take(seed); });
  const bool same_failure = result.environment_failure.starts_with(first_failure) ||
                            result.vacuous_reason.starts_with(first_failure);
  if (!same_failure) result.retry_reason = first_failure;
  if (batch.statistics.runs < seeds) mark_interrupted(result);
  if (!options.sim || !scenario.sim) check_controls(scenario, result);
  result.seconds = seconds_since(start);
  return result;
}

}  // namespace holdfast::cli
