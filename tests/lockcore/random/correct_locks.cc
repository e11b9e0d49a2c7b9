#include "tests/lockcore/random/correct_locks.h"

#include <fmt/format.h>

#include <stdexcept>

#include "scenarios/src/engine/classify.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/plan/random_faults.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/lockcore/random/lock_core_rules.h"

namespace holdfast::random {
namespace {

plan::Subject subject_with_ttl(const std::string& file, int ttl_ms) {
  const std::string text = model::read_text_file(file).value();
  std::map<std::string, std::string> set{{"/lock/ttl", fmt::format("\"{}ms\"", ttl_ms)},
                                         {"/lock/retry", fmt::format("\"{}ms\"", ttl_ms / 10)}};
  if (text.find("\"every\"") != text.npos) {
    set["/lock/protocol/every"] = fmt::format("\"{}ms\"", ttl_ms / 3);
  }
  auto parsed = plan::parse_subject(text, file, set);
  if (const auto* errors = std::get_if<1>(&parsed)) throw std::logic_error(errors->front().text());
  return std::get<plan::Subject>(std::move(parsed));
}

void run_trial(const plan::Subject& subject, std::uint64_t number, Outcome& outcome) {
  plan::Trial trial = plan::random_trial(subject, {}, plan::kTrialSeed, number);
  // The search omits the epilogue only for the built-in lock.
  if (subject.scenario.lock.is_built_in()) plan::add_epilogue(trial.workload, subject.scenario);
  const model::Scenario scenario = subject.scenario_of(trial).value();
  simulated::SimRun run(scenario);
  const check::CheckResult& result = run.run(plan::kTrialSeed);
  ++outcome.runs;

  for (const check::Check check : kUnconditionalInvariants) {
    const check::State state = result[check].state;
    Count& count = outcome.counts[static_cast<std::size_t>(check)];
    if (state == check::State::held) ++count.held;
    if (state == check::State::violated) ++count.violated;
  }

  const auto bug = find_bug(scenario, run.history(), result);
  if (!bug || ++outcome.violation_count > 20) return;
  const auto found = engine::classify(scenario, run.history(), result);
  const std::string group = found.empty() ? "retry_progress.h" : found.front().slug();
  outcome.violations.push_back(
      {number, *bug, "// " + group + "\n" + subject.file_text(plan::trial_text(scenario)).plain});
}

}  // namespace

Outcome run_correct_lock(const std::string& file, std::uint64_t first, std::uint64_t count) {
  constexpr std::array kTtlsMs{1'000, 2'000, 3'000, 10'000, 60'000};
  Outcome outcome;
  for (std::size_t i = 0; i < kTtlsMs.size(); ++i) {
    const plan::Subject subject = subject_with_ttl(file, kTtlsMs[i]);
    for (std::uint64_t run = i; run < count; run += kTtlsMs.size()) {
      run_trial(subject, first + run, outcome);
    }
  }
  return outcome;
}

}  // namespace holdfast::random
