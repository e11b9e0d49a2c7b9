// Renders the result of a search for a terminal and as HTML.
#pragma once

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

}  // namespace holdfast::explore
