// Renders index.html: one row for each scenario and one column for each world.
#include <algorithm>
#include <array>
#include <climits>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "reports/check/record/record.h"
#include "reports/explain/harm.h"
#include "reports/explain/text.h"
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
                file_name(std::filesystem::path(run.html_path).filename().string(), NAME_MAX),
                run.explanation.sentence,
                run.is_trace && !run.explanation.blockage ? "trace" : what_happened(run));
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

// How the page shows each value of Safety. It filters the rows by `tag`.
struct SafetyStyle {
  const char *tag, *tone, *text;
};
constexpr auto kSafetyStyles = std::to_array<SafetyStyle>({
    {"safe", "good", "safe"},
    {"unchecked", "plain", "not checked"},
    {"protected", "good", "overlap, data protected"},
    {"unavailable", "warn", "a caller blocked or failed, data intact"},
    {"at-risk", "warn", "data at risk"},
    {"damaged", "bad", "data damaged"},
});
const SafetyStyle& style_of(Safety safety) {
  return kSafetyStyles.at(static_cast<std::size_t>(safety));
}

Safety worst_safety(const IndexRow& row) {
  Safety worst = Safety::safe;
  for (const ScenarioResult* result : row) worst = std::max(worst, safety_of(*result));
  return worst;
}

std::string safety_headline(const std::map<Safety, std::uint64_t>& counts, std::size_t all) {
  std::vector<std::string> parts;
  for (const auto& [safety, words] : {std::pair(Safety::damaged, "damaged"),
                                      {Safety::at_risk, "at risk"},
                                      {Safety::not_checked, "not checked"}}) {
    if (counts.contains(safety)) parts.push_back(fmt::format("{} in {}", words, counts.at(safety)));
  }
  if (parts.empty()) parts.push_back(fmt::format("safe in {}", all));
  return fmt::format("The data is {} of {}", listed(parts), counted(all, "scenario"));
}

std::string column_name(history::World world) {
  return world == history::World::sim ? "simulated" : world_name(world);
}

Html result_cell(const ScenarioResult& result) {
  const SafetyStyle& style = style_of(safety_of(result));
  const Html expected = result.met ? html("<span>as expected</span>")
                                   : html_badge(result.interrupted ? "plain" : "bad", mark(result));
  Html warnings;
  for (const std::string& one : result.warnings) {
    warnings += html(R"(<p class="warn">{}</p>)", without_local_paths(one));
  }
  return html_template("result.html", {{"warnings", warnings},
                                       {"badge", html_badge(style.tone, style.text)},
                                       {"expected", expected},
                                       {"violations", page_links(result.violations)},
                                       {"traces", page_links(result.traces)},
                                       {"verdict", full_verdict(result)},
                                       {"expectation", result.expectation_text},
                                       {"invariants", check_counts(result)},
                                       {"world", setup_text(result)},
                                       {"seconds", html("{:.1f}", result.seconds)}});
}

// Returns the name of the scenario's folder.
std::string topic_of(const ScenarioResult& result) {
  const std::string folder = std::filesystem::path(result.file).parent_path().filename();
  return folder.empty() || folder.starts_with('.') ? "your files" : folder;
}

bool is_met_everywhere(const IndexRow& row) {
  return std::ranges::all_of(row, &ScenarioResult::met);
}

Html index_row(const IndexRow& row, const std::vector<history::World>& worlds) {
  Html cells;
  for (const history::World world : worlds) {
    Html cell;
    for (const ScenarioResult* result : row) {
      if (result->world == world) cell += result_cell(*result);
    }
    cells += html(R"(<td data-world="{}">{}</td>)", column_name(world),
                  cell.markup.empty() ? Html("not run") : cell);
  }
  const ScenarioResult& first = *row.front();
  const bool differs = first.met != row.back()->met || safety_of(first) != safety_of(*row.back());
  return html("<tr data-tags=\"{}{}{} topic-{}\"><td><b>{}</b><p>{}</p></td>{}</tr>\n",
              style_of(worst_safety(row)).tag, is_met_everywhere(row) ? "" : " unmet",
              differs ? " differs" : "", file_name(topic_of(first)), first.name, first.description,
              cells);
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
  std::map<Safety, std::uint64_t> counts;
  for (const auto& [id, row] : rows) {
    groups[{is_met_everywhere(row), topic_of(*row.front())}] += index_row(row, worlds);
    ++counts[worst_safety(row)];
  }

  HtmlFields fields{
      {"version", report.program_version},
      {"answer", safety_headline(counts, rows.size())},
      {"headline", headline(report)},
      {"unmet", std::ranges::all_of(report.scenarios, &ScenarioResult::met) ? "" : "bad"},
      {"totals", {}},
      {"results", {}},
      {"interruption", interruption(report)},
      {"runs", counted(runs, "run")}};
  for (const auto& [safety, count] : counts | std::views::reverse) {
    const auto [tag, tone, text] = style_of(safety);
    fields["totals"] +=
        html(R"(<li class="card {}">{} <b>{}</b></li>)", tone, capitalized(text), grouped(count));
    fields["results"] += html(R"(<option value="{}">{}</option>)", tag, capitalized(text));
  }

  Html& columns = fields["worlds"];
  for (const history::World world : worlds) {
    columns += html("<th>{}</th>", column_name(world));
  }
  Html& options = fields["topics"];
  for (const std::string& topic : topics) {
    options += html(R"(<option value="topic-{}">{}</option>)", file_name(topic), topic);
  }

  Html& skipped = fields["skipped"];
  for (const SkippedScenario& one : report.skipped) {
    skipped += html("<li>{}</li>", skipped_text(one));
  }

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
