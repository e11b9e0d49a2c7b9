// Everything that the test of one lock file has found, and whether the test passes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/search/declarations.h"
#include "scenarios/src/search/findings.h"
#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

using search::ExplainedExample;
using search::PlannedRun;
using search::SearchResult;

struct TestResult {
  std::string name;
  SearchResult result;
  std::vector<ExplainedExample> findings;
  bool was_interrupted = false;
  std::string file = {};
  std::string output_name = {};  // As in Subject.
  bool is_application = false;
  bool lacks_watchdog = false;  // The lock has a driver, and its file declares no watchdog.
  std::string long_job = {};  // A sentence, if the declared job outlasts a key that is not renewed.
  std::vector<std::string> refuted = {};  // As in Subject. Each fails the test.
  std::vector<search::Unchecked> unchecked = {};
  // Wall-clock time: the total, and the part spent on shrinking, explaining and testing fixes.
  double seconds = 0, seconds_after_search = 0;
  std::map<std::string, std::string> versions = {};  // Of the packages of the lock's driver.
  std::string libraries = {};                        // As in report::ScenarioResult.
  std::vector<std::string> file_warnings = {};       // About the lock file.
  std::string gap = {};  // For an application: why the model is wrong in all of its runs, or "".
  std::optional<Table> table = {};
  std::vector<Row> missing_rows = {};              // The test ended before it had measured them.
  std::vector<std::string> unchecked_limits = {};  // See requirements.h.
  bool skips_search = false;                       // The user has asked only for rows.
  bool updates_baseline = false;                   // A worse result then does not fail the test.
  bool has_requirement = false;                    // The file has "survives" or "max_blocked".
  bool is_in_ci = false;

  std::vector<std::string> warnings() const;  // Those about the file, and those from its runs.
  std::string why_untested() const;           // Returns "" if the search tested something.
  // Returns a sentence without a full stop: "Found 1 bug, 0 weaknesses and 7 design limits".
  // Adds left_out().
  std::string headline() const;
  // Returns sentences that say what the test has left out, on purpose or at Ctrl-C, or "".
  std::string left_out() const;
  bool fails(const TableRow& row) const {
    return engine::fails_row(row.misses_requirement(), row.regresses(), updates_baseline);
  }
  bool misses_requirement() const;  // Returns true if any row does.
  bool is_worse() const;            // Returns true if any row fails only because of the baseline.
  bool lacks_limits() const;        // Returns true if the test fails because no figure has a limit.
  bool fails_as_a_whole() const;    // Asks engine/gate.h.
  bool has_passed() const;
  // Returns the names of the failing findings and rows, or what was not tested, or "" if the test
  // passed.
  std::string why_failed() const;
};

// Joins the descriptions of faults, of which some may be empty, or returns "no fault".
std::string faults_text(std::vector<std::string> faults);

}  // namespace holdfast::suite
