// Tests one lock file. After the replay of its saved findings, the threads share this queue:
//
// 1. The trials of the workloads without a fault.
// 2. The forms of the rows that the file requires.
// 3. The other trials.
// 4. The analysis of the findings, and the other forms, if the search has finished its plan.
#pragma once

#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/src/cli/finding_printer.h"
#include "scenarios/src/cli/ordered_output.h"
#include "scenarios/src/cli/test_progress.h"
#include "scenarios/src/cli/test_share.h"
#include "scenarios/src/search/saved_findings.h"
#include "scenarios/src/suite/make_table.h"
#include "scenarios/src/suite/retest.h"

namespace holdfast::cli {

class FileTester {
 public:
  // Reads the saved findings and the baseline of options.subjects[index]. Throws Exit if they are
  // damaged. The other arguments must outlive the tester.
  FileTester(const TestOptions& options, std::size_t index, TestProgress& progress,
             OrderedOutput& output);

  // Simulates a share of the trials and of the forms, for a shard.
  TestShare run_share(engine::Share share);
  // Replays, searches, measures the table, and saves and prints the findings. During a merge,
  // `merged` replaces the work of the shards. After Ctrl-C, returns what is known.
  suite::TestResult run(const TestShare* merged);
  // Returns the result of a test that was interrupted before it had any.
  suite::TestResult untested() const;

  bool has_replays() const { return !saved_.scenarios.empty(); }

  suite::Job job;
  bool has_environment_failure = false;

 private:
  using Clock = std::chrono::steady_clock;

  bool has_used(double share) const;
  bool fails(const check::Finding& one) const;
  search::SearchOptions analysis_options() const;
  search::SearchOptions unlimited_options() const;

  suite::TestSetup setup_for_fixes(search::SearchOptions options) const;

  search::SearchResult replay();
  search::SearchResult find_bugs(const TestShare* merged);
  search::SearchResult search(search::SearchOptions search) const;

  void plan_table(engine::Share share = {});
  search::Interlude required_rows();
  void add_form(std::uint64_t form, const suite::SavedForms& saved = {});
  void add_table(const TestShare* merged, suite::TestResult& done);
  void add_fixes(suite::TestResult& done) const;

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

  // True after Ctrl-C, or once the test of an earlier file has thrown.
  engine::ShouldStop is_stopped_ = [] { return interrupted.load(); };
  Clock::time_point start_ = Clock::now();

  std::optional<suite::TableMaker> table_;
  bool has_required_rows_ = false;  // The search has come as far as those.
  // The required forms that are under way, and the share of the time that the others have taken.
  std::atomic<int> running_forms_ = 0;
  std::atomic<Clock::rep> time_of_forms_ = 0;

  std::map<std::string, search::Example> replayed_;  // The saved findings that fail, by key.
  std::set<std::string> known_bugs_;                 // The keys that print_new_bugs() has seen.
  search::AnalysedExamples analysed_;
  bool has_failed_to_save_ = false;
};

}  // namespace holdfast::cli
