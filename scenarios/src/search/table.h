// The table of a test: for each kind of fault, the worst harm that the planned runs have measured.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/search/search.h"

namespace holdfast::search {

// A column is a member of check::Measurement.
enum class Column : std::uint8_t { two_holders, data, unused };
inline constexpr std::array kColumns{Column::two_holders, Column::data, Column::unused};

// Returns the column's value as a number. A higher one is worse.
std::int64_t harm_in(Column column, const check::Measurement& measured);
// Returns the column's value as the table shows it: "yes", "protected" or "5.1 s".
std::string cell_text(Column column, const check::Measurement& measured);
// Returns all three values in words: "two holders, data protected, lock unused for 0.2 s".
std::string harm_text(const check::Measurement& measured);
// Rounds Measurement::unused up to the precision of a table for this TTL.
check::Measurement rounded(check::Measurement measured, Duration ttl);

// A run that shows one or more cells of a row.
struct Evidence {
  std::string name = {};             // A file name without a suffix: "gc-pause-unused".
  std::vector<Column> columns = {};  // The cells that it shows.
  std::string text = {};             // A scenario file that repeats the run.
  report::ViolationRun run = {};

  // The caller of make_table() sets these, and `run.reproduce`.
  std::string file = {};  // Where `text` is saved.
  std::string live = {};  // The result on real Redis, or "" if it was not tried.
};

// How a cell or a row differs from the baseline. A row has the highest value of its cells.
enum class Change : std::uint8_t { none, better, added, worse };

struct TableRow {
  std::string name;
  std::string_view meaning = {};
  // Empty if the row was not tested, because its faults did not do their work in any run.
  std::optional<check::Measurement> worst = {};
  bool has_bug = false;      // One of its runs had a bug, which may be an accepted one.
  bool is_filtered = false;  // A filter has removed some of its trials.
  std::vector<Evidence> evidence = {};

  // compare() in baseline.h sets these.
  std::optional<check::Measurement> before = {};
  Change change = Change::none;
  std::array<Change, kColumns.size()> cell_changes = {};

  const Evidence& evidence_of(Column column) const;  // The row must have been tested.
};

struct Table {
  Duration ttl{};
  bool is_semaphore = false;
  bool is_filtered = false;         // A filter may have removed whole rows.
  std::vector<TableRow> rows = {};  // Only those that apply to the lock and its servers.

  // compare() sets this to the settings and versions that differ from those of the baseline, each
  // as in "lock.fencing: true -> false". It stays empty without a baseline.
  std::optional<std::vector<std::string>> differences = {};

  std::vector<std::string> rows_that_are(Change change) const;  // Returns their names.
};

// Returns the table of a search. Simulates the worst run of each cell again, so a cell always says
// what its evidence shows. Returns nullopt for an application, if the search did not finish its
// plan, or once options.should_stop() is true. Throws NotReproducible for a forged shard.
std::optional<Table> make_table(const Subject& subject, const SearchResult& result,
                                const SearchOptions& options);

}  // namespace holdfast::search
