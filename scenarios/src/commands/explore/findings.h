// Turns the examples of a search into findings: shrunk, explained, and with tested fixes.
#pragma once

#include <cstdint>
#include <optional>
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
  std::string harm = {};        // What the cause did to the user, such as "two holders".
  std::uint64_t first_run = 0;  // As in Example.
  std::vector<report::TestedFix> fixes = {};
  std::vector<analysis::Violation> symptoms = {};  // Further harm from the same mistake.
  std::string text = {};                           // A scenario file that meets its expectations.
  report::ViolationRun run = {};                   // The history and its check result.

  // The caller sets these.
  std::string live = {};                      // The result on real Redis.
  std::optional<std::string> objection = {};  // Why the baseline, if there is one, rejects it.
  std::string accepted = {};  // The reason for which the lock file accepts it, if it does.
  bool fails = false;         // It fails the command.
};

// For which findings settings are tested as fixes. With drivers, only bugs get any.
enum class FixesFor : std::uint8_t { none, design_limits, all };

// Returns one finding per mistake or design limit, bugs first. Searches again under each fix that
// prevents a finding.
// Once options.should_stop() is true, the remaining findings are kept without shrinking or fixes.
std::vector<Finding> make_findings(const Subject& subject, const SearchResult& result,
                                   const SearchOptions& options,
                                   FixesFor fixes = FixesFor::design_limits);

// Returns a scenario file for an example as it is, without simulating it.
std::string unexplained_file(const Subject& subject, const std::string& group,
                             const Example& example);

// Returns the start of the names of the subject's findings.
std::string finding_prefix(const Subject& subject);

// Moves the subject's saved findings to `folder`/.previous. Throws filesystem_error.
void archive_findings(const Subject& subject, const std::string& folder);

}  // namespace holdfast::explore
