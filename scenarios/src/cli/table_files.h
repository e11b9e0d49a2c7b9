// The files that belong to a test's table: its baseline, and the scenarios of its evidence.
// Functions that return an optional string return an error message, or nullopt on success.
#pragma once

#include <optional>
#include <string>

#include "scenarios/src/suite/baseline.h"
#include "scenarios/src/suite/render/summary.h"

namespace holdfast::cli {

// Returns the subject's baseline, or nullopt if it has none. If the file is damaged, prints the
// error and throws Exit, unless it `will_be_replaced`.
std::optional<suite::Baseline> read_baseline(const plan::Subject& subject, bool will_be_replaced);

// Records the table as the subject's baseline, unless the test has failed or was interrupted.
// Prints which of the two it has done.
std::optional<std::string> update_baseline(const plan::Subject& subject,
                                           const suite::TestResult& done);

// Gives each piece of evidence its file below the report folder `out`. Gives it and each row a
// replay command. That of a row needs only the files of the project, so it works on any machine.
void name_evidence(const std::string& out, const plan::Subject& subject, suite::Table& table);

// Writes those files, and removes the evidence of the lock file's previous test.
std::optional<std::string> write_evidence(const std::string& out, const suite::TestResult& done);

}  // namespace holdfast::cli
