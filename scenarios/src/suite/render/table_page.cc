#include "scenarios/src/suite/render/table_page.h"

#include <algorithm>
#include <array>

#include "reports/render/escape.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/suite/render/table_notes.h"
#include "scenarios/src/suite/render/table_text.h"

namespace holdfast::suite {
namespace {

using report::Html;
using report::html;

// The figure of a cell, and the limit that it is held to.
struct Gauge {
  Duration value;  // kForEver fills the bar.
  std::optional<Duration> limit = {};
  bool is_required = false;  // Otherwise the limit is the baseline's.
};

std::optional<Gauge> gauge_of(const TableRow& row, Column column) {
  const bool has_bar =
      column == Column::holders ? info(row.id).has_size : column == Column::blocked;
  if (!has_bar || !row.measured.figures) return std::nullopt;
  const auto value_of = [column](const Figures& figures) {
    if (column == Column::holders) return figures.limit();
    return figures.blocked == kUntilRepaired ? kForEver : figures.blocked;
  };

  Gauge gauge{value_of(*row.measured.figures)};
  gauge.is_required = row.compliance[column] != Compliance::not_required;
  if (gauge.is_required) {
    gauge.limit = column == Column::blocked ? row.max_blocked : row.survives.value().size;
  } else if (row.before && value_of(*row.before) != kForEver) {
    gauge.limit = value_of(*row.before);
  }
  return gauge;
}

// Returns the time that a whole bar of this column stands for. Only an unlimited figure fills it.
Duration full_scale(const Table& table, Column column) {
  Duration longest = table.ttl;
  for (const TableRow& row : table.rows) {
    const auto gauge = gauge_of(row, column);
    if (gauge && gauge->value != kForEver) longest = std::max(longest, gauge->value);
    if (gauge && gauge->limit) longest = std::max(longest, *gauge->limit);
  }
  return longest + longest / 5;
}

Html bar(const Gauge& gauge, Duration scale) {
  const auto percent = [scale](Duration time) {
    return 100 * (std::chrono::duration<double>(std::min(time, scale)) / scale);
  };
  Html limit;
  if (gauge.limit) {
    const char* const source = gauge.is_required ? "required" : "baseline";
    limit = html(R"(<b class="{0}" style="left: {1:.1f}%" title="{0}: {2}"></b>)", source,
                 percent(*gauge.limit), seconds_text(*gauge.limit));
  }
  return html(R"(<span class="bar"><i style="width: {:.1f}%"></i>{}</span>)", percent(gauge.value),
              limit);
}

// Returns the colour of a cell, which shows its harm.
const char* tone_of(const TableRow& row, Column column) {
  if (row.fails(column)) return "bad";
  if (!row.measured.figures) return "plain";

  const Figures& figures = *row.measured.figures;
  if (column == Column::blocked && figures.blocked == kUntilRepaired) return "warn";
  if (column == Column::blocked) return figures.blocked == kForEver ? "bad" : "plain";
  if (column == Column::data) {
    constexpr std::array kTones{"plain", "good", "good", "warn", "bad"};
    return kTones.at(static_cast<std::size_t>(figures.data));
  }
  if (figures.has_one_holder || figures.tolerance > Duration() || figures.servers > 0) {
    return "good";
  }
  return figures.data == Data::fenced ? "warn" : "bad";
}

// Returns the figure of a row or a form, with a link to its run and the name of the form.
Html linked_figure(const TestResult& search, const TableRow& row, Column column) {
  std::string text = cell_text(row, column);
  if (text.empty() || !row.measured.figures) return text;
  if (const std::size_t arrow = text.find("->"); arrow != text.npos) text.replace(arrow, 2, "→");

  Html content =
      html(R"(<a href="{}.html">{}</a>)", page_name(search, row.evidence_of(column)), text);
  const std::string& form = row.measured.form[column];
  const bool names_form = !form.empty() && (column != Column::data || row.forms.empty());
  if (names_form) content += html(" <small>{}</small>", form);
  return content;
}

Html cell(const TestResult& search, const TableRow& row, Column column) {
  const Table& table = *search.table;
  Html content = linked_figure(search, row, column);

  // A form can get worse while another one still decides the row's figure.
  const TableRow& part = row.failing_part();
  if (part.regresses(column) && cell_text(part, column) != cell_text(row, column)) {
    content += html("<p>{}</p>", linked_figure(search, part, column));
  }
  if (content.markup.empty()) return html("<td></td>");

  if (const auto gauge = gauge_of(row, column)) {
    content += bar(*gauge, full_scale(table, column));
  }
  return html(R"(<td class="{}">{}</td>)", tone_of(row, column), content);
}

}  // namespace

Html table_card(const TestResult& search) {
  const Table& table = *search.table;
  Html rows, notes;
  for (const TableRow& row : table.rows) {
    Html cells;
    for (const Column column : kColumns) cells += cell(search, row, column);
    rows += html(R"(<tr class="{}"><th>{} <em>{}</em><small>{}</small></th>{}</tr>)",
                 search.fails(row) ? "failing" : "", row.name(), remarks_text(row),
                 info(row.id).meaning, cells);
  }
  for (const std::string& note : table_notes(search)) notes += html("<p>{}</p>", note);

  return report::html_template("table.html",
                               {{"title", report::without_local_paths(table_title(search))},
                                {"holders", column_title(table, Column::holders)},
                                {"has_requirement", search.has_requirement ? "yes" : ""},
                                {"has_baseline", table.differences ? "yes" : ""},
                                {"rows", rows},
                                {"notes", notes}});
}

Html failing_row_cards(const TestResult& search) {
  Html cards;
  for (const Failure& failure : failures_of(search)) {
    Html details;
    for (const Detail& one : failure_details(*search.table, failure)) {
      const Html text =
          one.is_command ? html(R"(<code class="command">{}</code>)", one.text) : Html(one.text);
      details += html("<dt>{}</dt><dd>{}</dd>", report::capitalized(one.label), text);
    }
    for (const CellEvidence* evidence : leading_evidence(failure.row->failing_part())) {
      details += html(R"(<dt>Run</dt><dd><a href="{}.html">See the timeline</a></dd>)",
                      page_name(search, *evidence));
    }
    cards += html(R"(<section class="card"><h2 class="bad">{} <small>{}</small></h2>)"
                  R"(<dl class="facts">{}</dl></section>)",
                  failure_heading(*failure.row), report::without_local_paths(search.file), details);
  }
  return cards;
}

std::string page_name(const TestResult& search, const CellEvidence& evidence) {
  return search.output_name + "." + evidence.name;
}

}  // namespace holdfast::suite
