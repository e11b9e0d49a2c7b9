#include "scenarios/src/commands/explore/regression.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <optional>
#include <vector>

#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/commands/explore/plan.h"
#include "scenarios/src/commands/explore/shrink.h"
#include "scenarios/src/model/checkout.h"
#include "scenarios/src/model/duration.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/overrides.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using ParseErrors = std::vector<model::ParseError>;

// Without drivers, this many seeds and trials cost almost nothing.
constexpr std::uint64_t kSearchRuns = 500;

// Returns an error unless the test can use the finding's cause and the overrides.
std::optional<model::ParseError> check_request(const model::FindingSource& source,
                                               const std::map<std::string, std::string>& set) {
  if (!analysis::cause_of_title(source.cause)) {
    return model::ParseError{source.origin, fmt::format(R"(unknown cause "{}")", source.cause),
                             "correct it, or explore the file again"};
  }
  for (const auto& [pointer, json] : set) {
    constexpr std::array kSections = {"/lock", "/servers", "/cluster", "/network", "/guarded"};
    if (std::ranges::any_of(kSections,
                            [&path = pointer](auto one) { return path.starts_with(one); })) {
      continue;
    }
    return model::ParseError{source.origin,
                             fmt::format("--set {} has no effect with --fixed", pointer),
                             "set only the lock, the servers, the network or the resources"};
  }
  return std::nullopt;
}

// Reads the explored file. A finding is data from a stranger and may name a file with secrets, so
// errors quote that file only with --allow-exec.
std::variant<Subject, ParseErrors> read_explored_file(const model::Scenario& finding,
                                                      const model::FindingSource& source,
                                                      std::map<std::string, std::string> set) {
  const auto error = [&](const std::string& problem, const std::string& advice) {
    return ParseErrors{
        {source.origin, fmt::format(R"(the explored file "{}" {})", source.file, problem), advice}};
  };
  model::Errors ignored;
  const auto text = model::read_included_file(source.file, model::checkout_root(), {}, ignored);
  if (!text) return error("is not in this checkout", R"(run in the checkout, or correct "file")");

  set.insert(source.set.begin(), source.set.end());
  auto subject = parse_subject(*text, source.file, set);
  const auto* const valid = std::get_if<Subject>(&subject);
  if (valid == nullptr && model::is_exec_allowed()) return subject;
  if (valid == nullptr) {
    return error("is not a valid scenario",
                 "to see why, run holdfast run on it" +
                     (set.empty() ? "" : " with" + model::as_options(set)));
  }

  const std::string ttl = model::duration_literal(finding.lock.options.ttl);
  if (valid->scenario.lock.options.ttl == finding.lock.options.ttl) return subject;
  set.emplace("/lock/ttl", fmt::format(R"("{}")", ttl));
  subject = parse_subject(*text, source.file, set);
  if (std::holds_alternative<Subject>(subject)) return subject;
  return error("no longer works with the finding's TTL of " + ttl, "explore it again");
}

// Accumulates the runs of one test in its result, up to the first run that fails.
struct CorrectedLockTest {
  const analysis::RunPlan& plan;
  const std::atomic<bool>& stop;
  std::string cause;
  report::ScenarioResult result = {};
  std::string why_incomplete = {};  // Of the search.

  void run(const model::Scenario& scenario, std::uint64_t first_seed, std::uint64_t seeds) {
    simulated::SimRun simulation(scenario);
    for (std::uint64_t i = 0; i < seeds && result.violations.empty() && !stop; ++i) {
      const check::CheckResult& checked = simulation.run(first_seed + i);
      ++result.runs;
      result.grants += checked.grants;
      result.contended_grants += checked.contended_grants;

      // The fix may leave the finding's invariants nothing to check, as when it ends a renewal.
      const bool saw_lock = checked.grants > 0 && simulation.history().setup.evidence.server_keys;
      const bool checked_expected = std::ranges::any_of(scenario.expect, [&](const auto& expected) {
        return checked.findings[check::find_invariant(expected.first)].state !=
               check::State::not_checked;
      });
      const bool finished = checked.verdict != check::RunVerdict::out_of_budget;
      if (finished && (saw_lock || checked_expected)) ++result.checked;

      // Nothing prevents two holders after a pause, so stopping its stale write is the whole fix.
      const bool is_fenced = scenario.expect.contains("stale-write") &&
                             checked[check::Invariant::stale_write].state != check::State::violated;
      const auto is_back = [&](const analysis::Violation& one) {
        return one.title() == cause && !(is_fenced && one.cause() == report::Cause::pause);
      };

      const auto found = analysis::classify(scenario, simulation.history(), checked);
      auto worst = std::ranges::find_if(found, is_back);
      if (worst == found.end()) worst = std::ranges::find_if(found, &analysis::Violation::is_bug);
      if (worst != found.end()) fail(scenario, first_seed + i, *worst);
    }
  }

  // A partial fix, such as GET and DEL in place of a bare DEL, needs other faults than the finding
  // has. Other bugs may be known and accepted, so they count only if they need no fault at all.
  void search_again(model::Scenario scenario, bool needs_keys) {
    scenario.expect.clear();
    scenario.faults.clear();
    Subject subject{.scenario = std::move(scenario)};
    if (!can_generate_clients(subject.scenario))
      subject.workload = measure_workload(subject.scenario);
    bool is_back = false;
    std::uint64_t runs = 0;
    SearchOptions options{.seed = plan.first_seed};
    options.should_stop = [&] { return is_back || stop; };
    options.should_stop_random = [&] {
      return uses_drivers(subject.scenario) || runs >= kSearchRuns;
    };
    options.on_run = [&](const std::vector<analysis::Violation>& found) {
      ++runs;
      if (std::ranges::count(found, cause, &analysis::Violation::title) > 0) is_back = true;
    };
    const SearchResult searched = search(subject, options);
    result.runs += searched.runs;
    if (searched.grants > 0) result.checked += searched.count(PlannedRun::State::tested);
    why_incomplete = searched.why_incomplete();
    if (needs_keys && !searched.checked.contains("leak") && !searched.key_gap.empty()) {
      why_incomplete = "the lock's keys could not be followed: " + searched.key_gap;
    }

    for (const auto& [group, example] : searched.examples) {
      const bool is_same = group.substr(group.find('-') + 1) == cause;
      const bool needs_no_fault = group.starts_with("bug-") && !example.has_faults();
      if (example.is_symptom() || !(is_back ? is_same : needs_no_fault)) continue;

      const std::uint64_t most = uses_drivers(subject.scenario) ? searched.runs : UINT64_MAX;
      const Shrunk shrunk = shrink(subject, group, example, [&] { return stop.load(); }, most);
      const auto found = subject.parse(shrunk.trial);
      HOLDFAST_CHECK(found.has_value());
      fail(*found, shrunk.seed, shrunk.violation);
      result.verdict_text = "not fixed: a new search failed with other clients or faults";
      return;
    }
  }

  void fail(const model::Scenario& scenario, std::uint64_t seed, const analysis::Violation& found) {
    report::ViolationRun& shown = result.violations.emplace_back(
        analysis::record_violation(scenario, seed, plan.rerun_command(seed)));
    analysis::explain_violation(found, shown);
    result.invariants.push_back({.invariant = found.invariant,
                                 .expected = "holds",
                                 .violated = 1,
                                 .met = false,
                                 .first_violated_seed = seed});
    result.verdict_text = "not fixed";
    result.not_met_reason = found.labelled().text();
  }
};

}  // namespace

model::ParseResult with_current_lock(const model::Scenario& finding,
                                     std::map<std::string, std::string> set) {
  HOLDFAST_CHECK(finding.finding.has_value());
  const model::FindingSource& source = *finding.finding;
  if (const auto error = check_request(source, set)) return ParseErrors{*error};
  const auto subject = read_explored_file(finding, source, std::move(set));
  if (const auto* errors = std::get_if<ParseErrors>(&subject)) return *errors;

  // The corrected lock may lack a failpoint, which the parser would reject. Every lock has this
  // one.
  model::Scenario trial = finding;
  for (model::FaultSpec& fault : trial.faults) {
    if (fault.when.on) fault.when.on->point = Failpoint::acquired;
  }
  auto parsed = model::parse_workload(std::get<Subject>(subject).scenario, trial_text(trial));
  if (const auto* errors = std::get_if<ParseErrors>(&parsed)) {
    return ParseErrors{
        {source.origin,
         fmt::format("the finding no longer fits {}: {}", source.file, errors->front().message),
         "explore that file again"}};
  }

  auto& scenario = std::get<model::Scenario>(parsed);
  HOLDFAST_CHECK(scenario.faults.size() == finding.faults.size());
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    scenario.faults[i].when = finding.faults[i].when;
  }
  scenario.description =
      fmt::format("{} (with {}{})", finding.description, model::path_in_checkout(scenario.file),
                  model::as_options(scenario.overrides));
  scenario.name = finding.name;
  scenario.file = finding.file;
  scenario.text = finding.text;
  scenario.finding = finding.finding;
  scenario.expect = finding.expect;
  // A fix may only narrow a race.
  scenario.seeds = uses_drivers(scenario) ? finding.seeds : std::max(finding.seeds, kSearchRuns);
  return parsed;
}

report::ScenarioResult test_corrected_lock(const model::Scenario& scenario,
                                           const analysis::RunPlan& plan,
                                           const std::atomic<bool>& stop) {
  HOLDFAST_CHECK(scenario.finding.has_value());
  const auto start = std::chrono::steady_clock::now();
  CorrectedLockTest test{plan, stop, scenario.finding->cause};
  report::ScenarioResult& result = test.result;
  test.run(scenario, plan.first_seed, plan.seeds);

  // Some schedule reaches a design limit with any lock.
  const report::Cause cause = analysis::cause_of_title(test.cause).value_or(report::Cause::pause);
  if (result.violations.empty() && label_of(cause) != report::Label::design_limit) {
    test.search_again(scenario, is_shown_by_command(cause));
  }

  result.name = scenario.name;
  result.description = scenario.description;
  result.file = scenario.file;
  result.text = scenario.text;
  result.world = history::World::sim;
  result.first_seed = plan.first_seed;
  result.seconds = analysis::seconds_since(start);
  result.expectation_text = fmt::format("no {} and no other bug", test.cause);

  if (!result.violations.empty()) return result;
  if (stop) {
    result.interrupted = true;
    result.verdict_text = "interrupted";
  } else if (result.checked == 0) {
    result.verdict_text = "not checked";
    result.not_met_reason = "no client acquired the lock, or its keys could not be followed";
  } else if (!test.why_incomplete.empty()) {
    result.verdict_text = "incomplete";
    result.not_met_reason = test.why_incomplete;
  } else {
    result.met = result.is_fixed_finding = true;
    result.verdict_text =
        fmt::format("fixed: not found again in {}; explore again to look for other bugs",
                    report::counted(result.runs, "run"));
  }
  return result;
}

}  // namespace holdfast::explore
