#include <fmt/format.h>

#include <set>

#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/outcome.h"
#include "reports/render/story.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

constexpr std::size_t kCodeColumns = 100;

std::string md(std::string_view text) { return escape_markdown(text); }

// Returns a code span whose delimiter is longer than any run of backticks in the text.
std::string code(std::string_view text) {
  std::size_t longest = 0;
  std::size_t run = 0;
  const std::string plain = escape_terminal(text);
  for (const char c : plain) {
    run = c == '`' ? run + 1 : 0;
    longest = run > longest ? run : longest;
  }
  const std::string fence(longest + 1, '`');
  const char* pad = longest > 0 ? " " : "";
  return fmt::format("{}{}{}{}{}", fence, pad, plain, pad, fence);
}

// Lists each warning once, although a file may have run in both worlds.
std::string warnings_section(const Report& report) {
  std::set<std::string> seen;
  std::string items;
  for (const ScenarioResult& scenario : report.scenarios) {
    for (const std::string& warning : scenario.warnings) {
      if (seen.insert(warning).second) items += "- " + md(without_local_paths(warning)) + "\n";
    }
  }
  return items.empty() ? "" : "\n## Warnings\n\n" + items;
}

std::string table(const Report& report) {
  std::string out =
      "| | Scenario | World | Description | Expectation | Verdict | Time |\n"
      "|---|---|---|---|---|---|---:|\n";
  for (const ScenarioResult* one : failures_first(report)) {
    const ScenarioResult& s = *one;
    out += fmt::format("| {} | {} | {} | {} | {} | {} | {:.1f} s |\n",
                       s.met ? std::string(mark(s)) : fmt::format("**{}**", mark(s)), md(s.name),
                       md(setup_text(s)), md(s.description), md(s.expectation_text),
                       md(full_verdict(s)), s.seconds);
  }
  return out;
}

}  // namespace

std::string render_markdown(const ScenarioResult& scenario, const ViolationRun& run) {
  const Explanation& why = run.explanation;
  const Story story = story_of(run);
  std::string out = fmt::format(
      "### {} ({})\n\n**{}** {}\n\n", md(scenario.name), md(run_text(scenario, run)),
      md(story.harm), md(story.trigger + (story.trigger.empty() ? "" : " ") + story.action));
  if (const std::string diagram = sequence_diagram(run); !diagram.empty()) {
    out += "```mermaid\n" + diagram + "```\n\n";
  }

  out += "- Result: " + md(why.sentence) + "\n";
  out += fmt::format("- Violated: {}: {}\n", code(check::name(why.finding.check)),
                     md(check::info(why.finding.check).meaning));
  for (const auto& [part, text] : location_rows(run.location)) {
    out += fmt::format("- {}: {}\n", part.empty() ? "Source" : capitalized(part), code(text));
  }
  if (!why.command.failed_script.empty()) {
    out += "- Script: " + code(why.command.failed_script) + "\n";
  }
  for (const check::LabelledCause& cause : run.labels) out += "- Label: " + md(cause.text()) + "\n";
  for (const Explanation::Also& also : why.also) {
    out += fmt::format("- Also {}: {}\n", code(check::name(also.check)), md(also.sentence));
  }
  for (const TestedFix& fix : by_usefulness(run.fixes)) {
    out +=
        "- Fix: " + md(fix.text()) + (fix.command.empty() ? "" : ": " + code(fix.command)) + "\n";
  }
  if (const std::string source = provenance(scenario, run); !source.empty()) {
    out += "- " + md(source) + "\n";
  }
  if (!run.reproduce.empty()) {
    const auto [label, note] = rerun_hint(scenario, run);
    out += fmt::format("- {}: {}{}\n", capitalized(label), code(run.reproduce),
                       note.empty() ? "" : fmt::format(" ({})", note));
  }
  out += "\n";
  for (std::size_t i = 0; i < why.causes.size(); ++i) {
    out += fmt::format("{}. {}: {}\n", i + 1, seconds(why.causes[i].at), md(why.causes[i].text));
  }
  if (!why.other_faults.empty()) out += fmt::format("\n{}\n", md(why.other_faults));

  // No text can end an indented code block.
  if (!why.transcript.rows.empty()) out += "\nThe run:\n\n";
  for (const std::string& line : transcript_lines(why.transcript, kCodeColumns)) {
    out += "    " + line + "\n";
  }
  return out + "\n";
}

std::string render_markdown(const Report& report) {
  std::string violations;
  for (const ScenarioResult* scenario : failures_first(report)) {
    for (const ViolationRun& run : scenario->violations) {
      violations += render_markdown(*scenario, run);
      if (!run.html_path.empty()) {
        violations += fmt::format("Page: {}\n\n", code(without_local_paths(run.html_path)));
      }
    }
  }
  std::string out =
      fmt::format("# Holdfast report\n\n{}{}.{}\n\n", headline(report),
                  report.program_version.empty() ? std::string()
                                                 : " (holdfast " + md(report.program_version) + ")",
                  report.interrupted ? " " + interruption(report) : "");
  out +=
      table(report) + warnings_section(report) + (report.skipped.empty() ? "" : "\n## Skipped\n\n");
  for (const SkippedScenario& one : report.skipped) out += "- " + md(skipped_text(one)) + "\n";
  return out + (violations.empty() ? "" : "\n## Violations\n\n" + violations);
}

}  // namespace holdfast::report
