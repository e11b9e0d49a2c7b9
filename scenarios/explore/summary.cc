#include "scenarios/explore/summary.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "reports/explain/text.h"
#include "reports/render/wrap.h"

namespace holdfast::explore {
namespace {

using report::FixOutcome;

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", report::grouped(count), noun, count == 1 ? "" : "s");
}

// Returns `text` wrapped in a column beside `label`, or "" if it is empty.
std::string row(std::string_view label, const std::string& text) {
  std::string lines;
  if (text.empty()) return lines;
  for (const std::string& line : report::wrap(text, 83)) {
    lines += fmt::format("  {:<15}{}\n", std::exchange(label, ""), line);
  }
  return lines;
}

std::string fixes_text(const Finding& finding) {
  std::vector<std::string> sentences;
  const auto add = [&](FixOutcome outcome, const std::string& heading) {
    std::vector<std::string> names;
    for (const report::TestedFix& fix : finding.fixes) {
      if (fix.outcome == outcome) names.push_back(fix.name);
    }
    if (!names.empty())
      sentences.push_back(fmt::format("{}: {}.", heading, fmt::join(names, ", ")));
  };
  add(FixOutcome::prevents, "Prevented by");
  add(FixOutcome::moves_window, "Only moves the window");
  add(FixOutcome::blocks_lock, "Only blocks the lock");
  add(FixOutcome::inconclusive, "Inconclusive");
  if (sentences.empty() && !finding.fixes.empty()) return "No tested setting prevents it.";
  return fmt::format("{}", fmt::join(sentences, " "));
}

std::string render_bug(const Finding& bug, std::string_view title) {
  const check::Invariant invariant = bug.violation.invariant;
  std::string text = fmt::format("\nBUG: {}\n", title);

  text += row("violates", fmt::format("{}: {}", name(invariant), definition(invariant)));
  text += row("needs", fmt::format("{} and {}", counted(bug.clients, "client"),
                                   bug.faults.empty() ? "no fault"
                                                      : counted(bug.faults.size(), "fault") + ":"));
  for (const std::string& fault : bug.faults) text += row("", fault);
  for (const report::Cause& cause : bug.explanation.causes) {
    text += row(fmt::format("{:>12}", report::seconds(cause.at)), cause.text);
  }
  return text + row("result", bug.explanation.sentence) + row("settings", fixes_text(bug)) +
         row("real Redis", bug.live);
}

}  // namespace

std::string render_findings(const std::vector<Finding>& findings) {
  std::string text;
  std::string limits;
  for (const Finding& finding : findings) {
    const Violation& violation = finding.violation;
    const std::string title = violation.group.substr(violation.group.find('-') + 1);
    if (violation.is_bug()) {
      text += render_bug(finding, title);
      continue;
    }
    limits +=
        row(title, fmt::format("{} ({}).", violation.limit_text(), name(violation.invariant)));
    limits += row("", fixes_text(finding));
    if (!finding.live.empty()) limits += row("", "Real Redis: " + finding.live + ".");
  }
  if (!limits.empty())
    text += "\nDesign limits, which a correct lock of this kind shares:\n" + limits;
  if (!std::ranges::all_of(findings, &Finding::complete)) {
    text += "\nThe search ended before every finding was shrunk and its fixes were tested.\n";
  }
  return text;
}

std::string render_coverage(const SearchResult& result, const SearchOptions& options) {
  std::string text =
      fmt::format("\nCovered {} with {}, {} of them contended:\n", counted(result.runs, "run"),
                  counted(result.grants, "acquisition"), report::grouped(result.contended_grants));
  std::vector<std::string> kinds;
  std::uint64_t fired = 0;
  for (const auto& [kind, count] : result.faults) {
    kinds.push_back(kind);
    fired += count;
  }
  text += row(
      "faults",
      fired == 0 ? "none" : fmt::format("{} ({})", report::grouped(fired), fmt::join(kinds, ", ")));
  if (options.exhaustive) {
    const std::size_t depth = result.incomplete_depth;
    text += row("placements",
                depth > options.filter.max_faults
                    ? "all with up to " + counted(options.filter.max_faults, "fault")
                    : "incomplete: only some with " + counted(depth, "fault") + ", all with fewer");
  }
  std::vector<std::string> missed;
  for (const check::InvariantInfo& invariant : check::kRegistry) {
    const bool wanted = options.invariant ? options.invariant == invariant.id
                                          : !invariant.needs(check::kDeclaration) &&
                                                invariant.id != check::Invariant::library_crash;
    if (wanted && !result.checked.contains(std::string(invariant.name))) {
      missed.emplace_back(invariant.name);
    }
  }
  text += row("invariants",
              fmt::format("{} checked{}{}", result.checked.size(),
                          missed.empty() ? "" : "; not checked: ", fmt::join(missed, ", ")));
  if (result.unfinished == 0) return text;
  return text + row("unfinished", counted(result.unfinished, "run") + " (invalid or too long)");
}

}  // namespace holdfast::explore
