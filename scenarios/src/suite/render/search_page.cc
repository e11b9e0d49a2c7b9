// Renders the HTML page of a search.
#include <algorithm>
#include <array>

#include "reports/render/escape.h"
#include "reports/render/html.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/suite/render/summary.h"
#include "scenarios/src/suite/render/table_notes.h"
#include "scenarios/src/suite/render/table_page.h"

namespace holdfast::suite {
namespace {

// Returns the finding's card, which is open if the finding fails the test. `file` may be empty.
report::Html finding_card(const ExplainedExample& example, const std::string& file) {
  constexpr std::array kTones = {"bad", "warn", "info"};
  const check::LabelledCause cause = example.labelled();
  const report::Html mistake = report::mistake_items(example.run);
  report::Html ids;
  for (const std::string& id : example.ids()) ids += report::html("<code>{}</code><br>", id);
  return report::html_template(
      "finding.html", {{"ids", ids},
                       {"after", example.finding.is_limit() ? needs_text(example) : ""},
                       {"fails", example.fails ? "yes" : ""},
                       {"badge", report::html_badge(kTones[static_cast<std::size_t>(cause.label)],
                                                    name(cause.label))},
                       {"heading", heading(example)},
                       {"file", file},
                       {"result", example.run.explanation.summary.headline},
                       {"mistake", mistake},
                       {"reason", mistake.markup.empty() ? cause.meaning + " " + cause.remedy : ""},
                       {"remedy", mistake.markup.empty() ? "" : cause.remedy},
                       {"needs", needs_text(example)},
                       {"transcript", report::transcript_items(example.run.explanation)},
                       {"fixes", fixes_text(example)},
                       {"live", example.live},
                       {"accepted", example.accepted},
                       {"replay", example.run.reproduce},
                       {"page", example.is_explained ? example.name : ""}});
}

// Returns a cell of the table of sites. `run` is null if the fault does not apply to the site.
report::Html site_cell(const PlannedRun* run) {
  if (run == nullptr) return report::html("<td></td>");
  constexpr std::array kStates = {"not run", "too long", "no effect", "ok"};
  if (run->worst.empty()) {
    const auto state = std::min(static_cast<std::size_t>(run->state), kStates.size() - 1);
    return report::html(R"(<td class="{}">{}</td>)", state < 2 ? "warn" : "quiet", kStates[state]);
  }
  const std::size_t end_of_label = run->worst.find('-');
  const std::string label = run->worst.substr(0, end_of_label);
  const char* const mild_tone = label == "weakness" ? "warn" : "info";
  return report::html("<td>{}</td>", report::html_badge(label == "bug" ? "bad" : mild_tone,
                                                        run->worst.substr(end_of_label + 1)));
}

// Returns a table with a row for each site, and a column for each fault.
report::Html site_table(const TestResult& search) {
  std::vector<std::string> sites, faults;
  for (const PlannedRun& one : search.result.planned) {
    if (one.site.empty()) continue;
    if (std::ranges::count(sites, one.site) == 0) sites.push_back(one.site);
    if (std::ranges::count(faults, one.fault) == 0) faults.push_back(one.fault);
  }
  if (sites.empty()) return {};

  report::Html head, body;
  for (const std::string& fault : faults) head += report::html("<th>{}</th>", fault);
  for (const std::string& site : sites) {
    report::Html cells;
    for (const std::string& fault : faults) {
      const auto run = std::ranges::find_if(search.result.planned, [&](const PlannedRun& one) {
        return one.site == site && one.fault == fault;
      });
      cells += site_cell(run == search.result.planned.end() ? nullptr : &*run);
    }
    body += report::html("<tr><th>{}</th>{}</tr>\n", site, cells);
  }
  return report::html(R"(<table class="sites"><thead><tr><th>{}</th>{}</tr></thead>{}</table>)",
                      search.name, head, body);
}

// Returns the reasons for a file's verdict, and the settings that have changed.
report::Html verdict_lines(const TestResult& search, bool is_single) {
  report::Html file;
  if (!is_single) {
    const report::Html badge = search.has_passed() ? report::html_badge("good", "passed")
                                                   : report::html_badge("bad", "failed");
    file = report::html("{} {}: ", badge, report::without_local_paths(search.file));
  }
  report::Html lines = report::html("<p>{}{}.</p>", file, search.headline());
  const std::string changed = search.table ? changed_settings_text(*search.table) : "";
  if (!changed.empty()) lines += report::html("<p><b>{}</b></p>", changed);
  for (const std::string& warning : search.warnings()) {
    lines += report::html(R"(<p class="warn">{}</p>)", report::without_local_paths(warning));
  }
  return lines;
}

}  // namespace

std::string render_search_page(const std::vector<TestResult>& results) {
  const bool is_single = results.size() == 1;
  report::HtmlFields fields{{"failing", {}}, {"passing", {}},  {"limits", {}}, {"coverage", {}},
                            {"sites", {}},   {"verdicts", {}}, {"tables", {}}};
  for (const TestResult& one : results) {
    if (!is_single) fields["coverage"] += "\n" + one.name + ": " + one.headline() + "\n";
    fields["coverage"] += render_coverage(one.result, kTextColumns);
    fields["sites"] += site_table(one);
    fields["verdicts"] += verdict_lines(one, is_single);
    if (one.table) {
      fields["tables"] += report::html("{}{}", table_card(one), failing_row_cards(one));
    }

    for (const ExplainedExample& example : one.findings) {
      const char* const folded = example.finding.is_limit() ? "limits" : "passing";
      fields[example.fails ? "failing" : folded] +=
          finding_card(example, is_single ? "" : one.name);
    }
  }

  const auto failed = std::ranges::count(results, false, &TestResult::has_passed);
  const bool has_passed = failed == 0;
  std::string name = is_single ? results[0].name : report::counted(results.size(), "file");
  if (!has_passed && failed < std::ssize(results)) name = fmt::format("{} of {}", failed, name);
  fields["name"] = name;
  fields["tone"] = has_passed ? "good" : "bad";
  fields["verdict"] = has_passed ? "Passed" : "Failed";
  return report::html_page(name + ": test", "search.html", fields);
}

}  // namespace holdfast::suite
