// Renders the result of a search for a terminal and as report files.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/src/search/declarations.h"
#include "scenarios/src/search/findings.h"

namespace holdfast::search {

// The search of one file.
struct Exploration {
  std::string name;
  SearchResult result;
  std::vector<ExplainedExample> findings;
  bool was_interrupted = false;
  std::string file = {};
  bool lacks_watchdog = false;  // The lock has a driver, and its file declares no watchdog.
  std::vector<Unchecked> unchecked = {};
  // Wall-clock time: the total, and the part spent on shrinking, explaining and testing fixes.
  double seconds = 0, seconds_after_search = 0;

  std::string why_untested() const;  // Returns "" if the search tested something.
  // Returns a sentence without a full stop: "Found 1 bug, 0 weaknesses and 7 design limits".
  std::string headline() const;
  // Returns the names of the failing findings, or what was not tested, or "" if the test passed.
  std::string why_failed() const;
};

// Returns what was covered, one line for each finding that does not fail, and one for all design
// limits. If `is_verbose`, has the whole coverage and omits the findings.
std::string render_overview(const Exploration& search, bool is_verbose);

// Describes each finding that fails or, if `is_verbose`, every finding. The worst comes last.
std::string render_findings(const std::vector<ExplainedExample>& findings, bool is_verbose);

// States what the search covered.
std::string render_coverage(const SearchResult& result);

// Returns the finding's name and harm: "deleted-by-non-owner causes two holders".
std::string heading(const ExplainedExample& example);
// Lists the faults that the finding needs, or returns "no fault".
std::string needs_text(const ExplainedExample& example);
// Returns one sentence for each outcome, such as "Prevented by: fencing, longer TTL."
std::string fixes_text(const ExplainedExample& example);
// Returns "Found 1 bug, 0 weaknesses and 7 design limits".
std::string count_findings(std::size_t bugs, std::size_t weaknesses, std::size_t limits);

// Returns a page that leads with each failing finding and its code, and folds everything else. It
// links to NAME.html for each explained finding.
std::string render_search_page(const std::vector<Exploration>& explorations);

// Returns index.html, a page for each explained finding, junit.xml, report.md, findings.json and
// annotations.txt, by file name. The last has a GitHub workflow command for each failing finding.
std::map<std::string, std::string> render_pages(const std::vector<Exploration>& explorations);

}  // namespace holdfast::search
