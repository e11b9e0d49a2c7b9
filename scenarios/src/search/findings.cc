#include "scenarios/src/search/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>

#include "reports/explain/harm.h"
#include "reports/render/escape.h"
#include "reports/render/outcome.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/replay/advice.h"
#include "scenarios/src/replay/fixes.h"
#include "scenarios/src/replay/labels.h"
#include "scenarios/src/replay/recorded_runs.h"
#include "scenarios/src/replay/source_location.h"
#include "scenarios/src/search/duplicates.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::search {
namespace {

using Json = nlohmann::ordered_json;
using model::Scenario;

// Tries each fix on the finding's own scenario, and lets `judge` decide about those that work
// there.
std::vector<report::TestedFix> tested_fixes(const plan::Subject& subject,
                                            const ExplainedExample& example,
                                            const JudgeFix& judge) {
  auto parsed = model::parse_text(subject.file_text(example.trial).plain, subject.scenario.file, {},
                                  model::Worlds::sim_only);
  auto* const found = std::get_if<Scenario>(&parsed);
  if (found == nullptr) return {};
  found->checks_handover = subject.scenario.checks_handover;
  found->lock.watchdog_source = subject.scenario.lock.watchdog_source;

  // The subject may have renamed the file's servers, and added a resource.
  const auto file = replay::with_settings(subject.scenario, {});
  if (!file) return {};

  std::vector<report::TestedFix> fixes;
  bool protects_data = false;
  for (auto& [fix, result] : replay::try_fixes(*found, {example.seed, example.finding.check})) {
    if (result.works()) {
      const auto for_file = replay::carried_over(fix, *file);
      if (!for_file) continue;
      judge(*for_file, example.finding, result);
    }
    protects_data |= fix.guards_data && result.works();
    fixes.push_back(std::move(result));
  }

  // A shrunk trial has lost the reads on which a version check rests, so only the test can tell.
  const auto version = with_remedy(replay::Fix(*file), replay::Remedy::version_check);
  if (version && !protects_data && example.finding.is_limit() &&
      replay::has_damage(example.run.check_result)) {
    report::TestedFix result = version->described();
    result.outcome = report::FixOutcome::protects_data;
    std::erase_if(fixes, [&](const report::TestedFix& one) { return one.name == result.name; });
    judge(*version, example.finding, fixes.emplace_back(std::move(result)));
  }
  return fixes;
}

// Returns true if fixes should be tested for the finding. With a driver, the replays take seconds,
// which only a bug is worth.
bool deserves_replays(const plan::Subject& subject, const ExplainedExample& example) {
  return example.finding.is_bug() || !uses_drivers(subject.scenario);
}

// Returns how many runs may be spent on shrinking an example. There is no limit unless the lock
// uses a driver.
std::uint64_t shrinking_runs(const plan::Subject& subject, const SearchResult& result,
                             const Example& example) {
  const check::Finding& finding = example.finding;
  // kFewRuns is enough to try removing the faults, the epilogue and each client. kManyRuns is also
  // enough to try simplifying each step and number of a planned trial.
  constexpr std::uint64_t kFewRuns = 8, kManyRuns = 40;
  if (result.is_replay) return 0;
  if (!uses_drivers(subject.scenario)) return UINT64_MAX;

  // A random trial is larger, and may have any number of faults that it does not need.
  const std::uint64_t number = example.rank.trial_number;
  const bool is_random = number >= result.planned.size() || result.planned[number].is_large;
  if (finding.is_limit()) return is_random ? kFewRuns : 0;

  // In a planned trial of an application, only the faults can be removed. One run confirms the bug,
  // and a second tries without the faults.
  if (subject.scenario.application && !is_random) return finding.is_bug() ? 2 : 0;
  const std::uint64_t runs = finding.is_bug() ? kManyRuns : kFewRuns;
  return is_random ? 3 * runs : runs;
}

// Returns `options` with a should_stop() that also reports what is being done.
AnalysisOptions reporting(AnalysisOptions options, const std::string& activity) {
  options.should_stop = [activity, report = options.on_progress, stop = options.should_stop] {
    report(activity);
    return stop();
  };
  return options;
}

// Calls `work`, which simulates. Returns false if Ctrl-C has left no time to finish it.
bool if_time_remains(const std::function<void()>& work) {
  return util::run_unless([] { return false; }, work);
}

// Records and explains the run of a shrunk finding.
void explain_finding(const plan::Subject& subject, ExplainedExample& example) {
  const auto found = subject.parse(example.trial);
  HOLDFAST_CHECK(found.has_value());
  example.run = replay::record_violation(*found, example.seed, "");
  const auto& findings = example.run.check_result[example.finding.check].findings;
  if (std::ranges::count(findings, example.finding.events, &check::Finding::events) == 0) {
    throw NotReproducible();
  }

  // The run may also have violations with other causes.
  std::vector<check::Check> caused;
  for (const check::Check check : check::kBySeverity) {
    const auto all = engine::classify(*found, example.run.history, example.run.check_result, check);
    if (std::ranges::count(all, example.finding.title(), &check::Finding::title) > 0) {
      caused.push_back(check);
    }
  }
  example.harm = report::what_happened(caused, found->lock.permits > 1);

  replay::explain_violation(example.finding, example.run);
  example.is_explained = true;
  replay::locate_source(*found, example.run);
  if (!example.finding.is_bug() || found->application) return;
  example.first_bug = first_bug_of(*found, example.run);
}

void shrink_and_explain(const plan::Subject& subject, const SearchResult& result,
                        const AnalysisOptions& options, ExplainedExample& example) {
  const AnalysisOptions shrinking = reporting(options, "shrinking " + example.finding.slug());
  example.complete = false;
  if_time_remains([&] {
    static_cast<Example&>(example) =
        shrink(subject, example, shrinking.should_stop, shrinking_runs(subject, result, example));
  });

  options.on_progress("explaining " + example.finding.key());
  if_time_remains([&] { explain_finding(subject, example); });
}

// Returns the "finding" object of a saved scenario: the lock file, its overrides and the cause.
Json source_of(const plan::Subject& subject, const std::string& cause) {
  Json keys = {{"file", report::valid_utf8(model::path_in_checkout(subject.scenario.file))}};
  for (const auto& [pointer, json] : subject.scenario.overrides) {
    keys["set"][pointer] =
        Json::parse(json, nullptr, /*allow_exceptions=*/true, /*ignore_comments=*/true);
  }
  keys["cause"] = cause;
  return keys;
}

// Shortens each absolute path in the text of an uncaught error to its file name.
std::string without_folders(std::string text) {
  constexpr std::string_view kDelimiters = " \n\t\"'(";
  for (std::size_t at = 0; (at = text.find('/', at)) != text.npos; ++at) {
    if (at > 0 && text[at - 1] != ':' && kDelimiters.find(text[at - 1]) == kDelimiters.npos) {
      continue;
    }
    const std::size_t last_slash = text.rfind('/', text.find_first_of(kDelimiters, at));
    text.erase(at, last_slash + 1 - at);
  }
  return text;
}

// Adds the text of a finding's file and, if there is a `judge`, its tested fixes.
void complete_finding(const plan::Subject& subject, const AnalysisOptions& options,
                      const JudgeFix& judge, ExplainedExample& example) {
  const auto found = subject.parse(example.trial);
  HOLDFAST_CHECK(found.has_value());

  example.faults = found->faults;
  example.has_extra_copy = found->application && found->application->load.extra_copy;
  if (!example.is_explained) {
    example.harm = report::what_happened({example.finding.check}, found->lock.permits > 1);
  }

  Json keys = {{"seeds", example.seed}, {"name", example.name}};
  std::string_view reason = example.finding.reason();
  reason.remove_suffix(1);  // A description has no full stop.
  keys["description"] = reason;
  keys["finding"] = source_of(subject, example.finding.title());

  std::vector<report::TestedFix>& fixes = example.run.fixes;
  if (judge && example.is_explained && deserves_replays(subject, example)) {
    util::run_unless(options.should_stop, [&] { fixes = tested_fixes(subject, example, judge); });
  }
  if (example.is_explained) replay::advise(*found, example.run);
  if (judge && options.should_stop()) example.complete = false;

  // The file starts with a comment that explains it.
  std::string head;
  const auto comment = [&](const std::string& text) {
    for (const std::string& line : report::wrap(text, 97)) head += "// " + line + "\n";
  };
  const std::string& sentence = example.run.explanation.sentence;
  const bool has_paths = example.finding.check == check::Check::library_crash;
  const std::string summary = has_paths ? without_folders(sentence) : sentence;
  comment(fmt::format(
      "Found by Holdfast. {}.",
      example.is_explained ? summary : "Pass this file to `holdfast test` for an explanation"));
  comment(report::capitalized(example.labelled().text()));
  if (!fixes.empty()) head += "//\n// Tested fixes:\n";
  for (const report::TestedFix& fix : report::by_usefulness(fixes)) {
    comment("- " + fix.text());
  }
  example.text = subject.file_text(example.trial, keys.dump());
  example.text.masked.insert(0, head);
}

}  // namespace

std::vector<ExplainedExample> analyse_examples(const plan::Subject& subject,
                                               const SearchResult& result,
                                               const AnalysisOptions& options, Depth depth,
                                               AnalysedExamples* earlier) {
  std::vector<ExplainedExample> findings;
  for (const auto& [key, one] : result.examples) {
    if (!subject.parse(one.trial) || one.rank.is_inexact) throw NotReproducible();
    if (!is_symptom(subject, result, one)) findings.push_back({one});
  }

  std::mutex mutex;  // Guards `earlier`.
  engine::for_each_index(findings.size(), options.jobs, [&](std::size_t i) {
    ExplainedExample& example = findings[i];
    if (example.finding.is_limit() && depth < Depth::design_limits) return;
    const Example found = example;
    const std::pair id(found.finding.key(), found.trial);

    if (const std::lock_guard lock(mutex); earlier != nullptr && earlier->contains(id)) {
      // Later runs may have shown more about the mistake.
      example = earlier->at(id);
      example.worst_harm = found.worst_harm;
      example.needs_no_fault = found.needs_no_fault;
      return;
    }
    shrink_and_explain(subject, result, options, example);
    if (const std::lock_guard lock(mutex); earlier != nullptr) earlier->emplace(id, example);
  });
  return findings;
}

std::vector<ExplainedExample> make_findings(const plan::Subject& subject,
                                            const SearchResult& result,
                                            const AnalysisOptions& options, Depth depth,
                                            AnalysedExamples* earlier, const JudgeFix& judge) {
  std::vector<ExplainedExample> findings =
      merge_duplicates(subject, analyse_examples(subject, result, options, depth, earlier));

  // Bugs with different origins may share a slug, but each needs its own page.
  std::map<std::string, int> counts;
  for (ExplainedExample& one : findings) {
    const int number = ++counts[one.finding.slug()];
    one.name =
        report::file_name(subject.output_name + "-" +
                          (number == 1 ? "" : fmt::format("{}-", number)) + one.finding.slug());
  }

  for (ExplainedExample& one : findings) {
    // A bug or weakness comes with a remedy in the code. Only a setting can help with a design
    // limit, so its fixes are tested at a lower depth.
    const bool tests_fixes =
        depth == Depth::all_fixes || (depth == Depth::design_limits && one.finding.is_limit());
    complete_finding(subject, reporting(options, "testing fixes for " + one.finding.key()),
                     tests_fixes ? judge : JudgeFix(), one);
  }
  return findings;
}

}  // namespace holdfast::search
