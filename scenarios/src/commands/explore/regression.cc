#include "scenarios/src/commands/explore/regression.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/commands/explore/subject.h"
#include "scenarios/src/model/checkout.h"
#include "scenarios/src/model/duration.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/overrides.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using ParseErrors = std::vector<model::ParseError>;

// A waiter sends hundreds of commands. A fix moves a command by a few places per call.
constexpr std::size_t kNearbyCommands = 20;
constexpr std::uint64_t kSeedsPerNearbyCommand = 2;

// Reads the explored file. A finding is data from a stranger, so it may name only a scenario in the
// checkout, and no error quotes any other file.
std::variant<Subject, ParseErrors> read_explored_file(const model::Scenario& finding,
                                                      std::map<std::string, std::string> set) {
  HOLDFAST_CHECK(finding.finding.has_value());
  const model::FindingSource& source = *finding.finding;
  model::Errors ignored;
  const auto text = model::read_included_file(source.file, model::checkout_root(), {}, ignored);
  if (!text || text->find("\"servers\"") == text->npos) {
    return ParseErrors{
        {source.origin,
         fmt::format(R"(the explored file "{}" is not a scenario in this checkout)", source.file),
         R"(run in the checkout's root, or correct "file")"}};
  }

  set.insert(source.set.begin(), source.set.end());
  auto subject = parse_subject(*text, source.file, set);
  const auto* const valid = std::get_if<Subject>(&subject);
  const Duration ttl = finding.lock.options.ttl;
  if (valid == nullptr || valid->scenario.lock.options.ttl == ttl) return subject;
  set.emplace("/lock/ttl", fmt::format(R"("{}")", model::duration_literal(ttl)));
  return parse_subject(*text, source.file, set);
}

bool is_command(Failpoint point) {
  return point == Failpoint::command_sent || point == Failpoint::protocol_step ||
         point == Failpoint::acquire_sent;
}

// Returns a copy of `scenario` for each nearby command to which one of its faults can move.
std::vector<model::Scenario> with_moved_faults(const model::Scenario& scenario,
                                               std::uint64_t seed) {
  using Hit = model::Trigger::OnFailpoint;
  std::vector<model::Scenario> variants;
  for (std::size_t i = 0; i < scenario.faults.size(); ++i) {
    const std::optional<Hit>& own = scenario.faults[i].when.on;
    if (!own || !is_command(own->point)) continue;

    // A protocol's release that has become one script has no failpoint but before_release.
    std::vector<Hit> hits;
    simulated::SimRun run(scenario);
    run.observe_failpoints([&](const Hit& hit, history::Nanos) {
      const bool fits = is_command(hit.point) || hit.point == Failpoint::before_release;
      if (fits && hit.client == own->client && hit != *own) hits.push_back(hit);
    });
    run.run(seed, {i});

    std::ranges::sort(hits, {}, [&](const Hit& hit) {
      return std::tuple(std::max(hit.nth, own->nth) - std::min(hit.nth, own->nth), hit.nth,
                        hit.point);
    });
    hits.resize(std::min(hits.size(), kNearbyCommands));
    for (const Hit& hit : hits) variants.emplace_back(scenario).faults[i].when.on = hit;
  }
  return variants;
}

// Accumulates the runs of one test in its result, up to the first run that fails.
struct CorrectedLockTest {
  const analysis::RunPlan& plan;
  const std::atomic<bool>& stop;
  std::string cause;
  report::ScenarioResult result = {};

  void run(const model::Scenario& scenario, std::uint64_t seeds) {
    simulated::SimRun simulation(scenario);
    for (std::uint64_t i = 0; i < seeds && result.violations.empty() && !stop; ++i) {
      const check::CheckResult& checked = simulation.run(plan.first_seed + i);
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
        return one.title() == cause && !(is_fenced && one.cause == analysis::Cause::pause);
      };

      const auto found = analysis::classify(scenario, simulation.history(), checked);
      auto worst = std::ranges::find_if(found, is_back);
      if (worst == found.end()) worst = std::ranges::find_if(found, &analysis::Violation::is_bug);
      if (worst != found.end()) fail(scenario, plan.first_seed + i, *worst);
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
    result.not_met_reason = found.labelled().text();
  }
};

}  // namespace

model::ParseResult with_current_lock(const model::Scenario& finding,
                                     std::map<std::string, std::string> set) {
  const auto subject = read_explored_file(finding, std::move(set));
  if (const auto* errors = std::get_if<ParseErrors>(&subject)) return *errors;
  HOLDFAST_CHECK(finding.finding.has_value());

  // The corrected lock may lack a failpoint, which the parser would reject. Every lock has this
  // one.
  model::Scenario trial = finding;
  for (model::FaultSpec& fault : trial.faults) {
    if (fault.when.on) fault.when.on->point = Failpoint::acquired;
  }
  auto parsed = model::parse_workload(std::get<Subject>(subject).scenario, trial_text(trial));
  if (const auto* errors = std::get_if<ParseErrors>(&parsed)) {
    return ParseErrors{{finding.finding->origin,
                        fmt::format("the finding no longer fits {}: {}", finding.finding->file,
                                    errors->front().message),
                        "explore that file again"}};
  }

  auto& scenario = std::get<model::Scenario>(parsed);
  HOLDFAST_CHECK(scenario.faults.size() == finding.faults.size());
  for (std::size_t i = 0; i < scenario.faults.size(); ++i)
    scenario.faults[i].when = finding.faults[i].when;
  scenario.description =
      fmt::format("{} (with {}{})", finding.description, model::path_in_checkout(scenario.file),
                  model::as_options(scenario.overrides));
  scenario.name = finding.name;
  scenario.file = finding.file;
  scenario.text = finding.text;
  scenario.finding = finding.finding;
  scenario.expect = finding.expect;
  scenario.seeds = finding.seeds;
  return parsed;
}

report::ScenarioResult test_corrected_lock(const model::Scenario& scenario,
                                           const analysis::RunPlan& plan,
                                           const std::atomic<bool>& stop) {
  HOLDFAST_CHECK(scenario.finding.has_value());
  const auto start = std::chrono::steady_clock::now();
  CorrectedLockTest test{plan, stop, scenario.finding->cause};
  report::ScenarioResult& result = test.result;
  test.run(scenario, plan.seeds);
  if (result.violations.empty() && !stop) {
    for (const model::Scenario& variant : with_moved_faults(scenario, plan.first_seed)) {
      test.run(variant, std::min(plan.seeds, kSeedsPerNearbyCommand));
    }
  }

  result.name = scenario.name;
  result.description = scenario.description;
  result.file = scenario.file;
  result.text = scenario.text;
  result.world = history::World::sim;
  result.first_seed = plan.first_seed;
  result.seconds = analysis::seconds_since(start);
  result.expectation_text = fmt::format("no {} and no other bug", test.cause);

  if (!result.violations.empty()) {
    result.verdict_text = "not fixed";
  } else if (stop) {
    result.interrupted = true;
    result.verdict_text = "interrupted";
  } else if (result.checked == 0) {
    result.verdict_text = "not checked";
    result.not_met_reason = "no client acquired the lock, or its keys could not be followed";
  } else {
    result.met = result.is_fixed_finding = true;
    result.verdict_text =
        fmt::format("fixed: not found again in {}", report::counted(result.runs, "run"));
  }
  return result;
}

}  // namespace holdfast::explore
