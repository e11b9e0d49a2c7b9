// Renders the HTML page of a search.
#pragma once

#include "scenarios/src/commands/explore/summary.h"

namespace holdfast::explore {

// Returns a page that leads with each failing finding and its code, and folds everything else. It
// links to NAME.html for each explained finding.
std::string render_search_page(const std::vector<Exploration>& explorations);

}  // namespace holdfast::explore
