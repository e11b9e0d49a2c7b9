// `holdfast test` replays the saved findings of a lock, and then searches for the faults and timing
// that break it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <set>

#include "reports/output_files.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/cli/output_copy.h"
#include "scenarios/src/cli/run_scenario.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/cli/test_options.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/search/application_trials.h"
#include "scenarios/src/search/first_calls.h"
#include "scenarios/src/search/saved_findings.h"
#include "scenarios/src/search/summary.h"
#include "scenarios/src/worlds/common/lock_claims.h"

namespace holdfast::check {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Finding, check, harmed, cause, excuse, call, suffix, origin,
                                   needs_no_fault)
}  // namespace holdfast::check

namespace holdfast::search {
HOLDFAST_SHARD_MEMBERS(Example, trial, finding, rank, first_run, seed, complete, worst_harm,
                       needs_no_fault)
HOLDFAST_SHARD_MEMBERS(PlannedRun, site, command, fault, is_generated, state, worst)
HOLDFAST_SHARD_MEMBERS(SearchResult, runs, unfinished, grants, contended_grants, jobs, faults,
                       checked, examples, planned, ttl_margin, version_warnings, key_gap,
                       was_planned, lacks_sites, stopped_at_bug, is_replay)
}  // namespace holdfast::search

namespace holdfast::cli {
namespace {

using std::chrono::steady_clock;

// Replays a finding on real Redis and records the result. Returns false if the environment failed.
bool confirm_live(search::ExplainedExample& example) {
  std::map<std::string, std::string> set{{"/worlds", R"(["live"])"}};
  set["/expect"] = fmt::format(R"({{"{}": "can-be-violated"}})", name(example.finding.check));

  const auto parsed = model::parse_text(example.text, example.name, set);
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    // Omit the advice, which is meant for the author of a scenario file.
    example.live = "not run: " + errors->front().message;
    return true;
  }

  const auto& events = example.run.history.events;
  if (!events.empty() && Duration(events.back().at) > std::chrono::minutes(1)) {
    print_note(
        fmt::format("{} takes about {} s per run on real Redis; a lower lock.ttl shortens it.",
                    example.finding.title(), Duration(events.back().at) / std::chrono::seconds(1)));
  }

  // Real timing differs from run to run, so a bug with a narrow window gets several runs.
  const std::uint64_t runs = example.finding.is_bug() ? 3 : 1;
  example.live = runs == 1 ? "not reproduced in one run" : "not reproduced in three runs";
  for (RunOptions options; options.seed <= runs; ++options.seed) {
    report::ScenarioResult result;
    try {
      result = run_live(std::get<model::Scenario>(parsed), options);
    } catch (const external::Failure& failure) {
      if (failure.exit_code != external::Failure::kRejected) throw;
      example.live = std::string("not run: ") + failure.what();
      return true;
    } catch (const model::NotPermitted& error) {
      example.live = std::string("not run: ") + error.what();
      return true;
    }

    if (result.environment_failures > 0) {
      example.live = "failed: " + result.environment_failure;
      return false;
    }
    const bool confirmed = std::ranges::any_of(result.checks, [&](const auto& count) {
      return count.check == example.finding.check && count.violated > 0;
    });
    if (confirmed || result.interrupted) {
      example.live = result.interrupted ? "interrupted" : "confirmed";
      break;
    }
  }
  return true;
}

// Prints the result for one file, and ends with its worst finding.
void print_exploration(const TestOptions& options, const search::Subject& subject,
                       const search::Exploration& done) {
  for (const search::ExplainedExample& example : done.findings) {
    if (options.finding.empty() || !example.is_explained) continue;
    report::ScenarioResult steps;
    steps.world = history::World::sim;
    steps.name = example.finding.title();
    steps.violations.emplace_back(example.run).fixes = example.fixes;
    print_violations(steps);
    if (!example.live.empty()) print("On real Redis: " + example.live + "\n");
  }
  if (!options.finding.empty()) return;

  std::string text = done.result.is_replay ? "" : render_overview(done, options.is_verbose);
  for (const search::Subject::Accepted& entry : subject.accepted) {
    const auto is_covered = [&](const auto& example) {
      return entry.name.covers(example.second.finding);
    };
    const auto has_title = [&](const search::ExplainedExample& one) {
      return one.fails && std::ranges::count(entry.name.titles, one.finding.title()) > 0;
    };
    if (std::ranges::any_of(done.findings, has_title)) {
      text += fmt::format("The accepted \"{}\" does not cover the id below.\n", entry.written);
    } else if (done.why_failed().empty() &&
               std::ranges::none_of(done.result.examples, is_covered)) {
      text += fmt::format("{} was not found; you can remove it from \"accept\".\n", entry.written);
    }
  }
  print(text + render_findings(done.findings, options.is_verbose));
}

// Writes the pages, junit.xml and report.md. Returns the first error.
std::optional<std::string> write_pages(const TestOptions& options,
                                       const std::vector<search::Exploration>& explorations) {
  const std::filesystem::path folder = std::filesystem::path(options.out) / "test";
  const std::map<std::string, std::string> pages = render_pages(explorations);
  for (const auto& [file, page] : pages) {
    if (auto problem = report::write_file(folder / file, page)) return problem;
  }
  return options.junit.empty() ? std::nullopt : write_copy(options.junit, pages.at("junit.xml"));
}

// The test of one lock file.
class LockTest {
 public:
  // Reads the saved findings. Throws Exit if they are damaged.
  LockTest(const TestOptions& options, const search::Subject& subject, Progress& status)
      : options_(options),
        subject_(subject),
        status_(status),
        saved_(subject, options.save_in, options.finding) {
    if (const auto problem =
            report::check_no_links(saved_.folder.parent_path(), saved_.folder.filename())) {
      bad_input(*problem);
    }
    if (print_all(saved_.errors)) throw Exit{kBadInput};
  }

  // Simulates a share of the trials.
  search::SearchResult search(analysis::Share share = {}) const {
    std::uint64_t runs = 0, planned = 0;
    std::set<std::string> bugs;
    search::SearchOptions search = options_.search;
    search.share = share;

    // The last quarter of a time budget is for shrinking and for testing fixes.
    search.should_stop = [this] { return has_used(0.75); };
    search.ends_search = [this](const check::Finding& one) {
      return !options_.keeps_going && one.is_bug() && fails(one);
    };
    search.is_accepted = [this](const auto& one) { return subject_.accepts(one); };
    search.on_plan = [&](std::size_t count) { planned = count; };
    search.on_run = [&](const std::vector<check::Finding>& found) {
      // Announce only the run's first bug. Its others may be the same mistake.
      const auto bug = std::ranges::find_if(
          found, [this](const auto& one) { return one.is_bug() && fails(one); });
      if (bug != found.end() && bugs.insert(bug->title()).second) {
        show_status("");
        print_note(fmt::format("Found {}: {}", bug->title(), bug->reason()));
      }
      ++runs;
      status_.show([&] {
        return "run " + report::grouped(runs) +
               (runs <= planned ? " of " + report::grouped(planned) : ", at random");
      });
    };
    search::SearchResult result = search::search(subject_, search);
    show_status("");
    return result;
  }

  // Replays, searches, and saves the findings. During a merge, `merged` replaces the search.
  search::Exploration run(const search::SearchResult* merged) {
    start_ = steady_clock::now();
    search::SearchResult result = replay();
    if (options_.finding.empty() && (result.examples.empty() || options_.keeps_going)) {
      auto replayed = std::move(result.examples);
      result = merged != nullptr ? *merged : search();
      for (auto& [group, example] : replayed) result.examples[group] = std::move(example);
    }

    const auto search_end = steady_clock::now();
    std::vector<search::ExplainedExample> findings = findings_of(result);
    for (search::ExplainedExample& example : findings) judge_and_save(example);
    for (search::ExplainedExample& example : findings) {
      if (!options_.confirm_live || interrupted) break;
      status_.show([&] { return "replaying " + example.name + " on real Redis"; });
      has_environment_failure |= !confirm_live(example);
    }
    show_status("");

    const model::LockSpec& lock = subject_.scenario.lock;
    return {.name = subject_.scenario.name,
            .result = result,
            .findings = std::move(findings),
            .was_interrupted = interrupted,
            .file = subject_.scenario.file,
            .lacks_watchdog = lock.driver() != nullptr && !lock.options.watchdog,
            .unchecked = list_unchecked(subject_),
            .seconds = analysis::seconds_since(start_),
            .seconds_after_search = analysis::seconds_since(search_end)};
  }

  bool has_replays() const { return !saved_.scenarios.empty(); }

  bool has_environment_failure = false;

 private:
  // Returns true after Ctrl-C, or once this share of a time budget has passed.
  bool has_used(double share) const {
    return interrupted || (options_.time && steady_clock::now() - start_ >= share * *options_.time);
  }

  // Returns true if the finding fails the test. A saved finding that the user passed by name fails
  // as long as it reproduces, even if it is no bug. Its scenario's name ends with its
  // Finding::group().
  bool fails(const check::Finding& one) const {
    if (!options_.finding.empty() && saved_.scenarios.at(0).name.ends_with("-" + one.group())) {
      return true;
    }
    return (one.is_bug() || options_.strict) && !subject_.accepts(one);
  }

  search::SearchResult replay() {
    for (const std::string& file : saved_.outdated) {
      print(file + " no longer applies to this lock; you can delete it.\n");
    }
    if (saved_.unfitting) {
      print("The finding's faults may no longer fit the lock, so a search takes its place.\n");
    }
    search::SearchResult result =
        saved_.replay({.should_stop = [] { return interrupted.load(); },
                       .ends_search = [this](const auto& one) { return fails(one); },
                       .is_accepted = [this](const auto& one) { return !fails(one); }});
    if (saved_.scenarios.empty() || interrupted || !options_.finding.empty()) return result;

    const char* const failure =
        options_.keeps_going ? "" : ". The search will follow once no replay fails";
    print(fmt::format("Replayed {}{}.\n", report::counted(saved_.scenarios.size(), "saved finding"),
                      result.examples.empty() ? " without a failure" : failure));
    return result;
  }

  std::vector<search::ExplainedExample> findings_of(search::SearchResult& result) const {
    for (const auto& [group, example] : result.examples) {
      const bool is_known = static_cast<std::size_t>(example.finding.check) < check::kChecks;
      const bool is_file_name = example.finding.suffix.find('/') == std::string::npos;
      if (!is_known || !is_file_name || example.seed - 1 >= search::kSeedsPerFinding) {
        throw search::NotReproducible();  // A shard is forged.
      }
    }

    search::SearchOptions search = options_.search;
    search.should_stop = [this] { return has_used(1); };
    search.on_progress = [this](const std::string& activity) {
      status_.show([&] { return activity; });
    };

    // After stopping at a bug, drop the unconfirmed design limits instead of making the user wait.
    search::SearchOptions confirming = search;
    if (result.stopped_at_bug) confirming.should_stop = [] { return true; };
    confirm_design_limits(subject_, confirming, result);
    return make_findings(subject_, result, search, options_.depth);
  }

  // Decides whether the finding fails the test, and saves it if so.
  void judge_and_save(search::ExplainedExample& example) {
    example.accepted = subject_.why_accepted(example.finding);
    example.fails = fails(example.finding);
    if (!example.fails) return;

    try {
      example.run.reproduce = program_name + " test " + model::shell_word(saved_.save(example)) +
                              model::as_options(subject_.scenario.overrides);
    } catch (const std::runtime_error& error) {
      has_environment_failure =
          print_error(std::string(error.what()) + "; choose a folder with --save-in");
    }
  }

  const TestOptions& options_;
  const search::Subject& subject_;
  Progress& status_;
  search::SavedFindings saved_;
  steady_clock::time_point start_ = steady_clock::now();
};

// Returns the driver's interpreter and the versions of its packages, each after a comma.
std::string environment_text(const model::Scenario& scenario) {
  if (scenario.lock.driver() == nullptr) return "";
  const external::Description& driver = external::describe(scenario, *scenario.lock.driver());
  std::string text = driver.interpreter.empty() ? "" : ", " + driver.interpreter;
  for (const auto& [package, version] : driver.versions) {
    text += fmt::format(", {} {}", package, version);
  }
  return text;
}

// Says what the search will do, and warns about settings that are wrong or make it slow.
void print_search_plan(const TestOptions& options, const search::Subject& subject) {
  if (&subject != &options.subjects.front()) print("\n");
  print_escaped_line(
      fmt::format("Testing {}{}{}", subject.scenario.file,
                  subject.workload && !subject.scenario.application ? " with its own clients" : "",
                  environment_text(subject.scenario)));
  if (subject.scenario.lock.driver() != nullptr) {
    for (const std::string& sentence : search::find_contradictions(subject.scenario)) {
      print_escaped_line(sentence);
    }
  }
  if (search::omits_weaknesses(subject, options.search.filter) && options.finding.empty()) {
    print(
        "Searching for bugs. --strict adds the pauses and outages that can only show a "
        "weakness.\n");
  }
  if (!subject.ignored.empty()) {
    print("The search replaces the file's " + report::listed(subject.ignored) + ".\n");
  }

  const LockOptions& lock = subject.scenario.lock.options;
  const bool may_poll = worlds::claims_of(subject.scenario).waiting != history::Waiting::once;
  if (const auto retries = lock.ttl / lock.retry; may_poll && retries > 1'000) {
    print(fmt::format(
        "If the lock polls, runs are slow, because a waiter retries {} times per TTL. Lower "
        "lock.ttl or raise lock.retry with --set. A driver that makes one attempt is not slowed, "
        "and can declare its wait as \"once\".\n",
        retries));
  }
}

// Finds unwritable outputs before the search.
void prepare_output(const TestOptions& options) {
  exit_on_error(report::create_folder(options.out, "test"));
  if (!options.junit.empty()) exit_on_error(check_copy_path(options.junit, options.out));
  if (options.out == "reports-out") {
    exit_on_error(report::write_file("reports-out/.gitignore", "*\n"));
  }
}

// Prints the last line, which starts with "passed" or "failed". Returns true if all files passed.
bool print_verdict(const TestOptions& options, const std::vector<search::Exploration>& all,
                   bool has_environment_failure) {
  std::vector<std::string> failures;
  bool has_accepted_bug = false;
  for (const search::Exploration& one : all) {
    if (!one.why_failed().empty()) failures.push_back(one.file + ": " + one.why_failed());
    const bool was_cut =
        !one.result.stopped_at_bug &&
        (!one.result.was_planned || one.result.count(search::PlannedRun::State::not_run) > 0);
    if (was_cut && !one.was_interrupted) failures.emplace_back("raise or remove --budget");
    for (const search::ExplainedExample& example : one.findings) {
      has_accepted_bug |= example.finding.is_bug();
    }
  }
  if (all.back().was_interrupted) failures.emplace_back("the test was interrupted");
  if (has_environment_failure) failures.emplace_back("see the error above");

  if (!failures.empty()) {
    print(fmt::format("failed: {}\n", fmt::join(failures, "; ")));
  } else if (!options.finding.empty()) {
    print("passed: the finding no longer reproduces\n");
  } else {
    print(fmt::format("passed: no {}bug found in {}\n", has_accepted_bug ? "new " : "",
                      all.size() == 1 ? all[0].file : report::counted(all.size(), "file")));
  }
  return failures.empty();
}

}  // namespace

int test_command(const Arguments& arguments, Sharding& sharding) {
  TestOptions options = parse_test_options(arguments, sharding);
  Progress status;
  std::vector<LockTest> tests;
  std::vector<model::Scenario> inputs;
  for (const search::Subject& subject : options.subjects) {
    tests.emplace_back(options, subject, status);
    inputs.push_back(subject.scenario);
  }
  prepare_output(options);

  // A finding that no longer applies tests nothing, so a search takes its place.
  if (!tests.front().has_replays()) options.finding.clear();

  std::vector<search::SearchResult> merged;
  if (sharding.is_sharded()) {
    merged = sharding.collect(inputs, options.out, [&](std::size_t i, analysis::Share share) {
      return tests[i].search(share);
    });
  }

  std::vector<search::Exploration> done;
  for (std::size_t i = 0; i < tests.size(); ++i) {
    print_search_plan(options, options.subjects[i]);
    done.push_back(tests[i].run(merged.empty() ? nullptr : &merged[i]));
    print_exploration(options, options.subjects[i], done.back());
    if (done.back().was_interrupted) break;
  }

  const bool is_unwritten = print_error(write_pages(options, done));
  if (!is_unwritten) {
    print((options.finding.empty() ? "\nreport: " : "report: ") +
          (std::filesystem::path(options.out) / "test/index.html").string() + "\n");
  }
  const bool has_environment_failure =
      is_unwritten || std::ranges::any_of(tests, &LockTest::has_environment_failure);
  const bool has_passed = print_verdict(options, done, has_environment_failure);
  if (done.back().was_interrupted) return kInterrupted;
  if (has_environment_failure) return kEnvironmentFailure;
  return has_passed ? kOk : kNotMet;
}

}  // namespace holdfast::cli
