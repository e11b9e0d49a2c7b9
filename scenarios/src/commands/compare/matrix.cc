#include "scenarios/src/commands/compare/matrix.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <utility>

#include "reports/render/outcome.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/classify.h"
#include "scenarios/src/analysis/fixes.h"
#include "scenarios/src/commands/compare/roles.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::compare {
namespace {

// Moves the run with the worst violation to the front, and returns that violation. Ranks by label
// (bugs first), and then by the severity of the check.
check::Finding select_worst(const model::Scenario& scenario,
                            std::vector<report::ViolationRun>& runs) {
  HOLDFAST_CHECK(!runs.empty());
  const auto rank = [](const check::Finding& one) {
    return std::pair(one.label(), one.severity_rank());
  };
  const auto classify = [&](const report::ViolationRun& run) {
    const auto violations = analysis::classify(scenario, run.history, run.check_result);
    HOLDFAST_CHECK(!violations.empty());
    return std::ranges::min(violations, {}, rank);
  };

  const auto worst = std::ranges::min_element(
      runs, {}, [&](const report::ViolationRun& run) { return rank(classify(run)); });
  std::rotate(runs.begin(), worst, worst + 1);
  return classify(runs.front());
}

// Returns true if the matrix may recommend the fix: it prevents the violation, causes no other, and
// changes only an option. All locks are compared with the same deployment and TTL.
bool is_remedy(const report::TestedFix& fix) {
  return fix.outcome == report::FixOutcome::prevents && fix.scope == report::FixScope::option &&
         !fix.violates_another;
}

// Returns the worst outcome that a user would see, whatever the lock claims to guarantee.
Verdict verdict_of(const report::ScenarioResult& result) {
  using enum check::Check;
  const auto violates = [&](auto... checks) {
    return std::ranges::any_of(result.checks, [&](const report::CheckCount& count) {
      return count.violated > 0 && ((count.check == checks) || ...);
    });
  };
  if (violates(mutual_exclusion, stale_write)) return Verdict::two_holders;
  if (violates(library_crash)) return Verdict::crash;
  const bool is_late =
      violates(progress, slow_handover, bounded_calls) || !result.unmet_requirement.empty();
  return is_late ? Verdict::stall : Verdict::nothing;
}

// Returns the driver options with which all of the seeds meet the scenario's requirements.
std::vector<std::string> fixes_for_stall(const model::Scenario& scenario, std::uint64_t seeds) {
  std::vector<std::string> found;
  for (analysis::Fix& fix : analysis::applicable_fixes(scenario)) {
    const auto* const before = scenario.lock.driver();
    const auto* const after = fix.scenario.lock.driver();
    if (!before || !after || before->options == after->options) continue;

    fix.scenario.required_facts = scenario.required_facts;
    simulated::SimRun run(fix.scenario);
    std::uint64_t seed = 1;
    while (seed <= seeds && run.run(seed).verdict == check::RunVerdict::no_violation) ++seed;
    if (seed > seeds) found.push_back(fmt::format("{} ({})", fix.name, fix.change));
  }
  return found;
}

// Sets the verdict of a cell whose runs violated no check.
void evaluate_without_violation(Cell& cell, const report::ScenarioResult& result) {
  if (result.met) {
    cell.verdict = Verdict::nothing;
  } else if (!result.unmet_requirement.empty()) {
    // The requirements of a standard fault say that the clients get and keep the lock in time.
    cell.verdict = Verdict::stall;
    cell.detail = fmt::format("{} of {} runs miss a requirement: \"{}\".", result.vacuous,
                              result.runs, result.unmet_requirement);
    if (result.world == history::World::sim) {
      cell.fixes = fixes_for_stall(*cell.scenario, result.runs);
    }
  } else {
    cell.verdict = Verdict::unchecked;
    cell.detail = report::capitalized(report::full_verdict(result)) + ".";
  }
}

// Says how often the `worst` violation occurred, and why it did in the first run of `result`.
std::string violation_text(const check::Finding& worst, const report::ScenarioResult& result) {
  const report::Explanation& why = result.violations.front().explanation;
  const auto count = std::ranges::find(result.checks, worst.check, &report::CheckCount::check);
  HOLDFAST_CHECK(count != result.checks.end());
  std::string text = fmt::format("{} is violated in {} of {} runs. {}", check::name(worst.check),
                                 count->violated, result.runs, why.sentence);
  if (text.back() != '.') text += '.';

  return fmt::format("{} Cause ({}): {}", text, worst.title(), worst.labelled().reason);
}

}  // namespace

std::vector<StandardFault> read_standard_faults(const std::string& path) {
  const auto text = model::read_text_file(path);
  if (!text) throw std::runtime_error("cannot read " + path);
  const auto file = nlohmann::ordered_json::parse(*text, nullptr, true, true);
  const std::map<std::string, Measure> measures{{"latency", Measure::latency},
                                                {"rate", Measure::rate},
                                                {"holder-recovery", Measure::holder_recovery},
                                                {"server-recovery", Measure::server_recovery}};

  std::vector<StandardFault> faults;
  for (const auto& entry : file.at("faults")) {
    if (!entry.contains("name")) continue;
    StandardFault fault{entry.at("name"), entry.at("description"), entry.value("live", true)};
    fault.key = entry.value("key", "");
    if (entry.contains("measure")) {
      fault.measure = measures.at(entry.at("measure"));
      fault.measured_in = entry.at("measured_in");
    }

    // The settings of the file and of the fault apply in that order.
    for (const auto& [name, servers] : file.at("deployments").items()) {
      const auto deployment = model::parse_text(R"({"servers": )" + servers.dump() + "}", path, {},
                                                model::Worlds::served);
      auto injected = faults_for(entry, roles_of(std::get<model::Scenario>(deployment)));
      if (injected.is_null()) continue;
      for (auto& one : injected) one.erase("suite");

      auto& overrides = fault.overrides[name];
      for (const auto* set : {&file.at("set"), &entry.at("set")}) {
        for (const auto& [key, value] : set->items()) overrides["/" + key] = value.dump();
      }
      overrides["/faults"] = injected.dump();
      overrides["/servers"] = servers.dump();
    }
    faults.push_back(std::move(fault));
  }
  return faults;
}

std::map<std::string, std::string> overrides_for(const StandardFault& fault,
                                                 const model::Scenario& scenario) {
  const auto found = fault.overrides.find(scenario.lock.nodes.size() > 1 ? "quorum" : "single");
  if (found == fault.overrides.end() || (!scenario.sim && !fault.live)) return {};

  const auto document = nlohmann::json::parse(scenario.text, nullptr, true, true);
  auto overrides = found->second;
  std::erase_if(overrides, [&document](const auto& entry) {  // Removing a missing key is an error.
    return entry.second == "null" && !document.contains(nlohmann::json::json_pointer(entry.first));
  });
  return overrides;
}

void evaluate(Cell& cell, report::ScenarioResult& result) {
  HOLDFAST_CHECK(cell.scenario.has_value());
  if (result.violations.empty()) return evaluate_without_violation(cell, result);

  // The cell shows the worst violation, so its report must explain that one.
  const check::Finding worst = select_worst(*cell.scenario, result.violations);
  report::ViolationRun& run = result.violations.front();
  analysis::explain_violation(worst, run);
  cell.verdict = verdict_of(result);
  cell.label = worst.label();
  cell.detail = violation_text(worst, result);

  if (result.world == history::World::sim) {
    run.fixes = analysis::test_fixes(*cell.scenario, run.seed, worst.check);
    analysis::advise(*cell.scenario, run.fixes, run);
  }
  for (const report::TestedFix& fix : run.fixes) {
    if (!is_remedy(fix)) continue;
    cell.fixes.push_back(fmt::format("{} ({}){}", fix.name, fix.change,
                                     fix.detail.empty() ? "" : ", " + fix.detail));
  }
}

void warn_of_side_effects(const Matrix& matrix, LockRow& row) {
  for (std::size_t column = 0; column < row.cells.size(); ++column) {
    const std::optional<model::Scenario>& scenario = row.cells[column].scenario;
    if (!scenario || !scenario->sim) continue;

    for (const analysis::Fix& fix : analysis::applicable_fixes(*scenario)) {
      // Each recommendation starts with the fix's name and change.
      std::vector<std::string*> advice;
      for (Cell& cell : row.cells) {
        for (std::string& text : cell.fixes) {
          const bool is_other_fault = &cell != &row.cells[column];
          if (is_other_fault && text.starts_with(fix.name + " (")) advice.push_back(&text);
        }
      }
      if (advice.empty()) continue;

      const auto broken = analysis::new_violations(*scenario, fix.scenario, matrix.seeds);
      if (broken.empty()) continue;
      for (std::string* text : advice) {
        *text += fmt::format(", but under {} it violates {}", matrix.faults[column].name,
                             report::listed(broken));
      }
    }
  }
}

}  // namespace holdfast::compare
