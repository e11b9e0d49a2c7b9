// Renders a sweep for the terminal, as CSV and as JUnit XML.
#include <fmt/format.h>

#include <algorithm>
#include <iomanip>
#include <sstream>

#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/secrets.h"
#include "scenarios/src/sweep/table.h"

namespace holdfast::sweep {
namespace {

// Quotes a field. A spreadsheet would evaluate one that starts like a formula.
std::string csv_text(const std::string& text) {
  const bool is_negative_number =
      text.starts_with('-') && text.find_first_not_of("0123456789.dhmnsu", 1) == text.npos;
  const bool is_formula = text.find_first_of("=+-@\t\r") == 0 && !is_negative_number;
  std::ostringstream quoted;
  quoted << std::quoted((is_formula ? "'" : "") + report::masked(text), '"', '"');
  return quoted.str();
}

}  // namespace

std::string render_text(const SweepTable& table) {
  // Build the lines of the table column by column, aligned to the right.
  std::vector<std::string> rows(table.parameter.values.size() + 1);
  const auto add_column = [&rows](std::string_view heading, std::vector<std::string> cells) {
    cells.emplace(cells.begin(), heading);
    const std::size_t width = std::ranges::max(cells, {}, report::width).size();
    for (std::size_t i = 0; i < rows.size(); ++i) {
      rows[i] += fmt::format("{}{:>{}}", rows[i].empty() ? "" : "  ", cells[i], width);
    }
  };
  add_column(table.parameter.path, table.parameter.values);
  for (const SweepColumn& column : table.columns) {
    std::vector<std::string> cells(column.cells.size());
    for (std::size_t i = 0; i < cells.size(); ++i) cells[i] = column.text(i);
    if (column.is_shown()) add_column(column.heading, cells);
  }

  // Put the subtitle above the table, and the findings and notes below it.
  rows.insert(rows.begin(), {table.subtitle, ""});
  rows.emplace_back();
  const Findings& findings = table.findings;
  if (!findings.conclusion.empty()) {
    rows.insert(rows.end(), {findings.recommendation, findings.conclusion, ""});
  }
  rows.insert(rows.end(), findings.details.begin(), findings.details.end());
  rows.insert(rows.end(), table.notes.begin(), table.notes.end());

  std::string text;
  for (const std::string& row : rows) text += report::escape_terminal(row) + '\n';
  return text;
}

std::string render_csv(const SweepTable& table) {
  // A rate takes three fields: the estimate and the ends of its confidence interval.
  std::ostringstream csv;
  csv << csv_text(table.parameter.path);
  for (const SweepColumn& column : table.columns) {
    csv << ',' << column.key;
    if (column.unit == Unit::rate) csv << fmt::format(",{0}_low,{0}_high", column.key);
  }
  csv << ",verdict";

  for (std::size_t i = 0; i < table.parameter.values.size(); ++i) {
    csv << '\n' << csv_text(table.parameter.values[i]);
    for (const SweepColumn& column : table.columns) {
      const std::optional<Cell>& cell = column.cells[i];
      csv << ',' << std::setprecision(column.unit == Unit::count ? 15 : 6);
      if (cell) csv << (cell->is_lower_bound ? ">" : "") << cell->value;
      if (column.unit == Unit::rate) {
        csv << (cell ? fmt::format(",{:g},{:g}", cell->low, cell->high) : ",,");
      }
    }
    csv << ',' << table.findings.verdicts[i];
  }
  return csv.str() + '\n';
}

std::string render_junit(const SweepTable& table, const model::Scenario& scenario,
                         bool interrupted) {
  report::Report report;
  report::ScenarioResult& result = report.scenarios.emplace_back();
  result.name = scenario.name + " by " + table.parameter.path;
  result.file = scenario.file;
  result.world = history::World::sim;
  result.met = table.findings.is_met;
  result.interrupted = interrupted;
  result.expectation_text = fmt::format("a value with at most {:g} per day", table.findings.target);
  result.not_met_reason = table.findings.conclusion;
  result.verdict_text = render_text(table);
  return report::render_junit(report);
}

}  // namespace holdfast::sweep
