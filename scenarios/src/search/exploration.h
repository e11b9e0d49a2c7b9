// Everything that the test of one lock file has found, and whether the test passes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/search/declarations.h"
#include "scenarios/src/search/findings.h"
#include "scenarios/src/search/table.h"

namespace holdfast::search {

// The search of one file.
struct Exploration {
  std::string name;
  SearchResult result;
  std::vector<ExplainedExample> findings;
  bool was_interrupted = false;
  std::string file = {};
  std::string output_name = {};  // As in Subject.
  bool lacks_watchdog = false;   // The lock has a driver, and its file declares no watchdog.
  std::vector<Unchecked> unchecked = {};
  // Wall-clock time: the total, and the part spent on shrinking, explaining and testing fixes.
  double seconds = 0, seconds_after_search = 0;
  std::map<std::string, std::string> versions = {};  // Of the packages of the lock's driver.
  std::optional<Table> table = {};
  bool updates_baseline = false;  // A worse result then does not fail the test.

  std::string why_untested() const;  // Returns "" if the search tested something.
  // Returns a sentence without a full stop: "Found 1 bug, 0 weaknesses and 7 design limits".
  std::string headline() const;
  // Returns true if the row fails the test, because it is worse than the baseline.
  bool fails(const TableRow& row) const {
    return engine::fails_baseline(row.change == Change::worse, updates_baseline);
  }
  bool is_worse() const;    // Returns true if any row fails.
  bool has_passed() const;  // Asks engine/gate.h.
  // Returns the names of the failing findings and rows, or what was not tested, or "" if the test
  // passed.
  std::string why_failed() const;
};

// Returns "Found 1 bug, 0 weaknesses and 7 design limits".
std::string count_findings(std::size_t bugs, std::size_t weaknesses, std::size_t limits);
// Joins the descriptions of faults, of which some may be empty, or returns "no fault".
std::string faults_text(std::vector<std::string> faults);

}  // namespace holdfast::search
