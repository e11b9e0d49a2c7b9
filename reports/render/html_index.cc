// Renders index.html: one row for each scenario and one column for each world.
#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "reports/explain/record.h"
#include "reports/render/html.h"
#include "reports/render/markup.h"
#include "reports/render/outcome.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

using IndexRow = std::vector<const ScenarioResult*>;  // The results of one scenario.

Html page_links(const std::vector<ViolationRun>& runs) {
  Html out;
  for (const ViolationRun& run : runs) {
    if (run.html_path.empty()) continue;
    out += html(R"(<a href="{}" title="{}">{}</a> )",
                file_name(std::filesystem::path(run.html_path).filename().string()),
                run.explanation.sentence, run.is_trace ? "trace" : what_happened(run));
  }
  return out;
}

// Lists how often each check held, was violated or was not checked.
Html check_counts(const ScenarioResult& scenario) {
  Html out;
  for (const CheckCount& count : scenario.checks) {
    Html text = html("{}: held in {}", check::name(count.check), grouped(count.held));
    if (count.violated > 0) text += html(", violated in {}", grouped(count.violated));
    if (count.first_violated_seed) text += html(" (seed {})", *count.first_violated_seed);
    if (count.not_checked > 0) {
      text +=
          html(", not checked in {} ({})", grouped(count.not_checked), count.not_checked_reason);
    }
    out += count.met ? html("<li>{}</li>", text) : html(R"(<li class="bad">{}</li>)", text);
  }
  return out;
}

bool has_violation(const ScenarioResult* result) {
  const auto is_violated = [](const CheckCount& count) { return count.violated > 0; };
  return !result->violations.empty() || std::ranges::any_of(result->checks, is_violated);
}

Html result_cell(const ScenarioResult& result) {
  Html badge = html_badge(result.interrupted ? "plain" : "bad", mark(result));
  if (result.met) badge = html_badge("good", "no violation");
  if (result.met && result.starved) badge = html_badge("warn", "starved");
  if (result.met && result.checked == 0) badge = html_badge("plain", "not checked");
  if (result.met && has_violation(&result)) badge = html_badge("warn", "violated as expected");
  return html_template("result.html", {{"badge", badge},
                                       {"violations", page_links(result.violations)},
                                       {"traces", page_links(result.traces)},
                                       {"verdict", full_verdict(result)},
                                       {"expectation", result.expectation_text},
                                       {"invariants", check_counts(result)},
                                       {"world", world_text(result)},
                                       {"seconds", html("{:.1f}", result.seconds)}});
}

// Returns the name of the scenario's folder.
std::string topic_of(const ScenarioResult& result) {
  const std::string folder = std::filesystem::path(result.file).parent_path().filename();
  return folder.empty() || folder.starts_with('.') ? "your files" : folder;
}

// Returns the tag by which the page filters and counts a row.
std::string_view status_of(const IndexRow& row) {
  if (!std::ranges::all_of(row, &ScenarioResult::met)) return "unmet";
  return std::ranges::any_of(row, has_violation) ? "expected" : "clean";
}

Html index_row(const IndexRow& row, const std::vector<history::World>& worlds) {
  Html cells;
  for (const history::World world : worlds) {
    Html cell;
    for (const ScenarioResult* result : row) {
      if (result->world == world) cell += result_cell(*result);
    }
    cells += html("<td>{}</td>", cell.markup.empty() ? Html("not run") : cell);
  }
  const ScenarioResult& first = *row.front();
  const bool differs =
      first.met != row.back()->met || has_violation(&first) != has_violation(row.back());
  return html("<tr data-tags=\"{}{} topic-{}\"><td><b>{}</b><p>{}</p></td>{}</tr>\n",
              status_of(row), differs ? " differs" : "", file_name(topic_of(first)), first.name,
              first.description, cells);
}

}  // namespace

std::string render_index(const Report& report) {
  std::map<std::pair<std::string, std::string>, IndexRow> rows;
  std::vector<history::World> worlds;
  std::set<std::string> topics;
  std::uint64_t runs = 0;

  // Collect one row for each scenario, with its results from all worlds.
  for (const ScenarioResult& result : report.scenarios) {
    rows[{result.name, result.file}].push_back(&result);
    if (!contains(worlds, result.world)) worlds.push_back(result.world);
    topics.insert(topic_of(result));
    runs += result.runs;
  }

  std::map<std::pair<bool, std::string>, Html> groups;  // Unmet expectations sort first.
  std::map<std::string_view, std::uint64_t> counts;
  for (const auto& [id, row] : rows) {
    groups[{status_of(row) != "unmet", topic_of(*row.front())}] += index_row(row, worlds);
    ++counts[status_of(row)];
  }

  HtmlFields fields{{"version", report.program_version},
                    {"headline", headline(report)},
                    {"interruption", interruption(report)},
                    {"runs", grouped(runs)}};
  for (const char* status : {"unmet", "expected", "clean"}) {
    fields[status] = grouped(counts[status]);
  }

  Html& columns = fields["worlds"];
  for (const history::World world : worlds) {
    columns += html("<th>{}</th>", world == history::World::sim ? "simulated" : world_name(world));
  }
  Html& options = fields["topics"];
  for (const std::string& topic : topics) {
    options += html(R"(<option value="topic-{}">{}</option>)", file_name(topic), topic);
  }

  Html& skipped = fields["skipped"];
  for (const SkippedScenario& one : report.skipped)
    skipped += html("<li>{}</li>", skipped_text(one));

  Html& bodies = fields["groups"];
  for (const auto& [group, members] : groups) {
    const auto& [is_met, topic] = group;
    bodies += html("<tbody id=\"{}-{}\"><tr><th colspan=\"{}\">{}{}</th></tr>\n{}</tbody>\n",
                   is_met ? "topic" : "unmet", file_name(topic), worlds.size() + 1,
                   is_met ? "" : "Not as expected: ", topic, members);
  }
  return html_page("Holdfast report", "index.html", fields);
}

}  // namespace holdfast::report
