// Tests one lock file: follows its suite::Course, prints and saves its findings, and tests fixes.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/src/cli/finding_printer.h"
#include "scenarios/src/cli/ordered_output.h"
#include "scenarios/src/cli/test_progress.h"
#include "scenarios/src/suite/retest.h"

namespace holdfast::cli {

class FileTester : suite::Audience {
 public:
  // Reads the saved findings and the baseline of options.subjects[index]. Throws Exit if they are
  // damaged. The other arguments must outlive the tester.
  FileTester(const TestOptions& options, std::size_t index, TestProgress& progress,
             OrderedOutput& output);

  // Simulates a share of the trials and of the forms, for a shard.
  suite::TestShare run_share(engine::Share share);
  // Replays, searches, measures the table, and saves and prints the findings. During a merge,
  // `merged` replaces the work of the shards. After Ctrl-C, returns what is known.
  suite::TestResult run(const suite::TestShare* merged);
  // Returns the result of a test that was interrupted before it had any.
  suite::TestResult untested() const;

  bool has_replays() const { return !saved_.scenarios.empty(); }

  suite::Job job;
  bool has_environment_failure = false;

 private:
  using Clock = std::chrono::steady_clock;

  bool has_used(double share) const;
  bool fails(const check::Finding& one) const { return search::fails(subject_, search_, one); }
  suite::TestSetup test_setup() const;
  search::AnalysisOptions analysis_options() const;
  suite::FixSetup fix_setup(const suite::TestSetup& test) const;

  void expect_runs(std::uint64_t count) override { progress_.expect_runs(count); }
  void expect_table(std::size_t rows, double effort) override {
    progress_.expect_table(rows, effort);
  }
  void after_run(const search::SearchResult& so_far) override;
  void after_form(double effort, const suite::TableRow* finished_row) override;
  void analyse(search::SearchResult& result) override;

  search::SearchResult replay(suite::Course& course);
  void add_fixes(const suite::TestSetup& test, suite::TestResult& done) const;

  void confirm_examples(search::SearchResult& result) const;
  std::vector<search::ExplainedExample> findings_of(search::SearchResult& result,
                                                    search::Depth depth);
  void judge_and_save(search::ExplainedExample& example);
  void print_new_bugs(const search::SearchResult& so_far);
  void print_early(search::SearchResult& result);
  void in_turn(const std::function<void()>& print) const { output_.print_for(index_, print); }

  const TestOptions& options_;
  const std::size_t index_;
  const plan::Subject& subject_ = options_.subjects[index_];
  const std::optional<search::SearchResult>& immediate_bugs_ = options_.immediate_bugs[index_];
  TestProgress::File& progress_;
  OrderedOutput& output_;
  FindingPrinter printer_{options_, subject_};
  search::SavedFindings saved_{subject_, options_.save_in, options_.finding};
  std::optional<suite::Baseline> baseline_;

  // Its should_stop() is true after Ctrl-C, or once the test of an earlier file has thrown.
  search::SearchOptions search_ = options_.search;
  Clock::time_point start_ = Clock::now();
  bool is_shard_ = false;

  std::map<std::string, search::Example> replayed_;  // The saved findings that fail, by key.
  std::set<std::string> known_bugs_;                 // The keys that print_new_bugs() has seen.
  search::AnalysedExamples analysed_;
  bool has_failed_to_save_ = false;
};

}  // namespace holdfast::cli
