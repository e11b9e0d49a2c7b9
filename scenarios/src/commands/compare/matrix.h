// The lock-by-fault matrix of `holdfast compare`. See scenarios/docs/compare.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::compare {

// What a column of figures shows.
enum class Measure : std::uint8_t {
  latency,          // The median length of an acquire call.
  rate,             // Acquisitions per second.
  holder_recovery,  // The time from a client's crash to the next acquisition.
  server_recovery,  // The time from a server's crash to the next acquisition.
};

// A column of the matrix.
struct StandardFault {
  std::string name, description;
  bool live = true;  // Whether live runs can inject it.
  // For each deployment to which the fault applies, the overrides for model::parse_file().
  std::map<std::string, std::map<std::string, std::string>> overrides = {};

  // The remaining members are only for alternatives.json.
  std::string key = {};  // The lock or resource whose progress is measured. May be empty.
  // If set, the column has no scenario. It shows a figure from the run of the column `measured_in`.
  std::optional<Measure> measure = {};
  std::string measured_in = {};
};

// Reads faults.json. Throws std::exception if the file is missing or malformed.
std::vector<StandardFault> read_standard_faults(const std::string& path);

// Returns the overrides that subject the scenario's lock to the fault, or none if it does not
// apply.
std::map<std::string, std::string> overrides_for(const StandardFault& fault,
                                                 const model::Scenario& scenario);

// What happened to the user. The matrix of alternatives has `ok`, `limit` and `fenced` instead of
// `nothing` and `two_holders`, because it has no labels.
enum class Verdict : std::uint8_t {
  nothing,
  ok,
  stall,
  crash,
  two_holders,
  limit,
  fenced,
  unexpected,
  unchecked,
  none,
};

struct Cell {
  std::optional<model::Scenario> scenario = {};  // Empty if the fault does not apply.
  Verdict verdict = Verdict::none;
  std::optional<report::Label> label = {};  // The label of the worst violation, if there is one.
  std::string detail = {};                  // Explains the verdict and the label.
  std::vector<std::string> fixes = {};      // The tested changes that prevent the violation.
  std::string page = {};                    // The report, relative to the matrix's folder.
  std::string figure = {};                  // A measurement, which is shown instead of a verdict.
};

struct LockRow {
  std::string name;
  std::string setup;                   // The description, versions and options.
  std::vector<Cell> cells = {};        // One for each fault.
  std::set<std::string> servers = {};  // The real servers' versions that `setup` mentions.
};

struct Matrix {
  std::uint64_t seeds = 0;
  bool alternatives = false;  // The cells are the files of scenarios/comparisons/alternatives.
  std::vector<StandardFault> faults = {};
  std::vector<LockRow> locks = {};
};

// Sets the cell's verdict from the runs of its scenario. Moves the decisive violation to the front
// of `result`, explains it and, if it was simulated, tests fixes for it.
void evaluate(Cell& cell, report::ScenarioResult& result);

// Tries each fix that a cell of the evaluated `row` recommends under the row's other faults, and
// appends a warning to the recommendation for each check that the fix breaks there.
void warn_of_side_effects(const Matrix& matrix, LockRow& row);

// Like evaluate(), for the one live run of a scenario that states its expectations. If they are
// met, also fills in the figures of `row` that are measured in this run. `column` indexes
// `row.cells`.
void evaluate_alternative(const Matrix& matrix, LockRow& row, std::size_t column,
                          const report::ScenarioResult& result, const history::History& run);

std::string render_terminal(const Matrix& matrix);
std::string render_markdown(const Matrix& matrix);
std::string render_html(const Matrix& matrix);

}  // namespace holdfast::compare
