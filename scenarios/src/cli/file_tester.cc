#include "scenarios/src/cli/file_tester.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "reports/render/output_files.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/cli/confirm_live.h"
#include "scenarios/src/cli/table_files.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/search/declarations.h"
#include "scenarios/src/suite/render/table_notes.h"
#include "scenarios/src/suite/requirements.h"
#include "scenarios/src/suite/setting_fixes.h"
#include "scenarios/src/util/skipped_fixes.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::cli {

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
}

TestShare FileTester::run_share(engine::Share share) {
  if (immediate_bugs_) return {};  // The merge finds them too.
  progress_.start({});
  plan_table(share);
  search::SearchOptions options = options_.search;
  options.share = share;
  TestShare done{search(std::move(options))};

  // The runs of the table would not finish either.
  std::vector<std::uint64_t> forms;
  if (table_ && done.search.unfinished == 0) forms = table_->forms_in(share);
  const auto measure = [&](std::uint64_t i) { return table_->save_form(forms[i]); };
  const auto add = [&](std::uint64_t i, suite::SavedForms::value_type saved) {
    done.forms.insert(std::move(saved));
    progress_.count_form(table_->effort(forms[i]), nullptr);
    return engine::Next::go_on;
  };
  engine::run_trials(forms.size(), {options_.search.jobs, {}, is_stopped_}, measure, add);
  progress_.finish();
  return done;
}

suite::TestResult FileTester::run(const TestShare* merged) {
  is_stopped_ = [outer = util::stop_condition()] { return interrupted || outer(); };
  start_ = Clock::now();
  progress_.start(options_.time);
  if (baseline_) {
    const auto changed = differences(subject_, job.length, *baseline_);
    if (!changed.empty()) in_turn([&] { print_sentence(suite::changed_settings_text(changed)); });
  }

  suite::TestResult done = untested();
  done.result = options_.rows ? search::SearchResult{.is_replay = true} : replay();
  const bool replay_ends_test = options_.rows || !options_.finding.empty() ||
                                (options_.fails_fast && !done.result.examples.empty());
  if (options_.rows) plan_table();
  if (!replay_ends_test) {
    print_early(done.result);
    replayed_ = std::move(done.result.examples);
    done.result = find_bugs(merged);
  }

  const auto search_end = Clock::now();
  done.unchecked = search::list_unchecked(subject_);
  if (const model::DriverSpec* const driver = subject_.scenario.lock.driver()) {
    done.versions = external::describe(subject_.scenario, *driver).versions;
    done.libraries = external::shipped_libraries_text(subject_.scenario);
  }
  if (table_) add_table(merged, done);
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
          .refuted = subject_.refuted,
          .updates_baseline = options_.updates_baseline,
          .has_requirement = suite::states_requirement(file),
          .is_in_ci = is_in_ci() && !options_.rows};
}

// Returns true once the test is stopped, or this share of a time budget has passed. The required
// rows are no part of the budget.
bool FileTester::has_used(double share) const {
  if (is_stopped_()) return true;
  return options_.time && running_forms_ == 0 &&
         Clock::now() - start_ - Clock::duration(time_of_forms_) >= share * *options_.time;
}

bool FileTester::fails(const check::Finding& one) const {
  // The name of a saved finding's scenario ends with its Finding::slug().
  const bool is_asked_for =
      !options_.finding.empty() && saved_.scenarios.at(0).name.ends_with("-" + one.slug());
  return engine::fails_test(subject_.scenario, one, options_.strict, is_asked_for);
}

// Returns the options for the work after the search.
search::SearchOptions FileTester::analysis_options() const {
  search::SearchOptions options = options_.search;
  options.should_stop = [this] { return has_used(1); };
  options.on_progress = [this](const std::string& activity) { progress_.set_activity(activity); };
  return options;
}

// Likewise for work that a time budget must not end, or else a worse result could pass.
search::SearchOptions FileTester::unlimited_options() const {
  search::SearchOptions options = analysis_options();
  options.should_stop = is_stopped_;
  options.is_accepted = [this](const auto& one) { return subject_.accepts(one); };
  return options;
}

suite::TestSetup FileTester::setup_for_fixes(search::SearchOptions options) const {
  std::string command = program_name + " test " + path_word(subject_.scenario.file);
  if (!options_.save_in.empty()) command += " --save-in " + model::shell_word(options_.save_in);
  if (options_.strict) command += " --strict";
  command += replay_out_option(options_.out);
  return {subject_,           job,     baseline_,      options_.rows, options_.save_in,
          std::move(options), command, options_.strict};
}

// -- The search

search::SearchResult FileTester::replay() {
  in_turn([this] {
    for (const std::string& file : saved_.outdated) {
      print_sentence(file + " no longer applies to this lock; you can delete it.");
    }
    if (saved_.unfitting) {
      print_sentence(
          "The finding's faults may no longer fit the lock, so a search takes its place.");
    }
  });
  search::SearchResult result =
      saved_.replay({.should_stop = is_stopped_,
                     .ends_search = [this](const auto& one) { return fails(one); },
                     .is_accepted = [this](const auto& one) { return !fails(one); }});
  if (saved_.scenarios.empty() || interrupted || !options_.finding.empty()) return result;

  in_turn([&] {
    print(fmt::format("Replayed {}{}.\n", report::counted(saved_.scenarios.size(), "saved finding"),
                      result.examples.empty() ? " without a failure" : ""));
  });
  return result;
}

// Searches, unless that has been done, and prints each bug when it is found.
search::SearchResult FileTester::find_bugs(const TestShare* merged) {
  plan_table();
  search::SearchResult result;
  if (immediate_bugs_ || merged != nullptr) {
    result = immediate_bugs_ ? *immediate_bugs_ : merged->search;
    print_new_bugs(result);
  } else {
    search::SearchOptions options = options_.search;
    options.on_bug = [this](const search::SearchResult& so_far) { print_new_bugs(so_far); };
    // Every run with a fault, and every row of the table, would only repeat such a bug.
    options.ends_faults = [this](const check::Finding& one) {
      return !subject_.scenario.application && one.is_bug() && one.needs_no_fault && fails(one);
    };
    options.ends_once_failed = !options.has_random_runs;
    if (table_ && !options_.fails_fast) options.interlude = required_rows();
    result = search(std::move(options));
  }

  for (const auto& [key, example] : replayed_) result.examples[key] = example;
  search_for_unconfirmed(subject_, unlimited_options(), result);
  return result;
}

// Simulates the trials, and counts them for the progress.
search::SearchResult FileTester::search(search::SearchOptions search) const {
  // The last quarter of a time budget is for the table, for shrinking and for testing fixes.
  search.should_stop = [this] { return has_used(0.75); };
  search.ends_search = [this](const check::Finding& one) {
    return options_.fails_fast && one.is_bug() && fails(one);
  };
  search.is_accepted = [this](const auto& one) { return subject_.accepts(one); };
  search.on_plan = [&](std::size_t planned) {
    const bool counts_runs = search.has_random_runs && !options_.time;
    progress_.expect_runs(search.share.size(counts_runs ? search.runs : planned));
  };

  bool has_bug = false;
  search.on_run = [&](const std::vector<check::Finding>& found) {
    progress_.count_run();
    const auto is_failing_bug = [this](const auto& one) { return one.is_bug() && fails(one); };
    if (search.ends_once_failed && std::ranges::any_of(found, is_failing_bug) &&
        !std::exchange(has_bug, true)) {
      progress_.expect_only(search::kRunsAfterBug);
    }
  };
  return search::search(subject_, search);
}

// -- The table

// Sets `table_`, if the test can have a table.
void FileTester::plan_table(engine::Share share) {
  if (subject_.scenario.application || immediate_bugs_) return;
  const auto make = [this] {
    table_.emplace(subject_, job, options_.rows.value_or(std::set<suite::Row>()), baseline_,
                   options_.search.filter, options_.updates_baseline);
  };
  if (!util::run_unless([this] { return has_used(0.75); }, make)) return;

  double effort = 0;
  for (const std::uint64_t form : table_->forms_in(share)) effort += table_->effort(form);
  progress_.expect_table(share.stride == 1 ? table_->rows() : 0, effort);
}

search::Interlude FileTester::required_rows() {
  const auto measure = [this](std::uint64_t form) -> engine::AddResult {
    ++running_forms_;
    const auto stop_timer = [this, start = Clock::now()](const void*) {
      time_of_forms_ += (Clock::now() - start).count() / options_.search.jobs;
      --running_forms_;
    };
    const std::unique_ptr<const void, decltype(stop_timer)> scope(this, stop_timer);
    add_form(form);
    return [this] {
      has_required_rows_ = true;
      return engine::Next::go_on;
    };
  };
  return {table_->required_forms(), measure};
}

void FileTester::add_form(std::uint64_t form, const suite::SavedForms& saved) {
  if (!table_->has_form(form)) {
    progress_.count_form(table_->effort(form), table_->add_form(form, saved));
  }
}

// Measures the rest of the table, if the search has finished its plan, and adds all known rows.
void FileTester::add_table(const TestShare* merged, suite::TestResult& done) {
  const search::SearchResult& result = done.result;
  const bool is_tested = !engine::why_untested(result.coverage());
  const bool is_whole = options_.rows || (is_tested && !result.stopped_at_bug() &&
                                          result.count(search::PlannedRun::State::not_run) == 0);
  const bool has_required_rows = is_tested && (has_required_rows_ || merged != nullptr);
  if (!is_whole && !interrupted && !(has_required_rows && table_->required_forms() > 0)) return;

  // To shrink one finding can take as long as several rows, so that begins ahead of them.
  const suite::SavedForms none;
  const auto work = [&](std::uint64_t number) -> engine::AddResult {
    if (number > 0) {
      add_form(number - 1, merged != nullptr ? merged->forms : none);
    } else {
      confirm_examples(done.result);
      analyse_examples(subject_, done.result, analysis_options(), options_.depth, &analysed_);
    }
    return [] { return engine::Next::go_on; };
  };
  const search::SearchOptions options = unlimited_options();
  engine::run_in_order(1 + (is_whole ? table_->forms() : table_->required_forms()),
                       {options.jobs, {}, options.should_stop}, work);

  done.missing_rows = table_->missing_rows();
  done.table = std::move(*table_).table();
  done.skips_search = options_.rows.has_value();
  done.unchecked_limits =
      suite::unchecked_limits(subject_.scenario, *done.table, done.missing_rows);
  if (std::ranges::none_of(done.table->rows, &suite::TableRow::applies)) return done.table.reset();
  name_evidence(options_.out, subject_, *done.table);

  // Even after Ctrl-C there is some time for this.
  util::run_unless([] { return false; },
                   [&] {
                     for (const suite::TableRow& row : done.table->rows) {
                       for (const auto& [key, run] : row.measured.bugs) {
                         add_bugs_of_run(run->scenario, run->seed, options, done.result);
                       }
                     }
                   });
  add_fixes(done);
}

// Tests fixes for the missed requirements, unless the test has left out rows.
void FileTester::add_fixes(suite::TestResult& done) const {
  const search::SearchOptions options = unlimited_options();
  progress_.expect_only(0);  // Nothing tells how many candidates will be needed.
  const auto test = [&] { suite::add_fixes(setup_for_fixes(options), done); };
  const bool is_wanted = done.missing_rows.empty() && !util::skips_fixes();
  if (is_wanted && util::run_unless(options.should_stop, test)) return;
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

  // After stopping at a bug, drop the unconfirmed design limits instead of making the user wait.
  search::SearchOptions confirming = analysis_options();
  if (result.stopped_at_bug()) confirming.should_stop = [] { return true; };
  confirm_design_limits(subject_, confirming, result);
}

// Analyses the examples of `result`, decides which fail the test, and saves those.
std::vector<search::ExplainedExample> FileTester::findings_of(search::SearchResult& result,
                                                              search::Depth depth) {
  confirm_examples(result);
  const suite::TestSetup setup = setup_for_fixes(analysis_options());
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
  // Later runs can still show that harm without a known cause comes from one of these bugs.
  search::SearchResult bugs{.early_end = search::EarlyEnd::first_bug};
  bool has_new = false;
  for (const auto& [key, example] : so_far.examples) {
    if (!example.finding.is_bug() || !fails(example.finding)) continue;
    if (so_far.may_be_named_later(example) || replayed_.contains(key)) continue;
    bugs.examples.emplace(key, example);
    has_new |= known_bugs_.insert(key).second;
  }
  if (!has_new) return;

  bugs.planned = so_far.planned;
  bugs.examples.insert(replayed_.begin(), replayed_.end());
  print_early(bugs);
}

// Prints the failing findings of `result` while the test goes on. There is no need to if the test
// ends at the first bug, or will print every finding with its fixes or its result on real Redis.
void FileTester::print_early(search::SearchResult& result) {
  if (options_.fails_fast || options_.is_verbose) return;
  const auto findings = findings_of(result, std::min(options_.depth, search::Depth::design_limits));
  in_turn([&] { printer_.print_unprinted(findings); });
}

}  // namespace holdfast::cli
