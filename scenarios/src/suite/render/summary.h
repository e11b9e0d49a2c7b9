// Renders the result of a search for a terminal and as report files. Text is wrapped at
// `columns`, except for commands, ids and source code.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/src/suite/test_result.h"

namespace holdfast::suite {

// Longer lines of prose are hard to read, so only tables use more of a wide terminal.
inline constexpr std::size_t kTextColumns = 100;

// Returns what was covered, one line for each finding that does not fail, and one for all design
// limits. If `is_verbose`, has the whole coverage and omits the findings.
std::string render_overview(const TestResult& search, bool is_verbose, std::size_t columns);

// Describes a finding for a terminal: its harm, the code, the faults that it needs, and the remedy.
std::string render_finding(const ExplainedExample& example, std::size_t columns);

// Describes a finding whose mistake has been shown before, with less harm or with more faults.
std::string render_worse_finding(const ExplainedExample& example, std::size_t columns);

// Returns the tables for a terminal, followed by their results on real Redis, and by how they
// differ from their baselines.
std::string render_tables(const std::vector<TestResult>& results, std::size_t columns);

// States what the search covered.
std::string render_coverage(const SearchResult& result, std::size_t columns);

// Returns the finding's name and harm: "deleted-by-non-owner causes two holders".
std::string heading(const ExplainedExample& example);
// Lists the faults that the finding needs, or returns "no fault".
std::string needs_text(const ExplainedExample& example);
// Returns one sentence for each outcome, such as "Prevented by: fencing, longer TTL."
std::string fixes_text(const ExplainedExample& example);

// Returns a page that leads with each failing finding and its code, and folds everything else. It
// links to NAME.html for each explained finding.
std::string render_search_page(const std::vector<TestResult>& results);

// Returns index.html, a page for each explained finding and each piece of evidence, junit.xml,
// report.md, findings.json and annotations.txt, by file name. The last has a GitHub workflow
// command for each failing finding and row.
std::map<std::string, std::string> render_pages(const std::vector<TestResult>& results);

}  // namespace holdfast::suite
