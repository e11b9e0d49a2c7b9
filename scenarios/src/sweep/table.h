// The result of a sweep, as a table with one row per value, and its output formats.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/src/sweep/findings.h"

namespace holdfast::sweep {

enum class Unit : std::uint8_t { count, number, rate, seconds };

struct Cell {
  double value = 0;
  double low = value, high = value;  // The confidence interval of a rate.
  bool is_lower_bound = false;
};

struct SweepColumn {
  std::string_view key;      // The name in the CSV file.
  std::string_view heading;  // Empty for a column that appears only in the CSV file.
  std::string_view chart;    // The title of the column's chart, or empty for no chart.
  Unit unit = Unit::number;
  bool has_target = false;
  std::vector<std::optional<Cell>> cells = {};  // Empty where nothing was measured.

  bool is_shown() const;  // Returns false without a heading or without any measurement.
  std::string format(double value) const;
  std::string text(std::size_t row) const;  // Returns, for example, "12.3 (8.1-17)" or "< 0.9".
};

struct SweepTable {
  std::string title, subtitle;
  Parameter parameter;
  std::vector<SweepColumn> columns;
  Findings findings;
  std::vector<std::string> notes;
};

// `program` is the name of the executable in suggested commands.
SweepTable tabulate(const Sweep& sweep, std::string_view program);

std::string render_text(const SweepTable& table);
std::string render_csv(const SweepTable& table);
// Renders one test case, which fails unless a value meets the target.
std::string render_junit(const SweepTable& table, const model::Scenario& scenario,
                         bool interrupted);
// Renders a self-contained page with charts, the table and the scenario's text.
std::string render_html(const SweepTable& table, std::string_view scenario_text);

}  // namespace holdfast::sweep
