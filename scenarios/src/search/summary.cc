#include "scenarios/src/search/summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/html.h"
#include "reports/render/outcome.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/analysis/verdict_text.h"

namespace holdfast::search {
namespace {

using Json = nlohmann::ordered_json;
using report::counted;
using report::FixOutcome;

constexpr std::size_t kColumns = 100, kIndent = 15;

std::string paragraph(const std::string& text) {
  return fmt::format("{}\n", fmt::join(report::wrap(text, kColumns), "\n"));
}

// Returns `text` wrapped in a column beside `label`, or "" if it is empty.
std::string row(std::string_view label, const std::string& text, std::size_t columns = kColumns) {
  std::string lines;
  if (text.empty()) return lines;
  for (const std::string& line : report::wrap(text, columns - kIndent)) {
    lines += fmt::format("  {:<{}}{}\n", std::exchange(label, ""), kIndent - 2, line);
  }
  return lines;
}

// Returns the finding as the result of its scenario.
report::ScenarioResult finding_result(const ExplainedExample& example) {
  report::ScenarioResult result;
  result.name = example.name;
  result.world = history::World::sim;
  result.met = true;
  result.description = example.finding.reason();
  if (example.is_explained) {
    result.violations.emplace_back(example.run).fixes = example.fixes;
    result.violations.back().on_real_redis = example.live;
  }
  return result;
}

std::size_t count_labelled(const std::vector<ExplainedExample>& findings, report::Label label) {
  return static_cast<std::size_t>(std::ranges::count(
      findings, label, [](const ExplainedExample& example) { return example.finding.label(); }));
}

// Returns each search and each finding as the result of a scenario, which is met unless it fails
// the command.
report::Report as_report(const std::vector<Exploration>& explorations) {
  report::Report all;
  for (const Exploration& one : explorations) {
    report::ScenarioResult& search = all.scenarios.emplace_back();
    all.headline += (all.headline.empty() ? "" : "; ") + one.name + ": " + one.headline();
    search.name = one.name;
    search.file = one.file;
    search.seconds = one.seconds;
    search.description = "A search of " + counted(one.result.runs, "run");
    search.world = history::World::sim;
    search.interrupted = one.was_interrupted;
    search.met =
        one.why_untested().empty() && one.result.why_incomplete().empty() && !one.was_interrupted;
    search.expectation_text = "all planned runs test the lock";
    search.verdict_text = one.headline();
    for (const auto& warning : one.result.version_warnings) search.verdict_text += "; " + warning;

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

// The names of the sites, commands and faults of the planned trials that ran, without duplicates.
struct Tried {
  explicit Tried(const SearchResult& result) {
    const auto add = [](std::vector<std::string>& names, const std::string& name) {
      if (std::ranges::count(names, name) == 0) names.push_back(name);
    };
    for (const PlannedRun& one : result.planned) {
      if (one.state == PlannedRun::State::not_run) continue;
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

// Describes a finding for a terminal: its harm, the code, the faults that it needs, and the remedy.
std::string render_finding(const ExplainedExample& example) {
  constexpr std::array kTitles{"BUG", "WEAKNESS", "DESIGN LIMIT"};
  const report::LabelledCause cause = example.labelled();
  std::string text =
      fmt::format("\n{}: {}\n", kTitles[static_cast<std::size_t>(cause.label)], heading(example));
  text += row("result", example.run.explanation.summary.headline) + row("reason", cause.reason);
  std::vector<std::string> others(example.same_line.size());
  std::ranges::transform(example.same_line, others.begin(), &check::Finding::title);
  if (!others.empty()) {
    text += row("", "The same command also shows " + report::listed(others) + ".");
  }
  if (example.finding.cause == report::Cause::none && example.finding.is_bug() &&
      !example.run.explanation.command.text.empty()) {
    text += row("", "The cause is not known. These commands came last before the harm.");
  }

  for (const auto& [part, line] : report::location_rows(example.run.location)) {
    text += row(part, line, part.empty() ? SIZE_MAX : kColumns);  // Source code is not wrapped.
  }
  if (!example.finding.is_limit()) {
    text += row("command", example.run.explanation.command.text) +
            row("script", example.run.explanation.command.script);
    for (const auto& fact : example.run.explanation.command.facts) {
      text += row(fact.label, fact.text);
    }
  }

  text += row("needs", needs_text(example));
  text += row("id", example.id(), SIZE_MAX);
  for (const check::Finding& other : example.same_line) {
    if (other.is_bug() && !check::FindingName(example.id()).covers(other)) {
      text += row("id", other.id(), SIZE_MAX);
    }
  }
  text += row("real Redis", example.live) + row("accepted", example.accepted);
  text += row("replay", example.run.reproduce, SIZE_MAX);  // Not wrapped, so that it can be pasted.
  return text + row("remedy", cause.remedy) + row("", fixes_text(example)) +
         row("setting", example.if_intended);
}

// Returns the rows about what the search could not check, or only with a tolerance.
std::string render_caveats(const SearchResult& result) {
  std::string text;
  if (!result.checked.contains("key-left-behind") && !result.key_gap.empty()) {
    text += row("keys", "not checked: " + result.key_gap);
  }
  if (result.checked.contains("mutual-exclusion") && result.checked.size() > 1 &&
      !result.checked.contains("progress")) {
    text += row(
        "stuck lock",
        "not checked, because the file's latency or replication lag can make any request time out");
  }
  if (const auto check = result.checked.find("final-check");
      check != result.checked.end() && check->second < result.runs) {
    text += row("check", "gave no result in " + counted(result.runs - check->second, "run"));
  }
  if (result.ttl_margin > 0) text += row("TTL", analysis::ttl_margin_text(result.ttl_margin));
  for (const std::string& warning : result.version_warnings) text += row("warning", warning);

  if (result.unfinished == 0) return text;
  return text + row("unfinished", counted(result.unfinished, "run") + " (invalid or too long)");
}

// States in one sentence what the search covered, and adds the caveats.
std::string brief_coverage(const SearchResult& result) {
  const std::size_t sites = Tried(result).sites.size();
  std::string text = "Covered " + counted(result.runs, "run");
  if (sites > 0) text += ", with faults at " + counted(sites, "command");
  return text + ". This is not a proof of safety.\n" + render_caveats(result);
}

// Returns the GitHub workflow commands that mark the line of each failing finding, or its lock
// file.
std::string render_annotations(const std::vector<Exploration>& explorations) {
  const auto encoded = [](const std::string& text, std::string_view reserved) {
    std::string out;
    for (const char c : report::escape_terminal(text)) {
      out += reserved.find(c) == reserved.npos ? std::string(1, c) : fmt::format("%{:02X}", int{c});
    }
    return out;
  };

  std::string text;
  for (const Exploration& one : explorations) {
    for (const ExplainedExample& example : one.findings) {
      if (!example.fails) continue;
      const report::SourceLocation& location = example.run.location;
      const auto place =
          location.is_users ? location.stack[location.chosen] : report::Frame{one.file, 1, ""};
      const report::LabelledCause cause = example.labelled();
      text += fmt::format("::error file={},line={},title={}::{}\n", encoded(place.file, "%:,"),
                          place.line, encoded(heading(example), "%:,"),
                          encoded(cause.reason + " " + cause.remedy, "%"));
    }
  }
  return text;
}

// Returns the searches and their findings for other programs. test.md lists the keys.
std::string render_findings_json(const std::vector<Exploration>& explorations) {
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
  for (const Exploration& one : explorations) {
    Json findings = Json::array();
    for (const ExplainedExample& example : one.findings) {
      Json entry = {{"name", report::valid_utf8(example.name)}, {"first_run", example.first_run}};
      entry.update(describe(example.finding));
      for (const report::Frame& frame : example.run.location.stack) {
        entry["stack"].push_back(report::valid_utf8(frame.text()));
      }
      entry["also"] = Json::array();
      for (const auto& other : example.same_line) entry["also"].push_back(describe(other));
      findings.push_back(std::move(entry));
    }
    searches.push_back({{"name", report::valid_utf8(one.name)},
                        {"runs", one.result.runs},
                        {"tested", one.why_untested().empty()},
                        {"complete", one.result.why_incomplete().empty() &&
                                         !one.result.stopped_at_bug && !one.result.is_replay},
                        {"interrupted", one.was_interrupted},
                        {"seconds", one.seconds},
                        {"seconds_after_search", one.seconds_after_search},
                        {"findings", findings}});
  }
  return Json{{"holdfast_findings", 1}, {"searches", searches}}.dump(1) + "\n";
}

}  // namespace

std::string fixes_text(const ExplainedExample& example) {
  std::vector<std::string> sentences;
  const auto add = [&](FixOutcome outcome, const std::string& heading) {
    std::vector<std::string> names;
    for (const report::TestedFix& fix : example.fixes) {
      if (fix.outcome != outcome) continue;
      const bool warns = fix.violates_another && outcome == FixOutcome::prevents;
      names.push_back(warns ? fix.name + " (" + fix.detail + ")" : fix.name);
    }
    if (!names.empty()) {
      sentences.push_back(fmt::format("{}: {}.", heading, fmt::join(names, ", ")));
    }
  };

  add(FixOutcome::prevents, "Prevented by");
  add(FixOutcome::protects_data, "The data is protected by");
  add(FixOutcome::moves_window, "Only delayed by");
  add(FixOutcome::blocks_lock, "Only blocks the lock");
  add(FixOutcome::inconclusive, "Inconclusive");
  return fmt::format("{}", fmt::join(sentences, " "));
}

std::string count_findings(std::size_t bugs, std::size_t weaknesses, std::size_t limits) {
  return fmt::format("Found {}, {} weakness{} and {}", counted(bugs, "bug"), weaknesses,
                     weaknesses == 1 ? "" : "es", counted(limits, "design limit"));
}

std::string needs_text(const ExplainedExample& example) {
  std::vector<std::string> faults = example.run.history.fault_text;
  std::erase(faults, "");
  if (!example.is_explained) {
    for (const model::FaultSpec& fault : example.faults) faults.push_back(fault.describe());
  }
  if (example.has_extra_copy) faults.emplace_back("a third copy");
  return faults.empty() ? "no fault" : fmt::to_string(fmt::join(faults, "; "));
}

std::string heading(const ExplainedExample& example) {
  const check::Finding& finding = example.finding;
  if (finding.is(check::Cause::none)) {
    return finding.title() + (finding.is_bug() ? " violated" : "");
  }
  return finding.title() +
         (finding.is_bug() || check::info(finding.check).is_felt ? " causes " + example.harm : "");
}

std::string render_overview(const Exploration& search, bool is_verbose) {
  std::string text = is_verbose ? render_coverage(search.result) : brief_coverage(search.result);

  if (search.lacks_watchdog) {
    text +=
        "Tested without a watchdog. If the lock renews itself, set \"watchdog\": true in its "
        "file.\n";
  }

  if (!search.unchecked.empty() && search.why_failed().empty()) {
    text += "Not checked:\n";
    for (const Unchecked& one : search.unchecked) text += row(one.what, one.advice);
  }

  std::vector<std::string> limits;
  for (const ExplainedExample& example : search.findings) {
    const check::Finding& finding = example.finding;
    if (example.fails || is_verbose) continue;
    if (!example.accepted.empty()) {
      text += paragraph(fmt::format("Accepted {}: {}", finding.id(), example.accepted));
    } else if (finding.is_limit()) {
      limits.emplace_back(finding.entry().harm);
    } else if (finding.cause >= report::Cause::breaks_after && example.is_explained) {
      text += paragraph(fmt::format("Weakness {}: {}. It needs: {}.", finding.title(),
                                    example.run.explanation.summary.headline, needs_text(example)));
    } else {
      text += paragraph(fmt::format("{} {}: {}", report::capitalized(name(finding.label())),
                                    finding.title(), finding.reason()));
    }
  }
  limits.erase(std::ranges::unique(limits).begin(), limits.end());
  if (!limits.empty()) {
    text += paragraph("Like a correct lock, it has no protection against " +
                      report::listed(limits) + ".");
  }
  if (search.result.stopped_at_bug) text += "Stopped at the first bug; --keep-going searches on.\n";
  if (!std::ranges::all_of(search.findings, &ExplainedExample::complete)) {
    text += "The search ended before every finding was fully analysed.\n";
  }
  return text;
}

std::string render_findings(const std::vector<ExplainedExample>& findings, bool is_verbose) {
  std::string text;
  for (const ExplainedExample& example : findings | std::views::reverse) {
    if (example.fails || is_verbose) text += render_finding(example);
  }
  return text;
}

std::string Exploration::why_untested() const {
  if (std::ranges::any_of(findings, &ExplainedExample::fails) || result.is_replay) return "";
  if (!result.was_planned) return result.why_incomplete();
  if (result.unfinished == result.runs) {
    return "no run finished; end any busy loop, or lower lock.ttl (a run lasts about 40 TTLs, and "
           "at most a year)";
  }
  if (result.grants + result.jobs == 0) {
    return "no client acquired the lock or ran a job; `run --trace` shows why";
  }
  if (result.contended_grants + result.jobs == 0) return "no two clients wanted the lock at once";
  if (result.lacks_sites && result.unfinished == 0) {
    return "no command for the lock reached a server";
  }
  return result.checked.empty() ? "no run could check any property" : "";
}

std::string Exploration::headline() const {
  using enum report::Label;
  if (!why_untested().empty()) return "Nothing was tested: " + why_untested();
  const std::string found =
      count_findings(count_labelled(findings, bug), count_labelled(findings, weakness),
                     count_labelled(findings, design_limit));
  const std::string gap = result.why_incomplete();
  return gap.empty() ? found : fmt::format("Incomplete: {}. {} so far", gap, found);
}

std::string Exploration::why_failed() const {
  std::vector<std::string> titles;
  for (const ExplainedExample& example : findings) {
    if (example.fails) {
      titles.push_back(example.finding.is(check::Cause::none) ? example.id()
                                                              : example.finding.title());
    }
  }
  if (!titles.empty()) return report::listed(titles);
  if (!why_untested().empty()) return "nothing was tested, because " + why_untested();
  return result.stopped_at_bug ? "the search stopped at a bug" : result.why_incomplete();
}

std::string render_coverage(const SearchResult& result) {
  const std::string work = result.jobs > 0
                               ? counted(result.jobs, "job")
                               : fmt::format("{}, {} of them while another client wanted the lock",
                                             counted(result.grants, "acquisition"),
                                             report::grouped(result.contended_grants));
  std::string text = fmt::format("Covered {} with {}. This is coverage, not a proof of safety:\n",
                                 counted(result.runs, "run"), work);

  const Tried tried(result);
  text += row("fault places", counted(tried.sites.size(), "use") + tried.commands_text());
  text += row("faults there", fmt::format("{}", fmt::join(tried.faults, ", ")));
  text += row("other runs", fmt::format("{}", fmt::join(tried.others, ", ")));

  const auto kinds = std::views::keys(result.faults);
  const std::uint64_t planned = result.planned.size() - result.count(PlannedRun::State::not_run);
  text +=
      row("random runs", result.runs > planned ? report::grouped(result.runs - planned) : "none");
  text += row("all faults", kinds.empty() ? "none" : fmt::format("{}", fmt::join(kinds, ", ")));

  // Name the checks that the user could expect, but that no run checked.
  std::vector<std::string> missed;
  for (const check::CheckInfo& check : check::all_checks()) {
    const bool applies_to_all = result.jobs == 0 && !check.needs(check::kDeclaration) &&
                                !check.needs(check::kDriver) && !check.needs(check::kApplication);
    if (applies_to_all && !result.checked.contains(std::string(check.name))) {
      missed.emplace_back(check.name);
    }
  }
  text +=
      row("checks", fmt::format("{} checked{}{}", result.checked.size(),
                                missed.empty() ? "" : "; not checked: ", fmt::join(missed, ", ")));
  return text + render_caveats(result);
}

std::map<std::string, std::string> render_pages(const std::vector<Exploration>& explorations) {
  const report::Report all = as_report(explorations);
  std::map<std::string, std::string> pages{{"junit.xml", render_junit(all)},
                                           {"report.md", render_markdown(all)},
                                           {"findings.json", render_findings_json(explorations)},
                                           {"annotations.txt", render_annotations(explorations)}};

  pages["index.html"] = render_search_page(explorations);
  for (const Exploration& one : explorations) {
    for (const ExplainedExample& example : one.findings) {
      if (!example.is_explained) continue;
      const report::ScenarioResult shown = finding_result(example);
      pages[example.name + ".html"] =
          report::render_html(shown, shown.violations.front(), example.text);
    }
  }
  return pages;
}

}  // namespace holdfast::search
