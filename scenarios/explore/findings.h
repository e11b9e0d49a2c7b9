// Turns the examples of a search into findings: shrunk, explained, and with tested fixes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/explore/shrink.h"

namespace holdfast::explore {

struct Finding : Shrunk {
  std::string name = {};  // Of the scenario and its file.
  report::Explanation explanation = {};
  std::vector<std::string> faults = {};  // Descriptions.
  std::size_t clients = 0;
  std::vector<report::TestedFix> fixes = {};
  std::string text = {};  // A scenario file that meets its expectations.
  std::string live = {};  // The result on real Redis. The caller sets it.
};

// Returns one finding per group, bugs first. Searches again under each fix that prevents a finding.
// Once options.should_stop() is true, the remaining findings are kept without shrinking or fixes.
std::vector<Finding> make_findings(const Subject& subject, const SearchResult& result,
                                   const SearchOptions& options);

}  // namespace holdfast::explore
