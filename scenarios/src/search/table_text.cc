#include "scenarios/src/search/table_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "reports/render/escape.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::search {
namespace {

struct GridCell {
  std::string text = {};
  std::string page = {};  // The name of the evidence's page, or "".
  Change change = Change::none;
};

// The three columns of a lock, and one for remarks.
using GridLine = std::array<GridCell, kColumns.size() + 1>;

// The table of one lock, with a line for each row of all tables.
struct Grid {
  std::string title;
  GridLine head;
  std::vector<GridLine> lines = {};
};

GridLine line_of(const Exploration& search, const TableRow& row) {
  GridLine line;
  for (const Column column : kColumns) {
    GridCell& cell = line[static_cast<std::size_t>(column)];
    if (!row.worst) continue;
    cell = {cell_text(column, *row.worst), page_name(search, row.evidence_of(column)),
            row.cell_changes[static_cast<std::size_t>(column)]};
    if (cell.change != Change::none) cell.text.insert(0, cell_text(column, *row.before) + " -> ");
  }
  if (!row.worst) line.front() = {"not tested", "", row.change};

  constexpr std::array kRemarks{"", "better", "new", "WORSE"};
  std::vector<std::string> remarks;
  if (row.change != Change::none) {
    remarks.emplace_back(kRemarks[static_cast<std::size_t>(row.change)]);
  }
  if (row.has_bug) remarks.emplace_back("bug");
  if (row.is_filtered) remarks.emplace_back("partly tested");
  line.back() = {fmt::to_string(fmt::join(remarks, ", ")), "", row.change};
  return line;
}

// The tables of all searches that have one.
struct Grids {
  explicit Grids(const std::vector<Exploration>& explorations) {
    for (const Exploration& one : explorations) {
      if (one.table) add_rows(*one.table);
    }
    std::ranges::stable_sort(rows, {}, [](const RowInfo& row) {
      return std::ranges::find(kRows, row.name, &RowInfo::name);
    });
    for (const Exploration& one : explorations) {
      if (one.table) add_grid(one);
    }
  }

  void add_rows(const Table& table) {
    for (const TableRow& row : table.rows) {
      const bool is_known = std::ranges::count(rows, row.name, &RowInfo::name) > 0;
      if (!is_known) rows.push_back({row.name, row.meaning});
    }
  }

  void add_grid(const Exploration& search) {
    const Table& table = *search.table;
    const char* const holders = table.is_semaphore ? "too many holders" : "two holders";
    Grid grid{fmt::format("{} (TTL {})", search.file, model::display_duration(table.ttl)),
              {{{holders}, {"data"}, {"lock unused"}}}};
    for (const RowInfo& wanted : rows) {
      const auto row = std::ranges::find(table.rows, wanted.name, &TableRow::name);
      grid.lines.push_back(row == table.rows.end() ? GridLine{{{"-"}}} : line_of(search, *row));
    }
    locks.push_back(std::move(grid));
  }

  std::vector<RowInfo> rows;
  std::vector<Grid> locks;
};

// Returns the title, the head and the lines of a lock's table, all of the same width.
std::vector<std::string> aligned_lines(const Grid& grid) {
  std::vector<GridLine> lines = grid.lines;
  lines.insert(lines.begin(), grid.head);
  std::vector<std::string> texts(lines.size());
  for (std::size_t column = 0; column < grid.head.size(); ++column) {
    std::size_t width = 0;
    for (const GridLine& line : lines) width = std::max(width, line[column].text.size());
    for (std::size_t i = 0; i < lines.size(); ++i) {
      texts[i] += report::padded(lines[i][column].text, width + 2);
    }
  }

  texts.insert(texts.begin(), report::escape_terminal(grid.title) + "  ");
  const std::size_t width = std::max(report::width(texts[0]), report::width(texts[1]));
  for (std::string& text : texts) text = report::padded(text, width);
  return texts;
}

std::string markdown_cell(const GridCell& cell) {
  const std::string text = report::escape_markdown(cell.text);
  return cell.change == Change::worse ? "**" + text + "**" : text;
}

report::Html html_cell(const GridCell& cell) {
  report::Html text = cell.text;
  if (cell.change != Change::none) {
    text = report::html_badge(cell.change == Change::worse ? "bad" : "good", cell.text);
  }
  if (cell.page.empty()) return report::html("<td>{}</td>", text);
  return report::html(R"(<td><a href="{}.html">{}</a></td>)", cell.page, text);
}

}  // namespace

std::string tables_for_terminal(const std::vector<Exploration>& explorations) {
  constexpr std::size_t kWidestLine = 120;
  const Grids grids(explorations);
  std::vector<std::string> names{"", ""};
  for (const RowInfo& row : grids.rows) names.push_back(report::escape_terminal(row.name));
  const std::size_t indent = 2 + report::width(std::ranges::max(names, {}, report::width));
  for (std::string& name : names) name = report::padded(name, indent);

  // Start a new block of lines when the next lock does not fit beside the last.
  std::vector<std::vector<std::string>> blocks;
  for (const Grid& grid : grids.locks) {
    const std::vector<std::string> lines = aligned_lines(grid);
    if (blocks.empty() || report::width(blocks.back()[0] + lines[0]) > kWidestLine) {
      blocks.push_back(names);
    }
    for (std::size_t i = 0; i < lines.size(); ++i) blocks.back()[i] += lines[i];
  }

  std::string text;
  for (const std::vector<std::string>& block : blocks) {
    text += "\n";
    for (const std::string& line : block) {
      text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
    }
  }
  return text;
}

std::string tables_as_markdown(const std::vector<Exploration>& explorations) {
  const Grids grids(explorations);
  if (grids.locks.empty()) return "";

  // A Markdown cell cannot span columns, so a lock's name stands above its first.
  std::string head = "| fault |", rule = "|---|";
  for (const Grid& grid : grids.locks) {
    for (const GridCell& cell : grid.head) {
      const bool is_first = &cell == grid.head.data();
      const std::string title = report::escape_markdown(report::without_local_paths(grid.title));
      head += fmt::format(" {}{} |", is_first ? title + "<br>" : "", cell.text);
      rule += "---|";
    }
  }

  std::string text = head + "\n" + rule + "\n";
  for (std::size_t i = 0; i < grids.rows.size(); ++i) {
    text += "| " + report::escape_markdown(grids.rows[i].name) + " |";
    for (const Grid& grid : grids.locks) {
      for (const GridCell& cell : grid.lines[i]) text += " " + markdown_cell(cell) + " |";
    }
    text += "\n";
  }
  return text;
}

report::Html tables_as_html(const std::vector<Exploration>& explorations) {
  const Grids grids(explorations);
  if (grids.locks.empty()) return {};

  report::Html titles, head, body;
  for (const Grid& grid : grids.locks) {
    titles += report::html(R"(<th colspan="{}">{}</th>)", grid.head.size(), grid.title);
    for (const GridCell& cell : grid.head) head += report::html("<th>{}</th>", cell.text);
  }
  for (std::size_t i = 0; i < grids.rows.size(); ++i) {
    report::Html cells;
    for (const Grid& grid : grids.locks) {
      for (const GridCell& cell : grid.lines[i]) cells += html_cell(cell);
    }
    body += report::html("<tr><th title=\"{}\">{}</th>{}</tr>\n", grids.rows[i].meaning,
                         grids.rows[i].name, cells);
  }
  return report::html(
      "<table><thead><tr><th></th>{}</tr><tr><th>fault</th>{}</tr></thead>\n{}</table>", titles,
      head, body);
}

std::string page_name(const Exploration& search, const Evidence& evidence) {
  return search.output_name + "." + evidence.name;
}

std::vector<std::pair<std::string_view, std::string>> regression_details(const TableRow& row) {
  HOLDFAST_CHECK(row.change == Change::worse && row.before.has_value());
  std::vector<std::pair<std::string_view, std::string>> details{{"before", harm_text(*row.before)}};
  if (!row.worst) {
    details.emplace_back("now",
                         row.meaning.empty()
                             ? "not tested, because this fault no longer applies"
                             : "not tested, because the fault did not do its work in any run");
    return details;
  }

  details.emplace_back("now", harm_text(*row.worst));
  const auto is_worse = [&](Column column) {
    return row.cell_changes[static_cast<std::size_t>(column)] == Change::worse;
  };
  for (const Evidence& evidence : row.evidence) {
    if (std::ranges::none_of(evidence.columns, is_worse)) continue;
    const report::ViolationRun& run = evidence.run;
    details.emplace_back("result", run.explanation.summary.headline);
    details.emplace_back("needs", faults_text(run.history.fault_text));
    details.emplace_back("replay", run.reproduce);
  }
  return details;
}

std::vector<std::string> baseline_notes(const Exploration& search) {
  const Table& table = *search.table;
  if (!table.differences) return {};
  const auto names = [&](Change change) { return report::listed(table.rows_that_are(change)); };
  const bool is_worse = !names(Change::worse).empty();

  std::vector<std::string> notes;
  if (!table.differences->empty()) {
    notes.push_back(
        fmt::format("Changed since the baseline: {}.", fmt::join(*table.differences, "; ")));
  } else if (is_worse) {
    notes.emplace_back("No setting or version has changed since the baseline.");
  }
  if (!names(Change::better).empty()) {
    notes.push_back("Better than the baseline: " + names(Change::better) + ".");
  }
  if (!names(Change::added).empty()) {
    notes.push_back("Not yet in the baseline: " + names(Change::added) + ".");
  }

  const bool differs = std::ranges::any_of(
      table.rows, [](const TableRow& row) { return row.change != Change::none; });
  if (!differs) {
    notes.emplace_back("No result is worse than the baseline.");
  } else if (!search.updates_baseline) {
    notes.emplace_back(is_worse ? "If the new results are intended, record them with --update."
                                : "Record the new results with --update.");
  }
  return notes;
}

}  // namespace holdfast::search
