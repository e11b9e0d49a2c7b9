// Renders the matrix for the terminal, as Markdown and as HTML.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "reports/render/escape.h"
#include "reports/render/markup.h"
#include "reports/render/wrap.h"
#include "scenarios/src/commands/compare/matrix.h"

namespace holdfast::compare {
namespace {

using report::escape_markdown;
using report::html;

struct VerdictText {
  std::string_view label, tone, meaning;
  std::optional<bool> alternatives = {};  // Set if only one kind of matrix has this verdict.
};
constexpr std::array<VerdictText, 10> kVerdicts{{
    {"ok", "good", "The clients took turns in time. This is evidence, not a proof.", false},
    {"ok", "good", "No violation in these runs. This is evidence, not a proof.", true},
    {"stall", "info",
     "Safe, but a call hung, or a client got the lock late or lost it needlessly."},
    {"crash", "bad", "An uncaught error in the library ended the application.", false},
    {"2 holders", "warn", "Two clients were in the critical section at once.", false},
    {"limit", "warn",
     "A safety violation that is a design limit: the fault breaks the lock's assumptions.", true},
    {"fenced", "info",
     "Two clients were in the critical section, but the stale write was rejected.", true},
    {"!", "info", "No verdict: the run did not meet its scenario's expectations.", true},
    {"?", "plain", "Not checked: the runs did not exercise the fault.", false},
    {"-", "plain", "The fault does not apply to this lock's servers."},
}};

// Indexed by report::Label. A terminal column has no room for "design limit".
constexpr std::array<VerdictText, 3> kLabels{{
    {"bug", "bad", "A caller was harmed, and a correct lock would have prevented that."},
    {"weakness", "warn", "The violation is avoidable, but the lock does not promise to avoid it."},
    {"limit", "info", "A design limit: a correct lock of this kind has the violation, too."},
}};

// Returns the cell's figure or verdict, and its label if it has one.
std::vector<std::string> words_of(const Cell& cell) {
  if (!cell.figure.empty()) return {cell.figure};
  std::vector<std::string> words{
      std::string(kVerdicts[static_cast<std::size_t>(cell.verdict)].label)};
  if (cell.label) words.emplace_back(kLabels[static_cast<std::size_t>(*cell.label)].label);
  if (!cell.fixes.empty()) words.back() += "+";
  return words;
}

std::string label(const Cell& cell) { return fmt::to_string(fmt::join(words_of(cell), ", ")); }

std::string_view tone_of(const Cell& cell) {
  return cell.label == report::Label::bug ? "bad"
                                          : kVerdicts[static_cast<std::size_t>(cell.verdict)].tone;
}

// A part of the text below the table.
struct Section {
  std::string title, text;
  std::vector<std::pair<std::string, std::string>> terms = {};
};

// Explains the labels that this kind of matrix can show.
Section legend(const Matrix& matrix) {
  Section section{
      "Verdicts",
      fmt::format("Runs per cell: {} in the simulator, or 1 for a live-only lock.", matrix.seeds)};
  for (const VerdictText& verdict : kVerdicts) {
    const bool applies = !verdict.alternatives || *verdict.alternatives == matrix.alternatives;
    if (applies) section.terms.emplace_back(verdict.label, verdict.meaning);
  }

  if (matrix.alternatives) return {section.title, "Each cell is one live run.", section.terms};
  for (const VerdictText& label : kLabels) section.terms.emplace_back(label.label, label.meaning);
  section.terms.emplace_back("+", "A tested lock or server option prevents what the cell shows.");
  return section;
}

// Returns the text below the table: the legend, the faults, and the details of each lock's cells.
std::vector<Section> sections(const Matrix& matrix) {
  std::vector<Section> all{legend(matrix),
                           {"Faults",
                            "All locks get the same workload and timing. This is no ranking: some "
                            "faults were chosen because they break a known library."}};
  for (const StandardFault& fault : matrix.faults) {
    all.back().terms.emplace_back(fault.name, fault.description);
  }

  for (const LockRow& lock : matrix.locks) {
    all.push_back({lock.name, lock.setup});
    for (std::size_t i = 0; i < lock.cells.size(); ++i) {
      const Cell& cell = lock.cells[i];
      if (cell.detail.empty()) continue;
      std::string text = cell.detail;
      if (!cell.fixes.empty()) {
        text += fmt::format(" Prevented by {}.", fmt::join(cell.fixes, "; or by "));
      }
      all.back().terms.emplace_back(matrix.faults[i].name + ", " + label(cell), text);
    }
  }
  return all;
}

}  // namespace

std::string render_terminal(const Matrix& matrix) {
  constexpr std::size_t kColumn = 9;
  std::size_t width = 0;
  for (const LockRow& lock : matrix.locks) width = std::max(width, report::width(lock.name));
  std::string out;
  const auto end_line = [&out] { out.erase(out.find_last_not_of(' ') + 1).push_back('\n'); };

  // The heading has two lines, over which the faults' names are wrapped.
  for (std::size_t line = 0; line < 2; ++line) {
    out += report::padded("", width);
    for (const StandardFault& fault : matrix.faults) {
      const auto lines = report::wrap(fault.name, kColumn);
      out += " " + report::padded(line < lines.size() ? lines[line] : "", kColumn);
    }
    end_line();
  }

  // A lock's labels are in a second line, below its verdicts.
  for (const LockRow& lock : matrix.locks) {
    const bool has_labels =
        std::ranges::any_of(lock.cells, [](const Cell& cell) { return cell.label.has_value(); });
    for (std::size_t line = 0; line < (has_labels ? 2U : 1U); ++line) {
      out += report::padded(line == 0 ? report::escape_terminal(lock.name) : "", width);
      for (const Cell& cell : lock.cells) {
        const std::vector<std::string> words = words_of(cell);
        out += " " + report::padded(line < words.size() ? words[line] : "", kColumn);
      }
      end_line();
    }
  }

  const Section verdicts = legend(matrix);
  out += "\n" + verdicts.text + "\n";
  for (const auto& [term, text] : verdicts.terms) out += fmt::format("  {:11}{}\n", term, text);
  return out;
}

std::string render_markdown(const Matrix& matrix) {
  std::string out = "# Lock comparison\n\n| Lock |";
  for (const StandardFault& fault : matrix.faults) out += " " + fault.name + " |";
  out += "\n|---|";
  for (std::size_t i = 0; i < matrix.faults.size(); ++i) out += "---|";

  for (const LockRow& lock : matrix.locks) {
    out += "\n| " + escape_markdown(lock.name) + " |";
    for (const Cell& cell : lock.cells) {
      out += cell.page.empty() ? " " + label(cell) + " |"
                               : fmt::format(" [{}]({}) |", label(cell), cell.page);
    }
  }
  out += "\n";

  for (const Section& section : sections(matrix)) {
    out += fmt::format("\n## {}\n\n{}\n\n", escape_markdown(section.title),
                       escape_markdown(section.text));
    for (const auto& [term, text] : section.terms) {
      out += fmt::format("- **{}**: {}\n", term, escape_markdown(text));
    }
  }
  return out;
}

std::string render_html(const Matrix& matrix) {
  report::Html faults, locks, texts;
  for (const StandardFault& fault : matrix.faults) {
    faults += html(R"(<th title="{}">{}</th>)", fault.description, fault.name);
  }

  for (const LockRow& lock : matrix.locks) {
    report::Html cells;
    for (const Cell& cell : lock.cells) {
      cells += cell.page.empty()
                   ? html("<td>{}</td>", label(cell))
                   : html(R"(<td><a class="badge {}" href="{}" title="{}">{}</a></td>)",
                          tone_of(cell), cell.page, cell.detail, label(cell));
    }
    locks += html("<tr><td>{}</td>{}</tr>\n", lock.name, cells);
  }

  for (const Section& section : sections(matrix)) {
    report::Html terms;
    for (const auto& [term, text] : section.terms) {
      terms += html("<dt>{}</dt><dd>{}</dd>\n", term, text);
    }
    texts +=
        html(R"(<section class="card"><h2>{}</h2><p>{}</p><dl class="facts">{}</dl></section>)",
             section.title, section.text, terms);
  }

  return report::html_page("Lock comparison", "compare.html",
                           {{"faults", faults}, {"locks", locks}, {"sections", texts}});
}

}  // namespace holdfast::compare
