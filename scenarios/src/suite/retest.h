// Tests a lock file again with the settings of a fix, and judges the result as `holdfast test` will
// judge the command that is printed for that fix.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/replay/remedies.h"
#include "scenarios/src/suite/course.h"

namespace holdfast::suite {

// The test for which fixes are wanted.
struct FixSetup {
  const TestSetup& test;
  std::string save_in;  // As for SavedFindings.
  std::string command;  // Such as "holdfast test lock.json".
  search::AnalysisOptions options;
  // Gets a fix of the table as soon as it is found, with the rows that it fixes.
  std::function<void(const TableFix&, const std::vector<Row>&)> on_fix = {};
};

// Does each part of its work when it is first needed. Not thread-safe. All functions throw like
// SimRun::run(), which includes util::Stopped.
class Retest {
 public:
  // Returns null if the lock does not support the settings. `setup` must outlive the result.
  static std::shared_ptr<Retest> with(const FixSetup& setup, const replay::Settings& settings);
  Retest(const FixSetup& setup, plan::Subject subject);

  // Takes over what cannot differ from `known`, a test of the same lock on the same servers. Its
  // resources may be different, unless `is_same_file`.
  void reuse(const TestResult& known, bool is_same_file);

  const TableRow& operator[](Row id) { return course_.row(id); }
  void measure(const std::vector<Row>& rows) { course_.measure(rows); }
  const SearchResult& searched();  // Has the saved findings and the whole plan.

  // Returns a command that tests at least what the user's did, and all requirements.
  std::string command() const;
  // Returns why that command fails, or "".
  std::string failure();

  const model::Scenario& file() const { return subject_.scenario; }

 private:
  const FixSetup& original_;
  const plan::Subject subject_;
  const TestSetup setup_;
  search::SavedFindings saved_{subject_, original_.save_in, ""};
  Audience nobody_;
  Course course_{setup_, saved_, nobody_};
  std::optional<std::string> failure_;
};

// Returns a judge for the fixes of findings. It remembers its retests. `setup` must outlive it.
search::JudgeFix judge_of_fixes(const FixSetup& setup);

}  // namespace holdfast::suite
