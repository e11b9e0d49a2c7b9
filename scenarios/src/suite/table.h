// The table of a test: how much of each kind of fault the lock survives with the user's job.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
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
  std::string text = {};             // A scenario file that repeats the run.
  report::ViolationRun run = {};

  // The caller of make_table() sets these, and `run.reproduce`.
  std::string file = {};  // Where `text` is saved.
  std::string live = {};  // The result on real Redis, or "" if it was not tried.
};

// How a cell differs from the baseline, beyond the resolution of the measurement.
enum class Change : std::uint8_t { none, better, added, worse };

// How a cell compares with what the lock file requires. A requirement replaces the baseline as the
// limit of its cell.
enum class Compliance : std::uint8_t { not_required, met, missed };

struct TableRow {
  Row id;
  RowMeasurement measured = {};
  bool applies = true;  // False if only the baseline has this row.
  std::vector<CellEvidence> evidence = {};
  std::string replay = {};  // A command that measures only this row. The caller sets it.

  // See requirements.h.
  std::optional<model::Requirement> survives = {};
  ByColumn<Compliance> compliance = {};
  std::string fix = {};  // Options that were tested, and meet what it missed: "--set lock.ttl=20s".

  // See compare() in baseline.h.
  std::optional<Figures> before = {};
  ByColumn<Change> changes = {};

  std::string name() const { return std::string(info(id).name); }
  bool is_partial() const { return measured.is_filtered || measured.has_cut_runs; }
  Change change() const { return std::ranges::max(changes.values); }
  bool misses(Column column) const { return compliance[column] == Compliance::missed; }
  bool misses_requirement() const { return misses(Column::holders) || misses(Column::blocked); }
  // Return true if the cell, or any cell, is worse than the baseline and has no other limit.
  bool regresses(Column column) const;
  bool regresses() const;
  const CellEvidence& evidence_of(Column column) const;  // The row must have figures.
};

struct Table {
  Job job = {};
  Duration ttl{}, retry{};
  std::optional<Duration> max_blocked = {};  // The file's.
  bool is_semaphore = false;
  bool is_filtered = false;         // The user has asked for only some faults or rows.
  std::vector<TableRow> rows = {};  // Only those that apply to the lock and its servers.

  // compare() sets this to the settings and versions that differ from those of the baseline, each
  // as in "lock.fencing: true -> false". It stays empty without a baseline.
  std::optional<std::vector<std::string>> differences = {};

  // Returns the names of the rows for which `is_wanted` is true.
  std::vector<std::string> rows_where(const std::function<bool(const TableRow&)>& is_wanted) const;
};

}  // namespace holdfast::suite
