#include "scenarios/src/commands/explore/summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <utility>

#include "reports/render/escape.h"
#include "reports/render/html.h"
#include "reports/render/junit.h"
#include "reports/render/markdown.h"
#include "reports/render/markup.h"
#include "reports/render/outcome.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/verdict_text.h"

namespace holdfast::explore {
namespace {

using Json = nlohmann::ordered_json;
using report::counted;
using report::FixOutcome;

// Returns `text` wrapped in a column beside `label`, or "" if it is empty.
std::string row(std::string_view label, const std::string& text) {
  std::string lines;
  if (text.empty()) return lines;
  for (const std::string& line : report::wrap(text, 83)) {
    lines += fmt::format("  {:<15}{}\n", std::exchange(label, ""), line);
  }
  return lines;
}

// Returns one sentence for each outcome, such as "Prevented by: fencing, longer TTL."
std::string fixes_text(const Finding& finding) {
  std::vector<std::string> sentences;
  const auto add = [&](FixOutcome outcome, const std::string& heading) {
    std::vector<std::string> names;
    for (const report::TestedFix& fix : finding.fixes) {
      if (fix.outcome != outcome) continue;
      const bool warns = fix.violates_another && outcome == FixOutcome::prevents;
      names.push_back(warns ? fix.name + " (" + fix.detail + ")" : fix.name);
    }
    if (!names.empty()) {
      sentences.push_back(fmt::format("{}: {}.", heading, fmt::join(names, ", ")));
    }
  };

  add(FixOutcome::prevents, "Prevented by");
  add(FixOutcome::moves_window, "Only moves the window");
  add(FixOutcome::blocks_lock, "Only blocks the lock");
  add(FixOutcome::inconclusive, "Inconclusive");
  return fmt::format("{}", fmt::join(sentences, " "));
}

// Returns the finding as the result of its scenario.
report::ScenarioResult finding_result(const Finding& finding) {
  report::ScenarioResult result;
  result.name = finding.name;
  result.world = history::World::sim;
  result.met = true;
  result.description = info(finding.violation.cause()).reason;
  result.violations.emplace_back(finding.run).fixes = finding.fixes;
  return result;
}

std::size_t count_labelled(const std::vector<Finding>& findings, report::Label label) {
  return static_cast<std::size_t>(std::ranges::count(
      findings, label, [](const Finding& finding) { return finding.violation.label(); }));
}

std::string count_findings(std::size_t bugs, std::size_t weaknesses, std::size_t limits) {
  return fmt::format("Found {}, {} weakness{} and {}", counted(bugs, "bug"), weaknesses,
                     weaknesses == 1 ? "" : "es", counted(limits, "design limit"));
}

// Returns each search and each finding as the result of a scenario, which is met unless it fails
// the command.
report::Report as_report(const std::vector<Exploration>& explorations) {
  report::Report all;
  for (const Exploration& one : explorations) {
    report::ScenarioResult& search = all.scenarios.emplace_back();
    search.name = one.name;
    search.description = "A search of " + counted(one.result.runs, "run");
    search.world = history::World::sim;
    search.interrupted = one.was_interrupted;
    search.met =
        one.why_untested().empty() && one.result.why_incomplete().empty() && !one.was_interrupted;
    search.expectation_text = "all planned runs test the lock";
    search.verdict_text = one.headline();

    for (const Finding& finding : one.findings) {
      report::ScenarioResult& result = all.scenarios.emplace_back(finding_result(finding));
      result.met = !finding.fails;
      result.expectation_text = finding.fails ? "no such finding" : "accepted";
      result.verdict_text = fmt::format("{}, {}", finding.harm, name(finding.violation.label()));
      if (finding.objection) result.verdict_text += "; new, because it " + *finding.objection;
      if (finding.fails) result.not_met_reason = finding.violation.labelled().text();
      // Its own page explains a weakness or design limit that passes.
      if (!finding.fails && !finding.violation.is_bug()) result.violations.clear();
    }
  }
  return all;
}

// Returns the finding's entry in index.html, which links to `page`. `file` may be empty.
report::Html finding_row(const Finding& finding, const std::string& page, const std::string& file) {
  constexpr std::array kTags = {"bug", "weakness", "limit"}, kTones = {"bad", "warn", "info"};
  const report::Label label = finding.violation.label();
  const auto place = static_cast<std::size_t>(label);
  report::Html faults;
  for (const std::string& fault : finding.run.history.fault_text) {
    if (!fault.empty()) faults += report::html("<p>{}</p>", fault);
  }
  return report::html_template("finding.html",
                               {{"kind", kTags[place]},
                                {"badge", report::html_badge(kTones[place], name(label))},
                                {"page", page},
                                {"title", finding.violation.title()},
                                {"harm", report::capitalized(finding.harm)},
                                {"file", file},
                                {"remedy", finding.violation.labelled().remedy},
                                {"sentence", finding.explanation.sentence},
                                {"live", finding.live},
                                {"clients", counted(finding.clients, "client")},
                                {"faults", faults},
                                {"fixes", fixes_text(finding)}});
}

// The names in the planned trials, each once and in order.
struct Tried {
  Tried(const SearchResult& result, bool only_run) {
    const auto add = [](std::vector<std::string>& names, const std::string& name) {
      if (std::ranges::count(names, name) == 0) names.push_back(name);
    };
    for (const PlannedRun& one : result.planned) {
      if (only_run && one.state == PlannedRun::State::not_run) continue;
      add(one.site.empty() ? others : faults, one.fault);
      if (one.site.empty()) continue;
      add(sites, one.site);
      add(commands, one.command);
    }
  }

  std::string commands_text() const {
    return commands.empty() ? "" : fmt::format(" of {}", fmt::join(commands, ", "));
  }

  std::vector<std::string> sites, commands, faults, others;
};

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
report::Html site_table(const Exploration& search) {
  const Tried all(search.result, /*only_run=*/false);
  report::Html head, body;
  for (const std::string& fault : all.faults) head += report::html("<th>{}</th>", fault);
  for (const std::string& site : all.sites) {
    report::Html cells;
    for (const std::string& fault : all.faults) {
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

// Describes a bug or weakness for a terminal: what it is, what it needs, and how it unfolds.
std::string render_bug(const Finding& bug) {
  const check::Invariant invariant = bug.violation.invariant;
  const report::LabelledCause mistake = bug.violation.labelled();
  std::string text = fmt::format("\n{}: {} causes {} (first in run {})\n",
                                 bug.violation.is_bug() ? "BUG" : "WEAKNESS", bug.violation.title(),
                                 bug.harm, report::grouped(bug.first_run));
  text += row("result", bug.explanation.sentence);
  text += row("mistake", mistake.reason);

  text += row("needs", fmt::format("{} and {}", counted(bug.clients, "client"),
                                   bug.faults.empty() ? "no fault"
                                                      : counted(bug.faults.size(), "fault") + ":"));
  for (const std::string& fault : bug.run.history.fault_text) text += row("", fault);

  for (const report::CausalStep& cause : bug.explanation.causes) {
    text += row(fmt::format("{:>12}", report::seconds(cause.at)), cause.text);
  }
  for (const auto& [part, line] : bug.explanation.command.rows()) text += row(part, line);

  std::vector<std::string> violated{std::string(name(invariant))};
  for (const auto& also : bug.explanation.also) violated.emplace_back(name(also.invariant));
  text += row("violates", report::listed(violated));
  for (const analysis::Violation& symptom : bug.symptoms) {
    text += row("also", fmt::format("{}: {}", symptom.title(), info(symptom.cause()).reason));
  }
  return text + row("remedy", mistake.remedy) + row("settings", fixes_text(bug)) +
         row("real Redis", bug.live);
}

// Returns the searches and their findings for other programs. explore.md lists the keys.
std::string render_findings_json(const std::vector<Exploration>& explorations) {
  const auto describe = [](const analysis::Violation& one) {
    return Json{{"label", name(one.label())},
                {"cause", info(one.cause()).name},
                {"call", one.is_limit() ? "" : name(one.diagnosis.call)}};
  };

  Json searches = Json::array();
  for (const Exploration& one : explorations) {
    Json findings = Json::array();
    for (const Finding& finding : one.findings) {
      Json entry = {{"name", report::valid_utf8(finding.name)}, {"first_run", finding.first_run}};
      entry.update(describe(finding.violation));
      entry["also"] = Json::array();
      for (const auto& symptom : finding.symptoms) entry["also"].push_back(describe(symptom));
      findings.push_back(std::move(entry));
    }
    searches.push_back({{"name", report::valid_utf8(one.name)},
                        {"runs", one.result.runs},
                        {"tested", one.why_untested().empty()},
                        {"complete", one.result.why_incomplete().empty()},
                        {"interrupted", one.was_interrupted},
                        {"findings", findings}});
  }
  return Json{{"holdfast_findings", 1}, {"searches", searches}}.dump(1) + "\n";
}

}  // namespace

std::string render_findings(const std::vector<Finding>& findings) {
  std::string text;
  std::string limits;
  for (const Finding& finding : findings) {
    const analysis::Violation& violation = finding.violation;
    if (!violation.is_limit()) {
      text += render_bug(finding);
      continue;
    }
    limits += row(violation.title(), fmt::format("{}. {}", report::capitalized(finding.harm),
                                                 info(violation.cause()).reason));
    limits += row("", std::string(info(violation.cause()).remedy));
    limits += row("", fixes_text(finding));
    if (!finding.live.empty()) limits += row("", "Real Redis: " + finding.live + ".");
  }

  if (!limits.empty()) {
    text += "\nDesign limits, which a correct lock of this kind shares:\n" + limits;
  }
  if (!std::ranges::all_of(findings, &Finding::complete)) {
    text += "\nThe search ended before every finding was shrunk and its fixes were tested.\n";
  }
  return text;
}

std::string Exploration::why_untested() const {
  if (!result.examples.empty()) return "";
  if (!result.was_planned) return result.why_incomplete();
  if (result.unfinished == result.runs) return "no run finished";
  if (result.grants == 0) return "no client acquired the lock. `run` shows why";
  return result.checked.empty() ? "no run could check the invariant" : "";
}

std::string Exploration::headline() const {
  using enum report::Label;
  if (!why_untested().empty()) return "Nothing was tested: " + why_untested();
  if (findings.empty() && !result.examples.empty()) {
    return "Interrupted before " + counted(result.examples.size(), "finding") +
           " could be explained";
  }
  const std::string found =
      count_findings(count_labelled(findings, bug), count_labelled(findings, weakness),
                     count_labelled(findings, design_limit));
  const std::string gap = result.why_incomplete();
  return gap.empty() ? found : fmt::format("Incomplete: {}. {} so far", gap, found);
}

bool Exploration::fails() const {
  return !why_untested().empty() || !result.why_incomplete().empty() ||
         std::ranges::any_of(findings, &Finding::fails);
}

std::string render_coverage(const SearchResult& result, const SearchOptions& options) {
  std::string text = fmt::format(
      "\nCovered {} with {}, {} of them contended. This is coverage, not a proof of safety:\n",
      counted(result.runs, "run"), counted(result.grants, "acquisition"),
      report::grouped(result.contended_grants));

  const Tried tried(result, /*only_run=*/true);
  text += row("sites", fmt::format("{}{}", counted(tried.sites.size(), "command site"),
                                   tried.commands_text()));
  text += row("faults there", fmt::format("{}", fmt::join(tried.faults, ", ")));
  text += row("other trials", fmt::format("{}", fmt::join(tried.others, ", ")));

  std::vector<std::string> kinds;
  for (const auto& [kind, count] : result.faults) kinds.push_back(kind);
  const std::uint64_t planned = result.planned.size() - result.count(PlannedRun::State::not_run);
  text +=
      row("random runs", result.runs > planned ? report::grouped(result.runs - planned) : "none");
  text += row("all faults", kinds.empty() ? "none" : fmt::format("{}", fmt::join(kinds, ", ")));

  // Name the invariants that the user could expect, but that no run checked.
  std::vector<std::string> missed;
  for (const check::InvariantInfo& invariant : check::kRegistry) {
    const bool applies_to_all =
        !invariant.needs(check::kDeclaration) && !invariant.needs(check::kDriver);
    const bool wanted = options.invariant ? options.invariant == invariant.id : applies_to_all;
    if (wanted && !result.checked.contains(std::string(invariant.name))) {
      missed.emplace_back(invariant.name);
    }
  }
  text += row("invariants",
              fmt::format("{} checked{}{}", result.checked.size(),
                          missed.empty() ? "" : "; not checked: ", fmt::join(missed, ", ")));

  if (!result.checked.contains("leak") && !result.key_gap.empty()) {
    text += row("keys", "not checked: " + result.key_gap);
  }
  if (result.ttl_margin > 0) text += row("TTL", analysis::ttl_margin_text(result.ttl_margin));

  if (result.unfinished == 0) return text;
  return text + row("unfinished", counted(result.unfinished, "run") + " (invalid or too long)");
}

std::map<std::string, std::string> render_pages(const std::vector<Exploration>& explorations) {
  const report::Report all = as_report(explorations);
  std::map<std::string, std::string> pages{{"junit.xml", render_junit(all)},
                                           {"report.md", render_markdown(all)},
                                           {"findings.json", render_findings_json(explorations)}};

  const bool is_single = explorations.size() == 1;
  std::array<report::Html, 3> rows;  // Both by label.
  std::array<std::size_t, 3> counts{};
  std::uint64_t runs = 0, grants = 0;
  std::string coverage, untested;
  report::Html sites;
  for (const Exploration& one : explorations) {
    runs += one.result.runs;
    grants += one.result.grants;
    coverage += (is_single ? "" : "\n" + one.name + ": " + one.headline()) + one.coverage;
    sites += site_table(one);
    if (!one.result.why_incomplete().empty()) untested = "; incomplete for " + one.name;
    if (!one.why_untested().empty()) untested = "; nothing was tested in " + one.name;

    for (const Finding& finding : one.findings) {
      const std::string page = report::file_name(finding.name) + ".html";
      const report::ScenarioResult shown = finding_result(finding);
      pages[page] = report::render_html(shown, shown.violations.front(), finding.text);
      const auto label = static_cast<std::size_t>(finding.violation.label());
      rows[label] += finding_row(finding, page, is_single ? "" : one.name);
      ++counts[label];
    }
  }

  const std::string name = is_single ? explorations[0].name : counted(explorations.size(), "file");
  const std::string headline = is_single
                                   ? explorations[0].headline()
                                   : count_findings(counts[0], counts[1], counts[2]) + untested;
  pages["index.html"] =
      report::html_page(name + ": exploration", "explore.html",
                        {{"name", name},
                         {"headline", headline},
                         {"bugs", report::grouped(counts[0])},
                         {"weaknesses", report::grouped(counts[1])},
                         {"limits", report::grouped(counts[2])},
                         {"runs", report::grouped(runs)},
                         {"grants", report::grouped(grants)},
                         {"findings", report::html("{}{}{}", rows[0], rows[1], rows[2])},
                         {"coverage", coverage},
                         {"sites", sites}});
  return pages;
}

}  // namespace holdfast::explore
