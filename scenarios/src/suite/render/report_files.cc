// Renders the files that a test writes for people and for CI.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/html.h"
#include "reports/render/masked_json.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/suite/render/summary.h"
#include "scenarios/src/suite/render/table_notes.h"
#include "scenarios/src/suite/render/table_page.h"
#include "scenarios/src/suite/render/table_text.h"

namespace holdfast::suite {
namespace {

using Json = nlohmann::ordered_json;
using report::counted;

// Returns the finding as the result of its scenario.
report::ScenarioResult finding_result(const ExplainedExample& example) {
  report::ScenarioResult result;
  result.name = example.name;
  result.world = history::World::sim;
  result.met = true;
  result.description = example.finding.reason();
  if (example.is_explained) {
    result.violations.push_back(example.run);
    result.violations.back().on_real_redis = example.live;
  }
  return result;
}

// Returns what has changed, and the details of a failing row, one per line.
std::string failure_text(const TestResult& search, const TableRow& row) {
  std::string text = changed_settings_text(*search.table);
  for (const Detail& one : failure_details(*search.table, {&row})) {
    text += fmt::format("{}{}{}{}", text.empty() ? "" : "\n", one.label,
                        one.label.empty() ? "" : ": ", one.text);
  }
  return text;
}

// Adds each row of the search's table as the result of a scenario, or as a skipped one.
void add_rows(const TestResult& search, report::Report& all) {
  for (const TableRow& row : search.table->rows) {
    const std::string name = search.name + ": " + row.name();
    if (!row.measured.figures && !search.fails(row)) {
      all.skipped.push_back({name, search.file, history::World::sim,
                             row.gap.empty() ? "not tested" : "not tested, because " + row.gap});
      continue;
    }

    report::ScenarioResult& result = all.scenarios.emplace_back();
    result.name = name;
    result.file = search.file;
    result.world = history::World::sim;
    result.met = !search.fails(row);
    result.expectation_text = "no figure misses its limit";
    result.verdict_text = figures_text(row.measured.figures);
    if (result.met) continue;
    result.not_met_reason = failure_summary(*search.table, row);
    result.verdict_text += "\n" + failure_text(search, row);
  }
  for (const Row id : search.missing_rows) {
    all.skipped.push_back({fmt::format("{}: {}", search.name, info(id).name), search.file,
                           history::World::sim, "not measured, because the test ended early"});
  }
}

// Returns each search, row and finding as the result of a scenario, which is met unless it fails
// the command.
report::Report as_report(const std::vector<TestResult>& results) {
  report::Report all;
  for (const TestResult& one : results) {
    report::ScenarioResult& search = all.scenarios.emplace_back();
    search.name = one.name;
    search.file = one.file;
    search.libraries = one.libraries;
    search.seconds = one.seconds;
    search.description = "A search of " + counted(one.result.totals.runs, "run");
    search.world = history::World::sim;
    search.interrupted = one.was_interrupted;
    search.met = !one.fails_as_a_whole();
    search.expectation_text = "all planned runs test the lock";
    search.verdict_text = one.headline();
    search.warnings = one.warnings();
    if (one.table) {
      for (const std::string& note : table_notes(one)) search.verdict_text += "\n" + note;
      add_rows(one, all);
    }

    for (const ExplainedExample& example : one.findings) {
      report::ScenarioResult& result = all.scenarios.emplace_back(finding_result(example));
      result.file = one.file;
      result.met = !example.fails;
      result.expectation_text = example.fails ? "no such finding" : "does not fail the test";
      result.verdict_text = fmt::format("{}, {}", example.harm, name(example.finding.label()));
      if (!example.accepted.empty()) result.verdict_text += "; accepted: " + example.accepted;
      if (example.fails) result.not_met_reason = example.labelled().text();
      // Omit the details of a weakness or design limit that does not fail: it has its own page.
      if (!example.fails && !example.finding.is_bug()) result.violations.clear();
    }
  }
  return all;
}

// Returns the tables, what got worse, and the findings, for a pull request.
std::string render_test_markdown(const std::vector<TestResult>& results) {
  const auto md = [](const std::string& text) { return report::escape_markdown(text); };
  std::string verdicts, details;
  for (const TestResult& one : results) {
    verdicts += fmt::format("- **{}** {}: {}.\n", one.has_passed() ? "passed" : "failed",
                            md(one.name), md(one.headline()));
    if (!one.libraries.empty()) verdicts += "  - Tested " + md(one.libraries) + ".\n";
    for (const std::string& warning : one.warnings()) {
      verdicts += "  - " + md(report::without_local_paths(warning)) + "\n";
    }

    for (const ExplainedExample& example : one.findings) {
      if (example.finding.is_limit() && !example.fails) continue;
      verdicts +=
          fmt::format("  - {}: {}{}\n", name(example.finding.label()), md(heading(example)),
                      example.accepted.empty() ? "" : "; accepted: " + md(example.accepted));
      const report::ScenarioResult shown = finding_result(example);
      if (example.is_explained && (example.fails || example.finding.is_bug())) {
        details += render_markdown(shown, shown.violations.front());
      }
    }
    if (!one.table) continue;

    const std::string changed = changed_settings_text(*one.table);
    if (!changed.empty()) verdicts += "  - " + md(changed) + "\n";
    for (const std::string& note : table_notes(one)) verdicts += "  - " + md(note) + "\n";
    for (const Failure& failure : failures_of(one)) {
      details += fmt::format("### {} in {}\n\n", failure_heading(*failure.row), md(one.name));
      for (const auto& [label, text, is_command] : failure_details(*one.table, failure)) {
        const std::string start = label.empty() ? " " : "- " + report::capitalized(label) + ":";
        details += fmt::format("{} {}\n", start, md(text));
      }
      details += "\n";
    }
  }
  return fmt::format("# Holdfast test\n\n{}\n{}{}", verdicts, tables_as_markdown(results), details);
}

Json seconds_json(Duration figure) {
  return figure >= kUntilRepaired ? Json() : Json(std::chrono::duration<double>(figure).count());
}

// Returns the keys that a row and a form have in common.
Json cells_json(const TableRow& row) {
  constexpr std::array kChanges{"none", "better", "new", "worse"};
  Json entry = {{"tested", row.measured.figures.has_value()},
                {"change", kChanges[static_cast<std::size_t>(row.change())]}};
  if (const std::optional<Figures>& figures = row.measured.figures) {
    const bool has_size = info(row.id).has_size;
    entry["one_holder"] = figures->has_one_holder;
    entry["tolerance"] = has_size ? seconds_json(figures->tolerance) : Json();
    entry["largest"] = has_size ? seconds_json(row.measured.largest) : Json();
    if (info(row.id).counts_servers) entry["servers"] = figures->servers;
    entry["data"] = name(figures->data);
    entry["blocked"] = seconds_json(figures->blocked);
    entry["blocked_until_repaired"] = figures->blocked == kUntilRepaired;
  }
  return entry;
}

Json table_json(const Table& table) {
  Json rows = Json::array();
  for (const TableRow& row : table.rows) {
    Json entry = {{"row", row.name()},
                  {"meaning", info(row.id).meaning},
                  {"partial", row.is_partial()},
                  {"bug", !row.measured.bugs.empty()},
                  {"missed", row.misses_requirement()},
                  {"fixes", Json::array()},
                  {"forms", Json::object()}};
    entry.update(cells_json(row));
    if (row.measured.figures && row.measured.figures->data == Data::fenced) {
      entry["protected_by"] = noun_of(table.resource.protection);
    }
    if (!row.gap.empty()) entry["gap"] = report::valid_utf8(row.gap);
    for (const TableFix& fix : row.fixes) {
      entry["fixes"].push_back({{"options", report::valid_utf8(fix.options)},
                                {"command", report::valid_utf8(fix.command)},
                                {"advice", report::valid_utf8(advice_text(fix))},
                                {"price", price_text(fix)},
                                {"checked", fix.check.is_done},
                                {"still_fails", report::valid_utf8(fix.check.failure)}});
    }
    for (const TableRow& form : row.forms) {
      if (!form.form_name().empty()) {
        entry["forms"][report::valid_utf8(form.form_name())] = cells_json(form);
      }
    }
    for (const Column column : kColumns) {
      if (row.measured.figures) {
        entry["evidence"].push_back(report::valid_utf8(row.evidence_of(column).file));
      }
    }
    rows.push_back(std::move(entry));
  }
  return rows;
}

// Returns the GitHub workflow commands that mark the line of each failing finding, or else its lock
// file. A failing row marks the lock file.
std::string render_annotations(const std::vector<TestResult>& results) {
  const auto encoded = [](const std::string& text, std::string_view reserved) {
    std::string out;
    for (const char c : report::escape_terminal(text)) {
      out += reserved.find(c) == reserved.npos ? std::string(1, c) : fmt::format("%{:02X}", int{c});
    }
    return out;
  };

  std::string text;
  for (const TestResult& one : results) {
    for (const ExplainedExample& example : one.findings) {
      if (!example.fails) continue;
      const report::SourceLocation& location = example.run.location;
      const auto place =
          location.is_users ? location.stack.front() : report::Frame{one.file, 1, ""};
      const check::LabelledCause cause = example.labelled();
      text +=
          fmt::format("::error file={},line={},title={}::{}\n", encoded(place.file, "%:,"),
                      place.line, encoded(heading(example), "%:,"),
                      encoded(example.run.explanation.summary.headline + ". " + cause.remedy, "%"));
    }

    if (!one.table) continue;
    const auto mark_file = [&](const std::string& title, const std::string& message) {
      text += fmt::format("::error file={},line=1,title={}::{}\n", encoded(one.file, "%:,"),
                          encoded(title, "%:,"), encoded(message, "%"));
    };
    for (const Failure& failure : failures_of(one)) {
      mark_file(failure_heading(*failure.row), failure_summary(*one.table, *failure.row));
    }
    if (one.lacks_limits()) mark_file("No baseline", table_notes(one).back());
  }
  return text;
}

// Returns the searches and their findings for other programs. reports.md lists the keys.
std::string render_findings_json(const std::vector<TestResult>& results) {
  const auto describe = [](const check::Finding& one) {
    return Json{
        {"label", name(one.label())},
        {"id", report::valid_utf8(one.id())},
        {"cause", one.entry().name},
        {"property",
         one.harmed == check::Property::none ? "" : name(static_cast<check::Check>(one.harmed))},
        {"call", one.is_limit() ? "" : name(one.call)}};
  };

  Json searches = Json::array();
  for (const TestResult& one : results) {
    Json findings = Json::array();
    for (const ExplainedExample& example : one.findings) {
      Json entry = {{"name", report::valid_utf8(example.name)}, {"first_run", example.first_run}};
      entry.update(describe(example.finding));
      for (const report::Frame& frame : example.run.location.stack) {
        entry["stack"].push_back(report::valid_utf8(frame.text()));
      }
      entry["also"] = Json::array();
      for (const auto& other : example.symptoms) entry["also"].push_back(describe(other));
      findings.push_back(std::move(entry));
    }
    Json warnings = Json::array();
    for (const std::string& text : one.warnings()) warnings.push_back(report::valid_utf8(text));
    Json missing_rows = Json::array();
    for (const Row id : one.missing_rows) missing_rows.push_back(info(id).name);
    searches.push_back(
        {{"name", report::valid_utf8(one.name)},
         {"versions", one.versions},
         {"libraries", report::valid_utf8(one.libraries)},
         {"warnings", warnings},
         {"runs", one.result.totals.runs},
         {"tested", one.why_untested().empty()},
         {"complete", one.result.why_incomplete().empty() && !one.result.has_ended_early() &&
                          !one.result.is_replay && !one.was_interrupted},
         {"interrupted", one.was_interrupted},
         {"seconds", one.seconds},
         {"seconds_after_search", one.seconds_after_search},
         {"work", one.table ? seconds_json(one.table->job.length) : Json()},
         {"table", one.table ? table_json(*one.table) : Json::array()},
         {"missing_rows", missing_rows},
         {"findings", findings}});
  }
  return report::report_text(Json{{"holdfast_findings", 1}, {"searches", searches}}, 1) + "\n";
}

void add_evidence_pages(const TestResult& search, std::map<std::string, std::string>& pages) {
  for (const TableRow& row : search.table->rows) {
    for (const CellEvidence* const evidence : row.all_evidence()) {
      const report::ViolationRun run = advised_run(row, *evidence);
      report::ScenarioResult shown;
      shown.name = search.name + ": " + row.name();
      shown.description = info(row.id).meaning;
      shown.file = evidence->file;
      shown.world = history::World::sim;
      shown.met = true;
      pages[page_name(search, *evidence) + ".html"] =
          report::render_html(shown, run, evidence->text.masked);
    }
  }
}

}  // namespace

std::map<std::string, std::string> render_pages(const std::vector<TestResult>& results) {
  std::map<std::string, std::string> pages{{"junit.xml", render_junit(as_report(results))},
                                           {"report.md", render_test_markdown(results)},
                                           {"findings.json", render_findings_json(results)},
                                           {"annotations.txt", render_annotations(results)}};

  pages["index.html"] = render_search_page(results);
  for (const TestResult& one : results) {
    for (const ExplainedExample& example : one.findings) {
      if (!example.is_explained) continue;
      const report::ScenarioResult shown = finding_result(example);
      pages[example.name + ".html"] =
          report::render_html(shown, shown.violations.front(), example.text.masked);
    }
    if (one.table) add_evidence_pages(one, pages);
  }
  return pages;
}

}  // namespace holdfast::suite
