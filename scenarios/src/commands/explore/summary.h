// Renders the result of a search for a terminal and as report files.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/src/commands/explore/findings.h"

namespace holdfast::explore {

// The search of one file.
struct Exploration {
  std::string name;
  SearchResult result;
  std::vector<Finding> findings;
  std::string coverage;  // From render_coverage().
  bool was_interrupted = false;

  std::string why_untested() const;  // Returns "" if the search tested something.
  // Returns a sentence without a full stop: "Found 1 bug, 0 weaknesses and 7 design limits".
  std::string headline() const;
  bool fails() const;  // Returns true if not everything was tested, or if some finding fails.
};

// Describes each bug in a paragraph, and each design limit in about two lines.
std::string render_findings(const std::vector<Finding>& findings);

// States what the search covered.
std::string render_coverage(const SearchResult& result, const SearchOptions& options);

// Returns index.html, a page for each finding, junit.xml, report.md and findings.json, by file
// name. The last three have an entry for each search and for each finding.
std::map<std::string, std::string> render_pages(const std::vector<Exploration>& explorations);

}  // namespace holdfast::explore
