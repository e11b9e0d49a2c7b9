// Renders the result of a search for a terminal and as HTML.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "scenarios/src/commands/explore/findings.h"

namespace holdfast::explore {

// Describes each bug in a paragraph, and each design limit in about two lines.
std::string render_findings(const std::vector<Finding>& findings);

// States what the search covered.
std::string render_coverage(const SearchResult& result, const SearchOptions& options);

// Returns index.html and a page for each finding, by file name.
std::map<std::string, std::string> render_pages(const std::string& subject,
                                                const std::vector<Finding>& findings,
                                                const SearchResult& result,
                                                const SearchOptions& options);

// Returns a sentence without a full stop: "Found 1 bug, 0 weaknesses and 7 design limits".
std::string count_findings(const std::vector<Finding>& findings);

// Returns JUnit XML with a test case for each finding, and one for the search itself. That one
// fails if `untested`, the reason why nothing was tested, is not empty.
std::string render_junit(const std::string& subject, const std::vector<Finding>& findings,
                         const std::function<bool(const Finding&)>& fails,
                         const std::string& untested);

}  // namespace holdfast::explore
