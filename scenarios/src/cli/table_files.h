// The files that belong to a test's table: its baseline, and the scenarios of its evidence.
// Functions that return an optional string return an error message, or nullopt on success.
#pragma once

#include <optional>
#include <string>

#include "scenarios/src/search/baseline.h"
#include "scenarios/src/search/summary.h"

namespace holdfast::cli {

// Returns the subject's baseline, or nullopt if it has none. If the file is damaged, prints the
// error and throws Exit, unless it `will_be_replaced`.
std::optional<search::Baseline> read_baseline(const search::Subject& subject,
                                              bool will_be_replaced);

// Records the table as the subject's baseline, unless the test has failed or was interrupted.
// Prints which of the two it has done.
std::optional<std::string> update_baseline(const search::Subject& subject,
                                           const search::Exploration& done);

// Gives each piece of evidence its file below the report folder `out`, and its replay command.
void name_evidence(const std::string& out, const search::Subject& subject, search::Table& table);

// Writes those files, and removes the evidence of the lock file's previous test.
std::optional<std::string> write_evidence(const std::string& out, const search::Exploration& done);

}  // namespace holdfast::cli
