#include "scenarios/src/suite/render/summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "reports/explain/text.h"
#include "reports/render/escape.h"
#include "reports/render/outcome.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/run/verdict_text.h"
#include "scenarios/src/suite/render/table_notes.h"
#include "scenarios/src/suite/render/table_text.h"

namespace holdfast::suite {
namespace {

using report::counted;
using report::FixOutcome;

// Wraps text to one width. Both functions return whole lines, or "" if the text is empty.
struct TextLayout {
  std::size_t columns;

  std::string paragraph(const std::string& text) const {
    return report::wrap_after("", text, columns);
  }
  std::string row(std::string_view label, const std::string& text) const {
    return report::wrap_after(fmt::format("  {:<13}", label), text, columns);
  }
};

constexpr TextLayout kVerbatim{report::kUnwrapped};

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

// Returns the rows about what the search could not check, or only with a tolerance.
std::string render_caveats(const SearchResult& result, TextLayout layout) {
  std::string text = layout.row("no fault", report::escape_terminal(result.exercise));
  if (!result.checked.contains("key-left-behind") && !result.key_gap.empty()) {
    text += layout.row("keys", "not checked: " + result.key_gap);
  }
  if (result.checked.contains("mutual-exclusion") && result.checked.size() > 1 &&
      !result.checked.contains("progress")) {
    text += layout.row(
        "blocked lock",
        "not checked, because the file's latency or replication lag can make any request time out");
  }
  if (const auto check = result.checked.find("final-check");
      check != result.checked.end() && check->second < result.totals.runs) {
    text += layout.row("check",
                       "gave no result in " + counted(result.totals.runs - check->second, "run"));
  }
  if (result.totals.ttl_margin > 0) {
    text += layout.row("TTL", run::ttl_margin_text(result.totals.ttl_margin));
  }

  if (result.unfinished == 0) return text;
  return text +
         layout.row("unfinished", counted(result.unfinished, "run") + " (invalid or too long)");
}

// Returns the rows that say how to reproduce a finding and how to accept it.
std::string replay_rows(const ExplainedExample& example, TextLayout layout) {
  std::string text = layout.row("needs", needs_text(example));
  for (const std::string& id : example.ids()) text += kVerbatim.row("id", id);
  text += layout.row("real Redis", example.live) + layout.row("accepted", example.accepted);
  return text + kVerbatim.row("replay", example.run.reproduce);
}

// Lists what each piece of evidence gave on real Redis. Returns "" if none was tried there.
std::string render_live_results(const Table& table, const std::string& of_file, TextLayout layout) {
  std::string text;
  for (const TableRow& one : table.rows) {
    for (const CellEvidence& evidence : one.evidence) {
      if (evidence.live.empty()) continue;
      text +=
          report::wrap_after(fmt::format("  {:<25}", evidence.name), evidence.live, layout.columns);
    }
  }
  return text.empty()
             ? ""
             : "\n" + layout.paragraph("The evidence" + of_file + " on real Redis:") + text;
}

// Returns true for a weakness that most correct locks have. Of 17 published libraries, 14 had the
// first, and 9 the second. No other weakness was in more than 5.
bool is_common(const check::Finding& weakness) {
  return weakness.is(check::Excuse::no_timeout, check::Cause::unchecked_validity);
}

// States in one sentence what the search covered, and adds the caveats.
std::string brief_coverage(const SearchResult& result, TextLayout layout) {
  const std::size_t sites = Tried(result).sites.size();
  std::string text = "Covered " + counted(result.totals.runs, "run");
  if (sites > 0) text += ", with faults at " + counted(sites, "command");
  return layout.paragraph(text + ". This is not a proof of safety.") +
         render_caveats(result, layout);
}

}  // namespace

std::string fixes_text(const ExplainedExample& example) {
  std::vector<std::string> sentences;
  const auto add = [&](FixOutcome outcome, const std::string& heading) {
    std::vector<std::string> names;
    for (const report::TestedFix& fix : example.run.fixes) {
      if (fix.outcome != outcome) continue;
      const bool warns = (fix.violates_another || fix.has_stand_in) && fix.works();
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

std::string needs_text(const ExplainedExample& example) {
  std::vector<std::string> faults = report::begun_faults(example.run.history);
  if (!example.is_explained) {
    for (const model::FaultSpec& fault : example.faults) faults.push_back(fault.describe());
  }
  if (example.has_extra_copy) faults.emplace_back("a third copy");
  return faults_text(std::move(faults));
}

std::string heading(const ExplainedExample& example) {
  const check::Finding& finding = example.finding;
  if (finding.is(check::Cause::none)) {
    return finding.title() + (finding.is_bug() ? " violated" : "");
  }
  return finding.title() +
         (finding.is_bug() || check::info(finding.check).is_felt ? " causes " + example.harm : "");
}

std::string render_overview(const TestResult& search, bool is_verbose, std::size_t columns) {
  const TextLayout layout{columns};
  // What was covered matters if the test passes, or if it fails for having covered too little.
  const bool shows_coverage = search.has_passed() || !search.result.why_incomplete().empty();
  std::string text;
  if (is_verbose) {
    text = render_coverage(search.result, columns);
  } else if (shows_coverage) {
    text = brief_coverage(search.result, layout);
  }
  for (const std::string& warning : search.result.totals.version_warnings) {
    text += layout.row("warning", warning);
  }

  if (search.lacks_watchdog && shows_coverage) {
    text += layout.paragraph(
        "Tested without a watchdog. If the lock renews itself, set \"watchdog\": true in its "
        "file.");
  }

  if (!search.unchecked.empty() && search.has_passed()) {
    text += "Not checked:\n";
    for (const search::Unchecked& one : search.unchecked) text += layout.row(one.what, one.advice);
  }

  std::vector<std::string> limits;
  for (const ExplainedExample& example : search.findings) {
    const check::Finding& finding = example.finding;
    if (example.fails || is_verbose) continue;
    if (!example.accepted.empty()) {
      text += layout.paragraph(fmt::format("Accepted {}: {}", finding.id(), example.accepted));
    } else if (finding.is_limit()) {
      limits.emplace_back(finding.entry().harm);
    } else if (finding.cause >= check::Cause::breaks_after && example.is_explained) {
      text += layout.paragraph(fmt::format("Weakness {}: {}. It needs: {}.", finding.title(),
                                           example.run.explanation.summary.headline,
                                           needs_text(example)));
    } else if (!is_common(finding)) {
      const bool has_details = finding.check == check::Check::lock_misuse;
      text += layout.paragraph(
          fmt::format("{} {}: {}", report::capitalized(name(finding.label())), finding.title(),
                      std::string(finding.reason()) + (has_details ? " " + finding.detail : "")));
      for (const auto& [part, line] : report::location_rows(example.run.location)) {
        if (part != "stack" && part != "run" && !part.empty()) text += layout.row(part, line);
      }
      text += layout.row("remedy", example.labelled().remedy);
    }
  }
  limits.erase(std::ranges::unique(limits).begin(), limits.end());
  if (!limits.empty() && shows_coverage) {
    // A row of the table can still be safe: such a run may have had two faults, or one holder.
    text += layout.paragraph("Some runs met a design limit, as they would with a correct lock: " +
                             report::listed(limits) + ".");
  }
  // Without a bug, the row "no fault" shows this.
  if (std::ranges::any_of(search.findings, &ExplainedExample::fails)) {
    text += layout.paragraph(search.long_job);
  }
  text += layout.paragraph(search.left_out());
  if (!std::ranges::all_of(search.findings, &ExplainedExample::complete)) {
    text += layout.paragraph("The search ended before every finding was fully analysed.");
  }
  return text;
}

std::string render_finding(const ExplainedExample& example, std::size_t columns) {
  const TextLayout layout{columns};
  constexpr std::array kTitles{"BUG", "WEAKNESS", "DESIGN LIMIT"};
  const check::LabelledCause cause = example.labelled();
  std::string text =
      "\n" + layout.paragraph(fmt::format("{}: {}", kTitles[static_cast<std::size_t>(cause.label)],
                                          heading(example)));
  text += layout.row("result", example.run.explanation.summary.headline) +
          layout.row("reason", cause.reason());
  std::vector<std::string> others(example.symptoms.size());
  std::ranges::transform(example.symptoms, others.begin(), &check::Finding::title);
  std::erase(others, example.finding.title());
  others.erase(std::ranges::unique(others).begin(), others.end());
  if (!others.empty()) {
    text += layout.row(
        "", "Runs that first go wrong in the same way also show " + report::listed(others) + ".");
  }
  if (example.finding.is(check::Cause::none) && example.is_explained && example.finding.is_bug() &&
      example.finding.check != check::Check::library_crash) {
    text += layout.row("", "No cause is proven. Compare the run with the lock's code.");
  }

  for (const auto& [part, line] : report::location_rows(example.run.location)) {
    text += (part.empty() ? kVerbatim : layout).row(part, line);  // Source code is not wrapped.
  }
  const report::Explanation& why = example.run.explanation;
  if (!example.finding.is_limit() && !why.transcript.rows.empty()) {
    text += "  run\n";
    for (const std::string& line : report::transcript_lines(why.transcript, columns - 4)) {
      text += "    " + line + "\n";
    }
  }
  text += layout.row("script", why.command.failed_script);

  text += replay_rows(example, layout) + layout.row("remedy", cause.remedy) +
          layout.row("", fixes_text(example));
  for (const report::TestedFix& fix : example.run.fixes) {
    text += kVerbatim.row("tested fix", fix.command);
    if (!fix.command.empty() && !fix.is_advised) text += layout.row("", fix.in_code);
  }
  return text;
}

std::string render_worse_finding(const ExplainedExample& example, std::size_t columns) {
  const TextLayout layout{columns};
  return "\n" + layout.paragraph("The same mistake, with a further id: " + heading(example)) +
         layout.row("result", example.run.explanation.summary.headline) +
         replay_rows(example, layout);
}

std::string render_tables(const std::vector<TestResult>& results, std::size_t columns) {
  const TextLayout layout{std::min(columns, kTextColumns)};
  std::string text = tables_for_terminal(results, columns);
  for (const TestResult& one : results) {
    if (!one.table) continue;
    const std::string of_file = results.size() > 1 ? " in " + one.file : "";
    text += render_live_results(*one.table, of_file, layout);

    for (const Failure& failure : failures_of(one)) {
      text += "\n" + report::escape_terminal(failure_heading(*failure.row) + of_file) + "\n";
      for (const Detail& detail : failure_details(*one.table, failure)) {
        text += (detail.is_command ? kVerbatim : layout).row(detail.label, detail.text);
      }
    }

    std::string notes;
    for (const std::string& note : table_notes(one)) notes += layout.paragraph(note);
    if (!notes.empty()) {
      text += "\n" + (of_file.empty() ? "" : layout.paragraph(one.file + ":")) + notes;
    }
  }
  return text;
}

std::string render_coverage(const SearchResult& result, std::size_t columns) {
  const TextLayout layout{columns};
  const std::string work = result.totals.jobs > 0
                               ? counted(result.totals.jobs, "job")
                               : fmt::format("{}, {} of them while another client wanted the lock",
                                             counted(result.totals.grants, "acquisition"),
                                             report::grouped(result.totals.contended_grants));
  std::string text =
      layout.paragraph(fmt::format("Covered {} with {}. This is coverage, not a proof of safety:",
                                   counted(result.totals.runs, "run"), work));

  const Tried tried(result);
  text += layout.row("fault places", counted(tried.sites.size(), "use") + tried.commands_text());
  text += layout.row("faults there", fmt::format("{}", fmt::join(tried.faults, ", ")));
  text += layout.row("other runs", fmt::format("{}", fmt::join(tried.others, ", ")));

  const auto kinds = std::views::keys(result.faults);
  const std::uint64_t planned = result.planned.size() - result.count(PlannedRun::State::not_run);
  text += layout.row("random runs", result.totals.runs > planned
                                        ? report::grouped(result.totals.runs - planned)
                                        : "none");
  text +=
      layout.row("all faults", kinds.empty() ? "none" : fmt::format("{}", fmt::join(kinds, ", ")));

  // Name the checks that the user could expect, but that no run checked.
  std::vector<std::string> missed;
  for (const check::CheckInfo& check : check::all_checks()) {
    const bool applies_to_all = result.totals.jobs == 0 && !check.needs(check::kDeclaration) &&
                                !check.needs(check::kDriver) && !check.needs(check::kApplication);
    if (applies_to_all && !result.checked.contains(std::string(check.name))) {
      missed.emplace_back(check.name);
    }
  }
  text += layout.row("checks",
                     fmt::format("{} checked{}{}", result.checked.size(),
                                 missed.empty() ? "" : "; not checked: ", fmt::join(missed, ", ")));
  return text + render_caveats(result, layout);
}

}  // namespace holdfast::suite
