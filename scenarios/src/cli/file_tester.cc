#include "scenarios/src/cli/file_tester.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "reports/render/output_files.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/cli/confirm_live.h"
#include "scenarios/src/cli/table_files.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/search/declarations.h"
#include "scenarios/src/suite/render/table_notes.h"
#include "scenarios/src/suite/render/table_text.h"
#include "scenarios/src/suite/requirements.h"
#include "scenarios/src/suite/setting_fixes.h"
#include "scenarios/src/util/skipped_fixes.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::cli {
namespace {

// Returns a sentence if the declared job is sure to outlast the lock's key, or else "".
std::string long_job_text(const model::LockSpec& lock, suite::Job job) {
  const bool is_known =
      lock.driver() == nullptr || lock.watchdog_source == model::SettingSource::measured;
  const bool is_declared =
      job.source == suite::Job::Source::work || job.source == suite::Job::Source::clients;
  if (!is_known || !is_declared || lock.options.watchdog || job.length <= lock.options.ttl) {
    return "";
  }
  return fmt::format(
      "Also, the job of {} is longer than the TTL of {}, and nothing renews the key.",
      suite::seconds_text(job.length), suite::seconds_text(lock.options.ttl));
}

}  // namespace

FileTester::FileTester(const TestOptions& options, std::size_t index, TestProgress& progress,
                       OrderedOutput& output)
    : options_(options),
      index_(index),
      progress_(progress.add_file(subject_.scenario.file)),
      output_(output) {
  if (const auto problem =
          report::check_no_links(saved_.folder.parent_path(), saved_.folder.filename())) {
    bad_input(*problem);
  }
  if (print_all(saved_.errors)) throw Exit{kBadInput};
  const bool searches = options.finding.empty() || !has_replays();
  if (searches) baseline_ = read_baseline(subject_, options.updates_baseline);
  job = suite::job_of(subject_, baseline_ ? std::optional(baseline_->work) : std::nullopt);
  search_.should_stop = [] { return interrupted.load(); };
  if (!searches) search_.asked_for = saved_.scenarios.at(0).name;
}

suite::TestShare FileTester::run_share(engine::Share share) {
  if (immediate_bugs_) return {};  // The merge finds them too.
  is_shard_ = true;
  progress_.start({});
  const suite::TestSetup setup = test_setup();
  suite::TestShare done = suite::Course(setup, saved_, *this).run_share(share);
  progress_.finish();
  is_shard_ = false;
  return done;
}

suite::TestResult FileTester::run(const suite::TestShare* merged) {
  search_.should_stop = [outer = util::stop_condition()] { return interrupted || outer(); };
  start_ = Clock::now();
  progress_.start(options_.time);
  if (baseline_) {
    const auto changed = differences(subject_, job.length, *baseline_);
    if (!changed.empty()) in_turn([&] { print_sentence(suite::changed_settings_text(changed)); });
  }

  const suite::TestSetup setup = test_setup();
  suite::Course course(setup, saved_, *this);
  suite::TestResult done = untested();
  if (!options_.rows) done.result = replay(course);
  if (options_.finding.empty()) {
    print_early(done.result);
    replayed_ = std::move(done.result.examples);
    if (immediate_bugs_ || merged != nullptr) {
      course.take_over(immediate_bugs_ ? suite::TestShare{*immediate_bugs_} : *merged);
      print_new_bugs(immediate_bugs_ ? *immediate_bugs_ : merged->search);
    }
    course.finish(done);
  }

  const auto search_end = Clock::now();
  done.unchecked = search::list_unchecked(subject_);
  if (const model::DriverSpec* const driver = subject_.scenario.lock.driver()) {
    done.versions = external::describe(subject_.scenario, *driver).versions;
    done.libraries = external::shipped_libraries_text(subject_.scenario);
  }
  if (done.table) {
    name_evidence(options_.out, subject_, *done.table);
    add_fixes(setup, done);
  }
  done.findings = findings_of(done.result, options_.depth);
  if (options_.confirm_live) {
    const auto on_progress = analysis_options().on_progress;
    has_environment_failure |= !confirm_live(done, options_.live_jobs, on_progress);
  }
  progress_.finish();

  done.was_interrupted = interrupted;
  done.seconds = engine::seconds_since(start_);
  done.seconds_after_search = engine::seconds_since(search_end);
  in_turn([&] { printer_.print_result(done); });
  return done;
}

suite::TestResult FileTester::untested() const {
  const model::Scenario& file = subject_.scenario;
  return {.name = file.name,
          .result = {.was_planned = false},
          .findings = {},
          .was_interrupted = true,
          .file = file.file,
          .output_name = subject_.output_name,
          .is_application = file.application.has_value(),
          .lacks_watchdog = file.lock.driver() != nullptr && !file.lock.options.watchdog &&
                            file.lock.watchdog_source != model::SettingSource::measured,
          .long_job = file.application ? "" : long_job_text(file.lock, job),
          .refuted = subject_.refuted,
          .updates_baseline = options_.updates_baseline,
          .has_requirement = suite::states_requirement(file),
          .is_in_ci = is_in_ci() && !options_.rows};
}

// Returns true once the test is stopped, or this share of a time budget has passed.
bool FileTester::has_used(double share) const {
  return search_.should_stop() ||
         (options_.time && Clock::now() - start_ >= share * *options_.time);
}

// The last quarter of a time budget is for shrinking and for testing fixes.
suite::TestSetup FileTester::test_setup() const {
  return {.subject = subject_,
          .job = job,
          .baseline = baseline_,
          .rows = options_.rows,
          .options = search_,
          .is_over_budget = [this] { return has_used(0.75); },
          .updates_baseline = options_.updates_baseline};
}

// Returns the options for the work after the search.
search::AnalysisOptions FileTester::analysis_options() const {
  return {search_.jobs, [this] { return has_used(1); },
          [this](const std::string& activity) { progress_.set_activity(activity); }};
}

suite::FixSetup FileTester::fix_setup(const suite::TestSetup& test) const {
  std::string command = program_name + " test " + path_word(subject_.scenario.file);
  if (!options_.save_in.empty()) command += " --save-in " + model::shell_word(options_.save_in);
  if (search_.is_strict) command += " --strict";
  return {test, options_.save_in, command + replay_out_option(options_.out), analysis_options()};
}

// -- The course

search::SearchResult FileTester::replay(suite::Course& course) {
  in_turn([this] {
    for (const std::string& file : saved_.outdated) {
      print_sentence(file + " no longer applies to this lock; you can delete it.");
    }
    if (saved_.unfitting) {
      print_sentence(
          "The finding's faults may no longer fit the lock, so a search takes its place.");
    }
  });
  search::SearchResult result = course.replay();
  if (saved_.scenarios.empty() || interrupted || !options_.finding.empty()) return result;

  in_turn([&] {
    print(fmt::format("Replayed {}{}.\n", report::counted(saved_.scenarios.size(), "saved finding"),
                      result.examples.empty() ? " without a failure" : ""));
  });
  return result;
}

void FileTester::after_run(const search::SearchResult& so_far) {
  progress_.count_run();
  if (!is_shard_) print_new_bugs(so_far);
}

void FileTester::after_form(double effort, const suite::TableRow* finished_row) {
  progress_.count_form(effort, finished_row,
                       finished_row != nullptr && test_setup().fails(*finished_row));
}

void FileTester::analyse(search::SearchResult& result) {
  confirm_examples(result);
  analyse_examples(subject_, result, analysis_options(), options_.depth, &analysed_);
}

// Tests fixes for the missed requirements, unless the test has left out rows. A time budget does
// not end that.
void FileTester::add_fixes(const suite::TestSetup& test, suite::TestResult& done) const {
  suite::FixSetup setup = fix_setup(test);
  setup.options.should_stop = search_.should_stop;
  setup.on_fix = [this](const suite::TableFix& fix, const std::vector<suite::Row>& rows) {
    std::vector<std::string> names;
    names.reserve(rows.size());
    for (const suite::Row id : rows) names.emplace_back(info(id).name);
    progress_.announce(fmt::format("found a fix for {}: {}", report::listed(names), fix.options));
  };

  progress_.expect_only(0);  // Nothing tells how many candidates will be needed.
  const bool is_wanted = done.missing_rows.empty() && !util::skips_fixes() &&
                         search_.ending != search::Ending::at_first_failure;
  if (is_wanted && util::run_unless(search_.should_stop, [&] { suite::add_fixes(setup, done); })) {
    return;
  }
  for (suite::TableRow& row : done.table->rows) row.has_untested_fixes = true;
}

// -- The findings

// Leaves only valid and exact examples in `result`.
void FileTester::confirm_examples(search::SearchResult& result) const {
  for (const auto& [group, example] : result.examples) {
    const bool is_known = static_cast<std::size_t>(example.finding.check) < check::kChecks;
    const bool is_file_name = example.finding.suffix.find('/') == std::string::npos;
    if (!is_known || !is_file_name || example.seed - 1 >= search::kSeedsPerFinding) {
      throw search::NotReproducible();  // A shard is forged.
    }
  }

  // After an early end, drop the unconfirmed design limits instead of making the user wait.
  search::SearchOptions confirming = search_;
  confirming.should_stop = [&] { return result.has_ended_early() || has_used(1); };
  confirm_design_limits(subject_, confirming, result);
}

// Analyses the examples of `result`, decides which fail the test, and saves those.
std::vector<search::ExplainedExample> FileTester::findings_of(search::SearchResult& result,
                                                              search::Depth depth) {
  confirm_examples(result);
  const suite::TestSetup test = test_setup();
  const suite::FixSetup setup = fix_setup(test);
  auto findings =
      make_findings(subject_, result, setup.options, depth, &analysed_, judge_of_fixes(setup));
  for (search::ExplainedExample& example : findings) judge_and_save(example);
  return findings;
}

// Decides whether the finding fails the test, and saves it if so.
void FileTester::judge_and_save(search::ExplainedExample& example) {
  example.accepted = subject_.scenario.why_accepted(example.finding);
  example.fails = fails(example.finding);
  if (!example.fails) return;

  try {
    // The reader of a CI log lacks the saved file, but the same search saves it again.
    std::string words = path_word(saved_.save(example));
    if (is_in_ci() && options_.finding.empty()) {
      words = path_word(subject_.scenario.file) + options_.search_words;
    }
    example.run.reproduce = program_name + " test " + words +
                            model::as_options(subject_.scenario.overrides) +
                            replay_out_option(options_.out);
  } catch (const std::runtime_error& error) {
    if (std::exchange(has_failed_to_save_, true)) return;
    has_environment_failure =
        print_error(std::string(error.what()) + "; choose a folder with --save-in");
  }
}

// Prints the failing bugs that a search has found so far, if any of them is new.
void FileTester::print_new_bugs(const search::SearchResult& so_far) {
  const auto is_ready = [&](const auto& entry) {
    const auto& [key, example] = entry;
    return example.finding.is_bug() && fails(example.finding) &&
           !so_far.may_be_named_later(example) && !replayed_.contains(key);
  };
  auto ready = so_far.examples | std::views::filter(is_ready);
  const std::size_t known = known_bugs_.size();
  for (const auto& [key, example] : ready) {
    if (!known_bugs_.insert(key).second) continue;
    progress_.announce(fmt::format("BUG in run {}: {}", report::grouped(example.first_run),
                                   example.finding.title()));
  }
  if (known_bugs_.size() == known) return;
  if (search_.ending == search::Ending::once_failed && !search_.has_random_runs) {
    progress_.expect_only(suite::kRunsAfterBug);
  }

  // Later runs can still show that harm without a known cause comes from one of these bugs.
  search::SearchResult bugs{.early_end = search::EarlyEnd::first_failure};
  bugs.examples.insert(ready.begin(), ready.end());
  bugs.planned = so_far.planned;
  bugs.examples.insert(replayed_.begin(), replayed_.end());
  print_early(bugs);
}

// Prints the failing findings of `result` while the test goes on. There is no need to if the test
// ends at the first failure, or will print every finding with its fixes or its result on real
// Redis.
void FileTester::print_early(search::SearchResult& result) {
  if (search_.ending == search::Ending::at_first_failure || options_.is_verbose) return;
  const auto findings = findings_of(result, std::min(options_.depth, search::Depth::design_limits));
  in_turn([&] { printer_.print_unprinted(findings); });
}

}  // namespace holdfast::cli
