// Renders the table of a test for its HTML page. Each search must have a table.
#pragma once

#include <string>

#include "reports/render/markup.h"
#include "scenarios/src/suite/test_result.h"

namespace holdfast::suite {

// Returns a card with the table and its notes. Each cell links to the page of its evidence.
report::Html table_card(const TestResult& search);

// Returns a card for each failure.
report::Html failing_row_cards(const TestResult& search);

// Returns the name of the page of some evidence, without ".html": "mylock.pause".
std::string page_name(const TestResult& search, const CellEvidence& evidence);

}  // namespace holdfast::suite
