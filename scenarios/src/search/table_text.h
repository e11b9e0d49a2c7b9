// Renders the tables of a test. Those of several lock files stand side by side. A cell that differs
// from its baseline shows both values. Each function returns nothing if no search has a table.
#pragma once

#include <string>
#include <vector>

#include "reports/render/markup.h"
#include "scenarios/src/search/exploration.h"

namespace holdfast::search {

std::string tables_for_terminal(const std::vector<Exploration>& explorations);
std::string tables_as_markdown(const std::vector<Exploration>& explorations);
// Each cell links to the page of its evidence.
report::Html tables_as_html(const std::vector<Exploration>& explorations);

// Returns the name of the page of some evidence, without ".html": "mylock.gc-pause".
std::string page_name(const Exploration& search, const Evidence& evidence);

// Returns labels and texts that explain a row that got worse: both results, and for each run that
// shows the harm, its faults and its replay.
std::vector<std::pair<std::string_view, std::string>> regression_details(const TableRow& row);

// Returns sentences about the table as a whole: what has changed since the baseline, and whether to
// update that. `search` must have a table.
std::vector<std::string> baseline_notes(const Exploration& search);

}  // namespace holdfast::search
