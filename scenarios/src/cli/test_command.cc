// `holdfast test` replays the saved findings of a lock, searches for the faults and timing that
// break it, and compares the harm of each kind of fault with the baseline.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <map>

#include "reports/render/output_files.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/cli/file_tester.h"
#include "scenarios/src/cli/output_copy.h"
#include "scenarios/src/cli/table_files.h"
#include "scenarios/src/cli/test_share.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/engine/measured_settings.h"
#include "scenarios/src/model/gaps.h"
#include "scenarios/src/plan/application_trials.h"
#include "scenarios/src/suite/render/summary.h"
#include "scenarios/src/suite/requirements.h"
#include "scenarios/src/worlds/common/lock_claims.h"

namespace holdfast::cli {
namespace {

// Writes the pages, junit.xml, report.md and the evidence. Returns the first error.
std::optional<std::string> write_pages(const TestOptions& options,
                                       const std::vector<suite::TestResult>& results) {
  const std::filesystem::path folder = std::filesystem::path(options.out) / "test";
  for (const suite::TestResult& one : results) {
    if (auto problem = write_evidence(options.out, one)) return problem;
  }

  const std::map<std::string, std::string> pages = render_pages(results);
  for (const auto& [file, page] : pages) {
    if (auto problem = report::write_report(folder / file, page)) return problem;
  }
  return options.junit.empty() ? std::nullopt : write_copy(options.junit, pages.at("junit.xml"));
}

std::vector<std::string> warnings_about(const model::Scenario& lock_file) {
  std::vector<std::string> all;
  all.reserve(lock_file.warnings.size());
  for (const model::ParseError& warning : lock_file.warnings) all.push_back(warning.text());
  return all;
}

// Returns the driver's interpreter and the versions of its packages, each after a comma.
std::string environment_text(const model::Scenario& scenario) {
  if (scenario.lock.driver() == nullptr) return "";
  const external::Description& driver = external::describe(scenario, *scenario.lock.driver());
  const auto after_comma = [](const std::string& text) { return text.empty() ? "" : ", " + text; };
  return after_comma(driver.interpreter) + after_comma(driver.packages_text());
}

// Says what the search will do, and warns about settings that are wrong or make it slow. Returns
// the warnings that belong in the reports.
std::vector<std::string> print_search_plan(const TestOptions& options,
                                           const plan::Subject& subject) {
  show_status("");
  if (&subject != &options.subjects.front()) print("\n");
  print_sentence(
      fmt::format("Testing {}{}{}", subject.scenario.file,
                  subject.workload && !subject.scenario.application ? " with its own clients" : "",
                  environment_text(subject.scenario)));
  if (const std::string measured = engine::measured_settings_text(subject.scenario.lock);
      !measured.empty()) {
    print_sentence("Measured: " + measured + ".");
  }
  for (const std::string& clause : subject.refuted) {
    print_sentence(
        fmt::format("{}. Correct the lock, or remove that setting from {} to have it measured.",
                    clause, subject.scenario.file));
  }
  std::vector<std::string> warnings = warnings_about(subject.scenario);
  for (const std::string& sentence : warnings) print_sentence(sentence);
  if (plan::omits_weaknesses(subject, options.search.filter) && options.finding.empty()) {
    print_sentence(
        "Searching for bugs. --strict adds the pauses and outages that can only show a "
        "weakness.");
  }
  if (!subject.ignored.empty()) {
    print_sentence("The search replaces the file's " + report::listed(subject.ignored) + ".");
  }

  const FullLockOptions& lock = subject.scenario.lock.options;
  const auto index = static_cast<std::size_t>(&subject - options.subjects.data());
  const bool may_poll = !subject.shortcuts.sleeping_waiters && !options.immediate_bugs[index] &&
                        worlds::claims_of(subject.scenario).waiting != history::Waiting::once;
  if (const auto retries = lock.ttl / lock.retry; may_poll && retries > 1'000) {
    print_sentence(fmt::format(
        "If the lock polls, runs are slow, because a waiter retries {} times per TTL. Lower "
        "lock.ttl or raise lock.retry with --set. A driver that makes one attempt is not slowed, "
        "and can declare its wait as \"once\".",
        retries));
  }
  return warnings;
}

// Gives the files that state no job the shortest job of all, so that their tables can be compared.
void share_job(const TestOptions& options, std::deque<FileTester>& tests) {
  Duration shortest = Duration::max();
  for (std::size_t i = 0; i < tests.size(); ++i) {
    const bool has_table = !options.subjects[i].scenario.application;
    if (has_table) shortest = std::min(shortest, tests[i].job.length);
  }
  for (std::size_t i = 0; i < tests.size(); ++i) {
    // Whether a file meets its requirements must not depend on the other files.
    if (suite::states_requirement(options.subjects[i].scenario)) continue;
    if (tests[i].job.source == suite::Job::Source::assumed) tests[i].job.length = shortest;
  }
}

// Finds unwritable outputs before the search.
void prepare_output(const TestOptions& options) {
  exit_on_error(report::create_folder(options.out, "test"));
  if (!options.junit.empty()) exit_on_error(check_copy_path(options.junit, options.out));
  if (options.out == "reports-out") {
    exit_on_error(report::write_file("reports-out/.gitignore", "*\n", report::IfExists::keep));
  }
}

// Returns what the tables of a passed test were held to, such as "requirements met; ". Names only
// what was checked in full.
std::string met_limits_text(const std::vector<suite::TestResult>& all) {
  bool has_requirement = false, has_baseline = true;
  for (const suite::TestResult& one : all) {
    if (!one.table || one.table->is_filtered) return "";
    if (std::ranges::any_of(one.table->rows, &suite::TableRow::is_partial)) return "";
    has_requirement |= one.has_requirement;
    has_baseline &= one.table->differences && !one.updates_baseline;
  }
  return std::string(has_requirement ? "requirements met; " : "") +
         (has_baseline ? "no regression; " : "");
}

// Prints the last line, which starts with "passed" or "failed".
void print_verdict(const TestOptions& options, const std::vector<suite::TestResult>& all,
                   bool has_environment_failure) {
  std::vector<std::string> failures;
  bool has_accepted_bug = false;
  for (const suite::TestResult& one : all) {
    if (!one.has_passed()) failures.push_back(one.file + ": " + one.why_failed());
    const bool was_cut =
        !one.result.has_ended_early() &&
        (!one.result.was_planned || one.result.count(search::PlannedRun::State::not_run) > 0);
    if (was_cut && !one.was_interrupted) failures.emplace_back("raise or remove --budget");
    for (const search::ExplainedExample& example : one.findings) {
      has_accepted_bug |= example.finding.is_bug();
    }
  }
  if (std::ranges::any_of(all, &suite::TestResult::was_interrupted)) {
    failures.emplace_back("the test was interrupted");
  }
  if (has_environment_failure) failures.emplace_back("see the error above");

  if (!failures.empty()) {
    print_sentence(fmt::format("failed: {}", fmt::join(failures, "; ")));
  } else if (!options.finding.empty()) {
    print("passed: the finding no longer reproduces\n");
  } else if (options.rows) {
    print_sentence("passed: no row missed a limit; the search for bugs was skipped");
  } else {
    print_sentence(fmt::format(
        "passed: {}no {}bug found in {}", met_limits_text(all), has_accepted_bug ? "new " : "",
        all.size() == 1 ? all[0].file : report::counted(all.size(), "file")));
  }
}

// Tests the files side by side, and prints their results in order. `merged` is empty unless this is
// a merge.
std::vector<suite::TestResult> test_files(const TestOptions& options, std::deque<FileTester>& tests,
                                          const std::vector<suite::TestShare>& merged,
                                          OrderedOutput& output) {
  std::vector<suite::TestResult> done;
  done.reserve(tests.size());
  for (const FileTester& test : tests) done.push_back(test.untested());

  const auto test = [&](std::uint64_t i) -> engine::AddResult {
    const plan::Subject& subject = options.subjects[i];
    if (!interrupted) {
      std::vector<std::string> warnings;
      output.print_for(i, [&] { warnings = print_search_plan(options, subject); });
      done[i] = tests[i].run(merged.empty() ? nullptr : &merged[i]);
      done[i].file_warnings = std::move(warnings);
      // A lock's table has its own place for a gap.
      const model::ModelGap* const gap = model::gap_touching(subject.scenario, 0);
      if (gap != nullptr && done[i].is_application) done[i].gap = gap->reason;
    }
    return [&output, i] {
      output.advance_to(i + 1);
      return engine::Next::go_on;
    };
  };

  // A time budget is meant for all cores, and other work would disturb a run on real servers.
  const bool takes_turns = options.time || options.confirm_live;
  engine::run_in_order(tests.size(), {.jobs = takes_turns ? 1 : options.search.jobs}, test);
  output.advance_to(tests.size());
  return done;
}

}  // namespace

int test_command(const Arguments& arguments, Sharding& sharding) {
  TestProgress progress;
  TestOptions options = parse_test_options(arguments, sharding);
  OrderedOutput output;
  std::deque<FileTester> tests;
  std::vector<model::Scenario> inputs;
  for (const plan::Subject& subject : options.subjects) {
    tests.emplace_back(options, tests.size(), progress, output);
    inputs.push_back(subject.scenario);
  }
  // A baseline must not depend on which other files were tested with it.
  if (!options.updates_baseline) share_job(options, tests);
  prepare_output(options);

  // A finding that no longer applies tests nothing, so a search takes its place.
  if (!tests.front().has_replays()) options.finding.clear();

  std::vector<suite::TestShare> merged;
  if (sharding.is_sharded()) {
    merged = sharding.collect(inputs, options.out, [&](std::size_t i, engine::Share share) {
      return tests[i].run_share(share);
    });
  }
  const std::vector<suite::TestResult> done = test_files(options, tests, merged, output);
  progress.end();

  print(render_tables(done, terminal_columns()) + (options.finding.empty() ? "\n" : ""));

  bool has_environment_failure = std::ranges::any_of(tests, &FileTester::has_environment_failure);
  for (std::size_t i = 0; options.updates_baseline && i < done.size(); ++i) {
    has_environment_failure |= print_error(update_baseline(options.subjects[i], done[i]));
  }
  if (print_error(write_pages(options, done))) {
    has_environment_failure = true;
  } else {
    print("report: " + (std::filesystem::path(options.out) / "test/index.html").string() + "\n");
  }

  print_verdict(options, done, has_environment_failure);
  return engine::exit_code({std::ranges::any_of(done, &suite::TestResult::was_interrupted),
                            has_environment_failure,
                            std::ranges::all_of(done, &suite::TestResult::has_passed)});
}

}  // namespace holdfast::cli
