// Says in words why a table fails its test, and how it differs from its baseline. Each search must
// have a table.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/src/suite/test_result.h"

namespace holdfast::suite {

// One line of an explanation.
struct Detail {
  std::string_view label;
  std::string text;
  bool is_command = false;  // It must not be wrapped, so that it can be pasted.
};

// Returns "MISSED: pause" or "WORSE: pause", for a row that fails.
std::string failure_heading(const TableRow& row);

// Explains a row that fails: its limit, its figures, the runs that show them, the replay, and a fix
// if one was found.
std::vector<Detail> failure_details(const TestResult& search, const TableRow& row);

// Returns the evidence that a reader of the row needs: that of its failing cells, or else that of
// its first cell.
std::vector<const CellEvidence*> leading_evidence(const TableRow& row);

// Returns a sentence about the settings and versions that differ from the baseline, or "".
std::string changed_settings_text(const Table& table);

// Returns the other sentences about the table as a whole: what was assumed, tried and compared.
std::vector<std::string> table_notes(const TestResult& search);

}  // namespace holdfast::suite
