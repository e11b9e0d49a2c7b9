#include "scenarios/src/cli/confirm_live.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>

#include "reports/check/checker.h"
#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/cli/run_scenario.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/suite/baseline.h"
#include "scenarios/src/suite/evidence.h"

namespace holdfast::cli {
namespace {

// One run on real Redis.
struct LiveAttempt {
  std::string obstacle = {};  // Why it has no result, such as "not run: ...", or "".
  bool has_environment_failure = false;
  report::ScenarioResult result = {};
  history::History history = {};
};

LiveAttempt attempt_live(const std::string& text, const std::string& name,
                         std::map<std::string, std::string> set, std::uint64_t seed) {
  set["/worlds"] = R"(["live"])";
  const auto parsed = model::parse_text(text, name, set);
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    // Omit the advice, which is meant for the author of a scenario file.
    return {"not run: " + errors->front().message};
  }

  LiveAttempt attempt;
  try {
    const RunOptions options{.files = {}, .seed = seed};
    attempt.result = run_live(std::get<model::Scenario>(parsed), options, &attempt.history);
  } catch (const external::Failure& failure) {
    if (failure.exit_code != external::Failure::kRejected) throw;
    return {std::string("not run: ") + failure.what()};
  } catch (const model::NotPermitted& error) {
    return {std::string("not run: ") + error.what()};
  }

  if (attempt.result.environment_failures > 0) {
    return {"failed: " + attempt.result.environment_failure, /*has_environment_failure=*/true};
  }
  if (attempt.result.interrupted) return {"interrupted"};
  return attempt;
}

void warn_if_slow(const std::string& name, const history::History& simulated) {
  const Duration length(simulated.events.empty() ? 0 : simulated.events.back().at);
  if (length <= std::chrono::minutes(1)) return;
  print_note(fmt::format("{} takes about {} s per run on real Redis; a lower lock.ttl shortens it.",
                         name, length / std::chrono::seconds(1)));
}

// Replays a finding on real Redis and records the result. Returns false if the environment failed.
bool confirm_finding(search::ExplainedExample& example) {
  warn_if_slow(example.finding.title(), example.run.history);
  const check::Check check = example.finding.check;
  const std::string expect = fmt::format(R"({{"{}": "can-be-violated"}})", name(check));

  // Real timing differs from run to run, so a bug with a narrow window gets several runs.
  const std::uint64_t runs = example.finding.is_bug() ? 3 : 1;
  for (std::uint64_t seed = 1; seed <= runs; ++seed) {
    const LiveAttempt live =
        attempt_live(example.text.plain, example.name, {{"/expect", expect}}, seed);
    const bool is_confirmed = std::ranges::any_of(live.result.checks, [&](const auto& count) {
      return count.check == check && count.violated > 0;
    });
    example.live = is_confirmed ? "confirmed" : live.obstacle;
    if (!example.live.empty()) return !live.has_environment_failure;
  }
  example.live = runs == 1 ? "not reproduced in one run" : "not reproduced in three runs";
  return true;
}

// Measures the evidence on real Redis and records the result. Returns false if the environment
// failed.
bool confirm_evidence(suite::CellEvidence& evidence, Duration retry) {
  warn_if_slow(evidence.name, evidence.run.history);
  const LiveAttempt live = attempt_live(evidence.text.plain, evidence.file, {}, 1);
  evidence.live = live.obstacle;
  if (!live.obstacle.empty()) return !live.has_environment_failure;

  check::Checker checker;
  const check::CheckResult& checked = checker.check(live.history, {});
  const check::Measurement& real = checked.measured;
  const check::Measurement& simulated = evidence.run.check_result.measured;
  const auto exceeds = [&](const check::Measurement& one, const check::Measurement& other) {
    return std::ranges::any_of(evidence.columns, [&](suite::Column column) {
      if (column == suite::Column::holders) return one.two_holders && !other.two_holders;
      if (column == suite::Column::data) return one.data > other.data;
      return suite::is_blocked_longer(Duration(one.blocked), Duration(other.blocked), retry);
    });
  };

  // Less harm does not refute the simulation: the worst run often needs a particular timing.
  std::string outcome = "confirmed: ";
  if (exceeds(simulated, real)) outcome = "not reproduced: ";
  if (exceeds(real, simulated)) outcome = "worse: ";

  // A fault that missed says nothing, unless it has missed in the simulation too.
  const bool has_missed =
      !live.result.vacuous_reason.empty() && evidence.run.check_result.vacuous_reason.empty();
  evidence.live =
      has_missed ? "not tested: " + live.result.vacuous_reason : outcome + suite::harm_text(real);
  evidence.run.on_real_redis = evidence.live;
  return true;
}

}  // namespace

bool confirm_live(suite::TestResult& done, std::optional<unsigned> jobs,
                  const std::function<void(const std::string&)>& on_progress) {
  std::atomic<bool> has_worked = true;
  for (search::ExplainedExample& example : done.findings) {
    if (interrupted) break;
    on_progress("replaying " + example.name + " on real Redis");
    if (!confirm_finding(example)) has_worked = false;
  }
  if (!done.table) return has_worked;

  std::vector<suite::CellEvidence*> all;
  for (suite::TableRow& row : done.table->rows) {
    for (suite::CellEvidence& evidence : row.evidence) all.push_back(&evidence);
  }
  engine::for_each_index(all.size(), jobs.value_or(kLiveJobs), [&](std::size_t i) {
    if (interrupted) return;
    on_progress(fmt::format("on real Redis: run {} of {}", i + 1, all.size()));
    if (!confirm_evidence(*all[i], done.table->retry)) has_worked = false;
  });
  return has_worked;
}

}  // namespace holdfast::cli
