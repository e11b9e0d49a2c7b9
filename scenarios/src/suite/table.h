// The table of a test: how much of each kind of fault the lock survives with the user's job.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/search/search.h"
#include "scenarios/src/suite/job.h"
#include "scenarios/src/suite/measure/meter.h"

namespace holdfast::suite {

// A run that shows one or more cells of a row.
struct CellEvidence {
  std::string name = {};             // A file name without a suffix: "pause-blocked".
  std::vector<Column> columns = {};  // The cells that it shows.
  plan::FileText text = {};          // A scenario file that repeats the run.
  report::ViolationRun run = {};
  Duration max_blocked{};  // If `run` explains a blocked lock: a limit that it exceeds.

  // The user of TableMaker sets these, and `run.reproduce`.
  std::string file = {};  // Where `text` is saved.
  std::string live = {};  // The result on real Redis, or "" if it was not tried.
};

// How a cell differs from the baseline, beyond the resolution of the measurement.
enum class Change : std::uint8_t { none, better, added, worse };

// How a cell compares with what the lock file requires. A requirement replaces the baseline as the
// limit of its cell.
enum class Compliance : std::uint8_t { not_required, met, missed };

struct TableRow;

// What a fix does to the rest of the test.
struct FixCheck {
  bool is_done = false;      // False, and the rest is empty, if the test has ended first.
  std::string failure = {};  // Why the fix's command still fails, or "".
  // The rows that the settings make worse. Their `before` has the figures without the settings.
  std::vector<TableRow> worse;
  // The rows that are worse than the baseline, and that the command does not measure.
  std::vector<std::string> outdated_rows = {};
};

// Settings with which a row was measured again, and met the requirement that it had missed.
struct TableFix {
  std::string options;      // Such as "--set lock.ttl=20s".
  report::TestedFix words;  // It has no outcome.
  std::string command;      // Tests the lock file with the settings.
  FixCheck check;
  ByColumn<bool> meets = {};  // The missed cells that it meets.
};

// A row of the table, or one of its forms.
struct TableRow {
  Row id;
  RowMeasurement measured = {};
  bool applies = true;   // False if only the baseline has it.
  std::string gap = {};  // If a gap of the model leaves the row not tested: ModelGap::reason.
  // Empty in a form. Only the failing_part() among them has evidence.
  std::vector<TableRow> forms = {};
  std::vector<CellEvidence> evidence = {};
  std::string replay = {};  // A command that measures only this row. The caller sets it.

  // See requirements.h.
  std::optional<model::Requirement> survives = {};
  std::optional<Duration> max_blocked = {};
  ByColumn<Compliance> compliance = {};
  std::vector<TableFix> fixes = {};
  bool has_untested_fixes = false;  // The test ended before it had tried them all.
  // If there is no fix: the options of one that would miss the requirement in the cell `conflict`.
  std::string conflicting_fix = {};
  std::pair<Row, Column> conflict = {};

  // See compare() in baseline.h.
  std::optional<Figures> before = {};
  ByColumn<Change> changes = {};  // In a row, the greatest of its forms.

  std::string name() const { return std::string(info(id).name); }
  std::string form_name() const { return measured.form[Column::holders]; }  // Only for a form.
  bool is_partial() const { return measured.is_filtered || measured.has_cut_runs; }
  Change change() const { return std::ranges::max(changes.values); }
  bool misses(Column column) const { return compliance[column] == Compliance::missed; }
  bool misses_requirement() const { return misses(Column::holders) || misses(Column::blocked); }
  // Return true if the cell, or any cell, is worse than the baseline and has no other limit.
  bool regresses(Column column) const;
  bool regresses() const;
  bool fails(Column column) const { return misses(column) || regresses(column); }
  // Returns true if the cell misses its requirement, and none of the fixes is for it.
  bool lacks_fix(Column column) const;
  // Returns the form that best shows how the row regresses, or else the row itself. A missed
  // requirement comes first.
  const TableRow& failing_part() const;
  const CellEvidence& evidence_of(Column column) const;  // The row must have figures.
  // Returns the row's own evidence, followed by that of its forms.
  std::vector<const CellEvidence*> all_evidence() const;
};

struct Table {
  Job job = {};
  Duration ttl{}, retry{};
  bool limits_all_rows = false;  // The file's "max_blocked" names no rows.
  bool is_semaphore = false;
  model::GuardedSpec resource = {};  // What the jobs read and write. Without a name, there is none.
  std::set<history::Protection> protections = {};  // Of all resources that the lock guards.
  bool is_filtered = false;         // The user has asked for only some faults or rows.
  std::vector<TableRow> rows = {};  // Only those that apply to the lock and its servers.

  // The baseline's differences(). It stays empty without a baseline.
  std::optional<std::vector<std::string>> differences = {};
  bool baseline_is_of_other_version = false;  // Of Holdfast.

  // Returns the names of the rows for which `is_wanted` is true.
  std::vector<std::string> rows_where(const std::function<bool(const TableRow&)>& is_wanted) const;
};

}  // namespace holdfast::suite
