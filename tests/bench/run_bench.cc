// Measures complete simulated runs per second on one core, including checking and fingerprinting.
// Do not change the workloads, or results will no longer be comparable.
//
// The profile of gc_pause is flat. The simulated server takes 44 % of a run, and its Lua scripts
// alone take 27 %. Interleaving runs and using huge pages did not help; link-time optimization
// gains 3 %. To profile, run:
//   valgrind --tool=callgrind --toggle-collect='holdfast::simulated::SimRun::run*'
//     holdfast_bench --benchmark_filter=GcPause
#include <benchmark/benchmark.h>

#include <string>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast {
namespace {

void run_workload(benchmark::State& state, const std::string& file) {
  const auto parsed = model::parse_file(HOLDFAST_SOURCE_DIR "/tests/bench/workloads/" + file);
  if (!std::holds_alternative<model::Scenario>(parsed)) {
    state.SkipWithError(("cannot read " + file).c_str());
    return;
  }
  const auto& workload = std::get<model::Scenario>(parsed);
  simulated::SimRun run(workload);
  std::uint64_t seed = 0;
  std::uint64_t kernel_events = 0;
  std::uint64_t history_events = 0;
  std::uint64_t violated = 0;
  for (auto _ : state) {
    const auto& check_result = run.run(++seed);
    kernel_events += run.history().kernel_events;
    history_events += run.history().events.size();
    if (check_result.verdict == check::RunVerdict::violated) ++violated;
  }
  const auto runs = static_cast<double>(seed);
  state.counters["runs/s"] = benchmark::Counter(runs, benchmark::Counter::kIsRate);
  state.counters["events/run"] = static_cast<double>(kernel_events) / runs;
  state.counters["history/run"] = static_cast<double>(history_events) / runs;
  state.counters["violated"] = static_cast<double>(violated) / runs;
}

void BM_GcPause(benchmark::State& state) { run_workload(state, "gc_pause.json"); }
void BM_Redlock5ClockStep(benchmark::State& state) {
  run_workload(state, "redlock5_clock_step.json");
}
BENCHMARK(BM_GcPause);
BENCHMARK(BM_Redlock5ClockStep);

}  // namespace
}  // namespace holdfast
