#include "scenarios/src/commands/explore/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <stdexcept>
#include <tuple>

#include "reports/render/escape.h"
#include "reports/render/outcome.h"
#include "reports/render/output_files.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/batch.h"
#include "scenarios/src/analysis/fixes.h"
#include "scenarios/src/model/catalogue_files.h"
#include "scenarios/src/model/document.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::explore {
namespace {

using Json = nlohmann::ordered_json;
using model::Scenario;

std::string finding_prefix(const Subject& subject) {
  return report::file_name(model::stem(subject.scenario.file)) + "-";
}

// Returns the expectations that the scenario meets, as keys of a scenario file.
Json observed_expectations(const Scenario& scenario, std::uint64_t seeds) {
  const std::atomic<bool> never{false};
  const auto statistics = analysis::run_seeds(scenario, kTrialSeed, seeds, 1, never).statistics;

  Json keys = {{"seeds", seeds}};
  for (const check::InvariantInfo& invariant : check::kRegistry) {
    const auto& count = statistics.invariants[static_cast<std::size_t>(invariant.id)];
    if (count.violated == 0) continue;
    const bool always = count.violated == seeds && statistics.violated_vacuous == 0;
    keys["expect"][std::string(invariant.name)] = always ? "violated" : "can-be-violated";

    // Unchecked runs must not make the finding fail.
    if (statistics.checked < seeds || count.not_checked > 0) keys["min_checked"] = 0;
  }
  return keys;
}

// Searches for the same violation under a fix that prevented one run, and updates `fix` with the
// result. The search uses the finding's kinds of faults, and partitions.
void search_again(const Subject& fixed, const Scenario& found, const analysis::Violation& violation,
                  const SearchOptions& options, report::TestedFix& fix) {
  SearchOptions again{.invariant = violation.invariant, .seed = options.seed, .runs = options.runs};
  for (const auto& fault : found.faults) again.filter.kinds.emplace(kind_of(fault).name());
  if (options.filter.allows({model::Partition{}})) again.filter.kinds.emplace("partition");
  again.filter.max_faults = found.faults.empty() ? 0 : options.filter.max_faults;

  bool recurred = false;
  again.should_stop = [&] { return recurred || options.should_stop(); };
  again.on_run = [&](const std::optional<analysis::Violation>& other) {
    recurred = other && other->group() == violation.group() && other->limits == violation.limits;
  };
  const SearchResult result = search(fixed, again);

  const std::string runs = report::grouped(result.runs);
  if (recurred) {
    fix.outcome = report::FixOutcome::moves_window;
    fix.detail = fmt::format("a new search found it again in run {}", runs);
  } else if (result.runs < again.runs || result.checked.empty()) {
    fix.outcome = report::FixOutcome::inconclusive;
    fix.detail = "it prevents this run, but the new search was too short";
  } else {
    fix.detail = fmt::format("not found again in {} runs", runs);
  }
}

// Searches briefly for bugs under a fix, and warns in `fix` of one that the same search, made four
// times as long, does not find without it.
void search_for_side_effects(const Subject& subject, const Subject& fixed,
                             const SearchOptions& options, report::TestedFix& fix) {
  const auto bugs_of = [&](const Subject& lock, std::uint64_t runs) {
    std::set<check::Invariant> bugs;
    SearchOptions brief{.filter = options.filter, .seed = options.seed, .runs = runs};
    brief.should_stop = options.should_stop;
    brief.on_run = [&](const std::optional<analysis::Violation>& found) {
      if (found && found->is_bug()) bugs.insert(found->invariant);
    };
    search(lock, brief);
    return bugs;
  };

  std::set<check::Invariant> added = bugs_of(fixed, options.runs / 4);
  if (added.empty()) return;
  for (const check::Invariant known : bugs_of(subject, options.runs)) added.erase(known);
  if (added.empty() || options.should_stop()) return;
  fix.violates_another = true;
  fix.detail += fmt::format("; but under other faults it violates {}", name(*added.begin()));
}

// Repeats the faults that took the key from the lock's server on the masters that a fix adds.
// A short random search rarely hits a quorum of them during one lease. Updates `fix` if the
// violation returns.
void repeat_on_added_masters(const Scenario& found, const Finding& finding,
                             report::TestedFix& fix) {
  // Independent masters have no failover to repeat.
  if (finding.violation.limits[static_cast<std::size_t>(analysis::Limit::failover)]) return;

  for (analysis::Fix& changed : analysis::applicable_fixes(found)) {
    const std::vector<std::string>& nodes = changed.scenario.lock.nodes;
    if (changed.name != fix.name || nodes == found.lock.nodes) continue;

    for (const model::FaultSpec& fault : found.faults) {
      const bool loses_keys =
          fault.is<model::Evict, model::Flush, model::ClockChange, model::Crash, model::Restart>();
      if (!loses_keys || fault.target != nodes.front()) continue;
      for (std::size_t i = 1; i < nodes.size(); ++i) {
        changed.scenario.faults.emplace_back(fault).target = nodes[i];
      }
    }

    simulated::SimRun run(changed.scenario);
    for (std::uint64_t i = 0; i < kSeedsPerFinding; ++i) {
      if (run.run(finding.seed + i)[finding.violation.invariant].state != check::State::violated) {
        continue;
      }
      fix.outcome = report::FixOutcome::moves_window;
      fix.detail = "it returns if the same faults also hit the added masters";
      return;
    }
  }
}

// Tests each fix on the finding itself, and then tries to defeat those that prevent it.
void add_tested_fixes(const Subject& subject, const Scenario& found, const SearchOptions& options,
                      Finding& finding) {
  finding.fixes =
      analysis::test_fixes(found, finding.seed, finding.violation.invariant, options.should_stop);

  for (analysis::Fix& fix : analysis::applicable_fixes(subject.scenario)) {
    const auto tested = std::ranges::find(finding.fixes, fix.name, &report::TestedFix::name);
    if (tested == finding.fixes.end() || tested->outcome != report::FixOutcome::prevents) continue;

    // The searches replace the detail, which may have a warning.
    const std::string warning = tested->violates_another ? "; " + tested->detail : "";
    const Subject fixed{.scenario = std::move(fix.scenario), .workload = subject.workload};
    search_again(fixed, found, finding.violation, options, *tested);
    if (tested->outcome != report::FixOutcome::moves_window) {
      repeat_on_added_masters(found, finding, *tested);
    }
    tested->detail += warning;
    if (tested->outcome == report::FixOutcome::prevents && !tested->violates_another) {
      search_for_side_effects(subject, fixed, options, *tested);
    }
  }
}

// Fills in a shrunk finding: its explanation, its tested fixes and the text of its file.
void complete_finding(const Subject& subject, const SearchOptions& options, Finding& finding) {
  const auto found = subject.parse(finding.trial);
  HOLDFAST_CHECK(found.has_value());
  const analysis::Violation& violation = finding.violation;
  finding.run = analysis::record_violation(*found, finding.seed, "");
  const report::ViolationRun& run = finding.run;
  finding.explanation = report::explain(run.history, run.check_result, violation.invariant);
  finding.name = finding_prefix(subject) + violation.group();
  finding.clients = found->clients.size();
  finding.faults = found->faults;

  // Without time, run only the seeds up to the one that has the violation, and test no fixes.
  const bool has_time = !options.should_stop();
  Json keys = observed_expectations(*found, has_time ? kSeedsPerFinding : finding.seed);
  keys["name"] = finding.name;
  keys["description"] = violation.is_bug()
                            ? fmt::format("A bug that violates {}", name(violation.invariant))
                            : std::string(violation.limit_text());
  if (has_time) add_tested_fixes(subject, *found, options, finding);
  if (options.should_stop()) finding.complete = false;

  // The file starts with a comment that explains it.
  const auto comment = [&](const std::string& text) {
    for (const std::string& line : report::wrap(text, 97)) finding.text += "// " + line + "\n";
  };
  comment("Found by `holdfast explore`. " + finding.explanation.sentence);
  if (!finding.fixes.empty()) finding.text += "//\n// Tested fixes:\n";
  for (const report::TestedFix& fix : report::by_usefulness(finding.fixes))
    comment("- " + fix.text());
  finding.text += subject.file_text(finding.trial, keys.dump());
}

}  // namespace

std::vector<Finding> make_findings(const Subject& subject, const SearchResult& result,
                                   const SearchOptions& options) {
  std::vector<Example> examples;  // The groups of bugs sort first.
  examples.reserve(result.examples.size());
  for (const auto& [group, example] : result.examples) examples.push_back(example);
  std::vector<Finding> findings(examples.size());
  analysis::for_each_index(examples.size(), options.jobs, [&](std::size_t i) {
    findings[i] = {shrink(subject, examples[i], options.should_stop)};
  });

  // Shrinking can move an example to another group. Sort by the number of failed assumptions, by
  // severity and by size, and keep the first finding of each group.
  std::ranges::sort(findings, {}, [](const Finding& finding) {
    const analysis::Violation& violation = finding.violation;
    return std::tuple(violation.limits.count(), violation.limits.to_ulong(),
                      violation.severity_rank(), finding.trial.size(), finding.trial);
  });
  std::set<std::string> groups;
  std::erase_if(findings,
                [&](const Finding& one) { return !groups.insert(one.violation.group()).second; });

  // A finding has several fixes, so each new search gets only a small share of the runs.
  SearchOptions per_fix = options;
  per_fix.runs = std::min(result.runs, std::clamp<std::uint64_t>(result.runs / 40, 200, 5'000));
  analysis::for_each_index(findings.size(), options.jobs,
                           [&](std::size_t i) { complete_finding(subject, per_fix, findings[i]); });
  return findings;
}

std::string read_baseline(const std::string& folder, Baseline& baseline) {
  if (!std::filesystem::is_directory(folder)) return "expected a folder of findings";
  for (const std::string& file : model::catalogue_files(folder)) {
    model::Errors errors;
    const auto text = model::read_included_file(file, folder, {}, errors);
    if (!text) return errors.sorted().front().message;
    const auto document = model::read_document(*text, file, errors);
    const model::Value* const name = document ? document->find("name") : nullptr;
    if (name == nullptr || name->text.empty()) {
      return file + " is not a finding; repair or remove it";
    }

    // Accept each invariant that the file expects to be violated, always or sometimes.
    const model::Value* const expect = document->find("expect");
    for (const check::InvariantInfo& invariant : check::kRegistry) {
      const model::Value* const word = expect != nullptr ? expect->find(invariant.name) : nullptr;
      if (word == nullptr) continue;
      const auto expected = model::kExpectationNames.find(word->text);
      if (expected && expected != model::Expectation::holds) {
        baseline.emplace(name->text, invariant.id);
      }
    }
  }
  return "";
}

bool is_new(const Finding& finding, const Baseline& baseline) {
  return std::ranges::none_of(baseline, [&](const auto& entry) {
    const analysis::Violation known{entry.second, finding.violation.limits};
    return entry.first == finding.name &&
           known.severity_rank() <= finding.violation.severity_rank();
  });
}

void archive_findings(const Subject& subject, const std::string& folder) {
  const std::string prefix = finding_prefix(subject);
  const std::filesystem::path archive = folder + "/.previous";
  for (const std::string& file : model::json_files(folder)) {
    const std::string name = model::stem(file) + ".json";
    if (!name.starts_with(prefix + "bug-") && !name.starts_with(prefix + "limit-")) continue;
    if (const auto problem = report::create_folder(folder, archive.filename())) {
      throw std::runtime_error(*problem);
    }
    std::filesystem::rename(file, archive / name);
  }
}

}  // namespace holdfast::explore
