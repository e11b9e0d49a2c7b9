#include "reports/render/terminal.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <vector>

#include "reports/explain/harm.h"
#include "reports/render/escape.h"
#include "reports/render/outcome.h"
#include "reports/render/story.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

std::string short_verdict(const ScenarioResult& scenario) {
  if (scenario.interrupted) return "interrupted";
  if (!scenario.environment_failure.empty()) return "environment failure";

  std::vector<check::Check> violated, unexpected, unmet;
  for (const CheckCount& count : scenario.checks) {
    if (count.violated == 0) continue;
    violated.push_back(count.check);
    if (!count.met) unmet.push_back(count.check);
    if (count.expected == "holds") unexpected.push_back(count.check);
  }
  if (scenario.is_unused_too_long && unmet.empty()) return "the lock was unused for too long";
  if (violated.empty()) {
    if (scenario.checked == 0) return "not checked";
    if (scenario.met) return scenario.starved ? "unavailable, data intact" : "no violation";
    const bool missing = std::ranges::any_of(
        scenario.checks, [](const CheckCount& count) { return count.expected != "holds"; });
    return missing ? "the expected violation did not occur" : "too little was checked";
  }

  const bool has_permits = std::ranges::any_of(scenario.violations, is_semaphore);
  if (!unexpected.empty()) return "unexpected: " + what_happened(unexpected, has_permits);
  if (!scenario.unnamed_bugs.empty()) {
    return fmt::format("unexpected: {} causes {}", listed(scenario.unnamed_bugs),
                       what_happened(unmet, has_permits));
  }

  // Lead with the good news if a fix has worked.
  const Safety safety = safety_of(scenario);
  std::string lead;
  if (safety == Safety::data_protected) lead = "data protected despite ";
  if (safety == Safety::safe) lead = "no harm from ";
  return lead + what_happened(violated, has_permits) +
         (scenario.met ? ", as expected" : ", but not as expected");
}

// Says why a scenario failed, and how to see it again.
std::string failure_rows(const ScenarioResult& scenario, bool is_alone) {
  const auto row = [](std::string_view label, const std::string& text) {
    return text.empty() ? "" : fmt::format("  {:<8}{}\n", label, escape_terminal(text));
  };
  std::string out;
  const bool is_worse = !scenario.unnamed_bugs.empty() ||
                        std::ranges::any_of(scenario.checks, [](const CheckCount& count) {
                          return !count.met && count.violated > 0 && count.expected == "holds";
                        });
  const bool is_better = !is_worse && !scenario.fitting_expect.empty() &&
                         std::ranges::any_of(scenario.checks, [](const CheckCount& count) {
                           return !count.met && count.expected != "holds";
                         });
  if (scenario.is_unused_too_long) {
    out += row("what:", R"(The lock was unused for longer than "max_unused".)") +
           row("replay:", scenario.replay);
    if (!is_worse) return out;
  }
  if (is_better) {
    out += row("what:", "An expected violation is missing, and there is no new one.") +
           row("replay:", scenario.replay);
  } else if (!scenario.violations.empty()) {
    const ViolationRun& run = scenario.violations.front();
    const Story story = story_of(run);
    out += row("what:", story.harm + " " + story.trigger);
    for (const check::LabelledCause& cause : run.labels) {
      out += row("cause:", fmt::format("{} ({}): {}", name(cause.label), cause.name, cause.reason));
    }
    out += row("remedy:", story.action) + row("replay:", run.reproduce);
  } else {
    out += row("cause:", scenario.missed_because) + row("replay:", scenario.replay);
  }

  // Suggest an "expect" that matches the result, because the scenario's author may intend the harm.
  // In a suite, a worse result is a regression, so make no suggestion then.
  if (!scenario.fitting_expect.empty() && (is_alone || !is_worse)) {
    out += "  If this result is intended, write:\n    " + scenario.fitting_expect + "\n";
  }
  return out;
}

}  // namespace

std::string render_line(const ScenarioResult& scenario, std::size_t name_width, bool colour) {
  const char* const met_colour = scenario.starved ? "33" : "32";
  return fmt::format("{}  {}  {:<4} {:>10} {:>5.1f} s  {}{}{}{}\n",
                     painted(padded(mark(scenario), 7), scenario.met ? met_colour : "1;31", colour),
                     padded(escape_terminal(scenario.name), name_width), world_name(scenario.world),
                     counted(scenario.runs, "run"), scenario.seconds, short_verdict(scenario),
                     scenario.retry_reason.empty() ? "" : " (retried)",
                     scenario.lateness > 0 ? " (machine too busy)" : "",
                     scenario.server.empty() ? "" : " [" + escape_terminal(scenario.server) + "]");
}

std::string render_details(const Report& report, bool colour) {
  const bool single = std::ranges::all_of(report.scenarios, [&](const ScenarioResult& scenario) {
    return scenario.file == report.scenarios.front().file;
  });
  std::string out;
  for (const ScenarioResult* one : failures_first(report)) {
    const ScenarioResult& scenario = *one;
    if (!single && !scenario.has_warning && (scenario.met || scenario.interrupted)) continue;
    const auto title = fmt::format("{} ({}){}{}", scenario.name, world_text(scenario),
                                   scenario.description.empty() ? "" : ": ", scenario.description);
    out += painted(escape_terminal(title), scenario.met ? "1" : "1;31", colour) + "\n";
    out += "  expect: " + escape_terminal(scenario.expectation_text) + "\n";
    // The verdict may quote a stack trace or a script's error. Mark its further lines as quoted.
    std::istringstream verdict(full_verdict(scenario));
    const char* prefix = "  result: ";
    for (std::string line; std::getline(verdict, line); prefix = "  | ") {
      out += prefix + escape_terminal(line) + "\n";
    }
    if (scenario.unused > 0) {
      out += "  unused: " + unused_text(scenario.unused) + ", while a caller wanted the lock\n";
      if (!scenario.unused_remedy.empty()) out += "  remedy: " + scenario.unused_remedy + "\n";
    }
    if (!scenario.met && !scenario.interrupted) out += failure_rows(scenario, single);
    for (const ViolationRun& run : scenario.violations) {
      if (!run.html_path.empty()) out += "  report: " + escape_terminal(run.html_path) + "\n";
    }
    for (const ViolationRun& run : scenario.traces) {
      if (!run.html_path.empty()) out += "  trace:  " + escape_terminal(run.html_path) + "\n";
    }
    out += "\n";
  }
  return out;
}

std::string render_summary(const Report& report) {
  std::uint64_t runs = 0;
  for (const ScenarioResult& scenario : report.scenarios) runs += scenario.runs;
  std::string out;
  for (const SkippedScenario& scenario : report.skipped) {
    out += "skipped  " + escape_terminal(skipped_text(scenario)) + "\n";
  }
  out += fmt::format("{}, {}.", headline(report), counted(runs, "run"));
  if (report.interrupted) out += " " + interruption(report);
  out += "\n";
  if (!report.index_path.empty()) out += "report: " + escape_terminal(report.index_path) + "\n";
  return out;
}

}  // namespace holdfast::report
