// Renders the tables of a test as text. A cell that differs from its baseline shows both values.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/suite/test_result.h"

namespace holdfast::suite {

// Formats a figure in seconds, whatever its size: "0.3 s", "until repaired" or "for ever".
std::string seconds_text(Duration figure);
// Returns the size in an entry of "survives": "5 s", "2 servers", or "" for `true`.
std::string size_text(const model::Requirement& entry);
// Returns "stock.json: jobs of up to 5 s, TTL 30 s". `search` must have a table.
std::string table_title(const TestResult& search);
std::string column_title(const Table& table, Column column);
std::string figure_text(const Figures& figures, Column column);  // Such as "yes" or "0.3 s".
// Returns "up to 25 s", "data damaged" or "0.3 s -> 30 s". The text may be empty.
std::string cell_text(const TableRow& row, Column column);
// Returns the forms behind the row's harm, such as "planned failover; blocked: dead master", or "".
std::string worst_form_text(const TableRow& row);
// Returns the row's requirement and verdict, such as "needs 10 s, MISSED" or "better".
std::string remarks_text(const TableRow& row);
// Returns all cells in words: "one holder up to 25 s, otherwise data damaged, lock blocked for 1
// s".
std::string figures_text(const std::optional<Figures>& figures);
// Returns a sentence about the sizes for which "yes" holds, or "" if no row with a size says so.
std::string tried_sizes_text(const Table& table);

// Both return "" if no search has a table. In a terminal, tables with the same job stand side by
// side if they fit into `columns`.
std::string tables_for_terminal(const std::vector<TestResult>& results, std::size_t columns);
std::string tables_as_markdown(const std::vector<TestResult>& results);

}  // namespace holdfast::suite
