// Turns the examples of a search into findings: shrunk, explained, and with tested fixes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/commands/explore/shrink.h"

namespace holdfast::explore {

struct Finding : Shrunk {
  std::string name = {};  // Of the scenario and its file.
  report::Explanation explanation = {};
  std::vector<model::FaultSpec> faults = {};
  std::size_t clients = 0;
  std::uint64_t first_run = 0;  // As in Example.
  std::vector<report::TestedFix> fixes = {};
  std::vector<std::string> symptoms = {};  // Other findings with the same faulty command.
  std::string text = {};                   // A scenario file that meets its expectations.
  std::string live = {};                   // The result on real Redis. The caller sets it.
  report::ViolationRun run = {};           // The history and its check result.
};

// Returns one finding per mistake or design limit, bugs first. Searches again under each fix that
// prevents a finding. With drivers, tests fixes only for bugs.
// Once options.should_stop() is true, the remaining findings are kept without shrinking or fixes.
std::vector<Finding> make_findings(const Subject& subject, const SearchResult& result,
                                   const SearchOptions& options);

// Maps the names of accepted findings to the invariants that they are expected to violate.
using Baseline = std::multimap<std::string, check::Invariant>;

// Adds the scenarios in `folder` and its subfolders. Returns an error message, or "".
std::string read_baseline(const std::string& folder, Baseline& baseline);

// Returns true unless the baseline has the finding, with a violation that is at least as severe.
bool is_new(const Finding& finding, const Baseline& baseline);

// Moves the subject's saved findings to `folder`/.previous. Throws filesystem_error.
void archive_findings(const Subject& subject, const std::string& folder);

}  // namespace holdfast::explore
