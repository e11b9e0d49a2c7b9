// Renders a sweep as an HTML page with one SVG chart per measure.
#include <algorithm>
#include <cmath>

#include "reports/render/markup.h"
#include "scenarios/src/sweep/table.h"

namespace holdfast::sweep {
namespace {

using report::html;
using report::Html;

// The plot area of a chart, in SVG units.
constexpr double kLeft = 68, kRight = 375, kTop = 10, kBottom = 170;

// A vertical axis. It is logarithmic if the values span a wide range, and otherwise starts at zero.
struct ValueAxis {
  bool logarithmic = false;
  std::vector<double> ticks;

  // Chooses round ticks that cover the column's confidence intervals, and `target` unless it is
  // zero.
  ValueAxis(const SweepColumn& column, double target) {
    std::vector<double> values{target};
    for (const std::optional<Cell>& cell : column.cells) {
      if (cell) values.insert(values.end(), {cell->low, cell->value, cell->high});
    }
    std::erase(values, 0.0);
    if (values.empty()) values.push_back(1);

    // Logarithmic ticks are powers of ten. Linear ticks divide the axis into at most five steps.
    const auto [low, high] = std::ranges::minmax(values);
    logarithmic = high > 100 * low;
    const double power = std::pow(10, std::floor(std::log10(logarithmic ? low : high)));
    double step = power / 2;
    if (high > 2 * power) step = power;
    if (high > 5 * power) step = 2 * power;
    ticks.push_back(logarithmic ? power : 0);
    while (ticks.back() < high) {
      ticks.push_back(logarithmic ? ticks.back() * 10 : ticks.back() + step);
    }
  }

  // Returns the SVG coordinate of a value.
  double y(double value) const {
    const double height = logarithmic ? std::log(std::max(value / ticks.front(), 1.0)) /
                                            std::log(ticks.back() / ticks.front())
                                      : value / ticks.back();
    return kBottom - height * (kBottom - kTop);
  }
};

Html svg_label(double x, double y, std::string_view anchor, std::string_view text) {
  return html(R"(<text x="{:.1f}" y="{:.1f}" text-anchor="{}">{}</text>)", x, y, anchor, text);
}

// Draws one column as an SVG chart. The parameter's values are at equal distances, because they
// need not be numbers.
Html chart(const SweepColumn& column, const SweepTable& table) {
  constexpr std::size_t kMaxLabels = 7;
  const Parameter& parameter = table.parameter;
  const bool has_target = column.has_target && !table.findings.conclusion.empty();
  const ValueAxis axis(column, has_target ? table.findings.target : 0);
  Html svg = svg_label((kLeft + kRight) / 2, kBottom + 34, "middle", parameter.path);
  for (const double tick : axis.ticks) {
    svg += html(R"(<path class="grid" d="M{} {:.1f}H{}"/>)", kLeft, axis.y(tick), kRight);
    svg += svg_label(kLeft - 6, axis.y(tick) + 4, "end", column.format(tick));
  }
  if (has_target) {
    const double y = axis.y(table.findings.target);
    svg += html(R"(<g class="target"><path d="M{} {:.1f}H{}"/>{}</g>)", kLeft, y, kRight,
                svg_label(kRight, y - 4, "end", "target " + column.format(table.findings.target)));
  }

  // A measurement is a point with its interval. A bound is a triangle that points to the true
  // value, and the line skips it.
  const std::size_t count = column.cells.size();
  Html line;
  for (std::size_t i = 0; i < count; ++i) {
    const double x =
        std::lerp(kLeft, kRight, (static_cast<double>(i) + 0.5) / static_cast<double>(count));
    if (i % ((count - 1) / kMaxLabels + 1) == 0) {
      svg += svg_label(x, kBottom + 17, "middle", parameter.values[i]);
    }
    const std::optional<Cell>& cell = column.cells[i];
    if (!cell) continue;
    const bool is_bound = cell->is_lower_bound || (column.unit == Unit::rate && cell->value == 0);
    const double y = axis.y(is_bound ? cell->high : cell->value);
    const Html title = html("<title>{}: {}</title>", parameter.values[i], column.text(i));
    if (is_bound) {
      svg += html(R"(<path class="bound" d="M{:.1f} {:.1f}h10l-5 {}z">{}</path>)", x - 5, y,
                  cell->is_lower_bound ? -8 : 8, title);
      continue;
    }
    line += html("{:.1f},{:.1f} ", x, y);
    svg += html(R"(<path class="interval" d="M{:.1f} {:.1f}V{:.1f}"/>)", x, axis.y(cell->low),
                axis.y(cell->high));
    svg += html(R"(<circle cx="{:.1f}" cy="{:.1f}" r="3.5">{}</circle>)", x, y, title);
  }

  return html(
      "<figure class=\"card\"><figcaption>{0}{1}</figcaption>"
      R"(<svg viewBox="0 0 380 210" role="img" aria-label="{0}">{2}<polyline points="{3}"/></svg>)"
      "</figure>\n",
      column.chart, axis.logarithmic ? " (log scale)" : "", svg, line);
}

Html paragraphs(const std::vector<std::string>& texts) {
  Html all;
  for (const std::string& text : texts) all += html("<p>{}</p>\n", text);
  return all;
}

Html html_table(const SweepTable& table) {
  Html rows = html("<th>{}</th>", table.parameter.path);
  for (const SweepColumn& column : table.columns) {
    if (column.is_shown()) rows += html("<th>{}</th>", column.heading);
  }

  for (std::size_t i = 0; i < table.parameter.values.size(); ++i) {
    rows += html("</tr>\n<tr><td>{}</td>", table.parameter.values[i]);
    for (const SweepColumn& column : table.columns) {
      if (column.is_shown()) rows += html("<td>{}</td>", column.text(i));
    }
  }
  return html("<tr>{}</tr>", rows);
}

}  // namespace

std::string render_html(const SweepTable& table, std::string_view scenario_text) {
  Html charts;
  for (const SweepColumn& column : table.columns) {
    if (column.is_shown() && !column.chart.empty()) charts += chart(column, table);
  }

  return report::html_page(table.title, "sweep.html",
                           {{"title", table.title},
                            {"subtitle", table.subtitle},
                            {"recommendation", table.findings.recommendation},
                            {"conclusion", table.findings.conclusion},
                            {"details", paragraphs(table.findings.details)},
                            {"charts", charts},
                            {"table", html_table(table)},
                            {"notes", paragraphs(table.notes)},
                            {"source", scenario_text}});
}

}  // namespace holdfast::sweep
