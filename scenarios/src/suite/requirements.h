// What a lock file requires of its lock:
//
// - Without a fault, the job finishes and has one holder. Every file requires this.
// - The lock survives each fault in "survives": it has one holder, or the data is protected.
// - No fault blocks the lock for longer than "max_blocked", or than its entry there.
#pragma once

#include <optional>
#include <vector>

#include "scenarios/src/suite/table.h"

namespace holdfast::suite {

inline bool states_requirement(const model::Scenario& lock_file) {
  return !lock_file.survives.empty() || lock_file.max_blocked ||
         !lock_file.max_blocked_in_rows.empty();
}

// Returns the rows that apply to the lock and its servers. Throws like SimRun::run().
std::vector<Row> applicable_rows(const plan::Subject& subject);

// Returns an error for each entry of "survives" and "max_blocked" that the table cannot check.
// Throws like SimRun::run().
std::vector<model::ParseError> check_requirements(const plan::Subject& subject);

// Names the requirements whose rows the table lacks, or has only in part.
std::vector<std::string> unchecked_limits(const model::Scenario& lock_file, const Table& table,
                                          const std::vector<Row>& missing_rows);

// Returns true if the file requires something of the row.
bool is_required(const model::Scenario& lock_file, Row id);
// Returns true if "survives" or "max_blocked" has an entry for the row.
bool has_entry_for(const model::Scenario& lock_file, Row id);

// Return what "survives" and "max_blocked" require of the row, if anything.
std::optional<model::Requirement> survives_entry(const model::Scenario& lock_file, Row id);
std::optional<Duration> blocked_limit(const model::Scenario& lock_file, Row id);

// Plans a row so that it tries the size that the file requires.
RowPlan plan_row(const Meter& meter, Row id, const plan::FaultFilter& filter);

// Compares a row with the requirements. It misses them if it could not be measured in full, or if a
// gap of the model touches it. The arguments are as for Meter::combine().
TableRow judged_row(const Meter& meter, const RowPlan& plan, std::vector<RowMeasurement> forms);
// Plans, measures and judges a row. Returns nullopt if its plan has no forms.
std::optional<TableRow> judged_row(const Meter& meter, Row id, const plan::FaultFilter& filter);

}  // namespace holdfast::suite
