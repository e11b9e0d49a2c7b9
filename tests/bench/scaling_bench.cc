// Measures how the CPU time of simulating, checking and explaining one run grows with its length.
// `growth` is the ratio to the previous row, which has a tenth of the acquisitions. The goal is at
// most 13.
#include <benchmark/benchmark.h>

#include <cstdint>
#include <ctime>
#include <map>
#include <string>
#include <variant>

#include "reports/report.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast {
namespace {

constexpr auto kOnePause = R"([{"pause": "w1", "for": "2s",
    "on": {"client": "w1", "point": "before_write", "nth": 50}}])";
constexpr auto kRecurringFaults =
    R"([{"pause": "each w", "every": {"exponential": "20s"}, "for": "2s"},
    {"reset": ["w1", "n1"], "every": "1s"}])";

void BM_Scaling(benchmark::State& state, int clients, int keys, const std::string& faults) {
  const auto parsed = model::parse_text(
      R"({"holdfast": 1, "name": "scaling", "description": "Workers that take turns",
          "worlds": ["sim"], "servers": {"n1": {}}, "guarded": {"db": {}}, "until": "24h",
          "lock": {"ttl": "1s", "retry": "100ms"}, "faults": )" +
          faults + R"(, "clients": {"w": {"count": )" + std::to_string(clients) +
          R"(, "distinct_keys": )" + std::to_string(keys) + R"(, "steps": [{"repeat": )" +
          std::to_string(state.range(0) / clients) + R"(, "steps": [
          {"acquire": "k", "wait": "2h"}, {"write": "db"}, {"work": "10ms"}, {"release": "k"},
          {"sleep": "100ms"}]}]}}})",
      "scaling.json");
  const auto* const workload = std::get_if<model::Scenario>(&parsed);
  if (workload == nullptr) return state.SkipWithError(std::get<1>(parsed)[0].message.c_str());

  constexpr auto kOverlap = check::Check::mutual_exclusion;
  const std::clock_t start = std::clock();
  for (auto _ : state) {
    // Reusing the buffers would favour the small sizes, which run more than one iteration.
    simulated::SimRun run(*workload);
    const check::CheckResult& result = run.run(1);
    if (result.verdict == check::RunVerdict::violated) {
      benchmark::DoNotOptimize(report::explain(run.history(), result, kOverlap));
    }
    state.counters["acquired"] = result.grants;
    state.counters["overlaps"] = static_cast<double>(result[kOverlap].violations);
    state.counters["events"] = static_cast<double>(run.history().events.size());
  }
  static std::map<std::string, std::map<std::int64_t, double>> costs;
  auto& cost = costs[std::to_string(clients) + faults];
  cost[state.range(0)] =
      static_cast<double>(std::clock() - start) / static_cast<double>(state.iterations());
  if (const auto shorter = cost.find(state.range(0) / 10); shorter != cost.end()) {
    state.counters["growth"] = cost[state.range(0)] / shorter->second;
  }
}

void acquisitions(benchmark::internal::Benchmark* runs) {
  runs->RangeMultiplier(10)->Range(1'000, 100'000)->Unit(benchmark::kMillisecond);
}
BENCHMARK_CAPTURE(BM_Scaling, no_violation, 10, 1, "[]")->Apply(acquisitions);
BENCHMARK_CAPTURE(BM_Scaling, one_violation, 10, 1, kOnePause)->Apply(acquisitions);
BENCHMARK_CAPTURE(BM_Scaling, many_keys_and_faults, 100, 25, kRecurringFaults)->Apply(acquisitions);

}  // namespace
}  // namespace holdfast
