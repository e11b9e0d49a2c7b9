#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "reports/explain/explain.h"
#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/outcome.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

bool is_error(const ScenarioResult& scenario) {
  return scenario.interrupted || (!scenario.met && !scenario.environment_failure.empty());
}

bool is_failure(const ScenarioResult& scenario) { return !scenario.met && !is_error(scenario); }

std::string_view error_type(const ScenarioResult& scenario) {
  if (scenario.interrupted) return "interrupted";
  return is_error(scenario) ? "environment" : "expectation";
}

std::string message(const ScenarioResult& scenario) {
  if (scenario.interrupted) return "interrupted";
  if (is_error(scenario)) return scenario.environment_failure;
  if (!scenario.not_met_reason.empty()) return scenario.not_met_reason;
  if (!scenario.vacuous_reason.empty()) {
    return "the scenario did not run as intended: " + scenario.vacuous_reason;
  }
  return scenario.verdict_text;
}

// Returns the verdict and all explanations as plain text.
std::string details(const ScenarioResult& scenario) {
  std::string text =
      fmt::format("expected: {}\nverdict: {}\n", scenario.expectation_text, scenario.verdict_text);
  for (const std::string& warning : scenario.warnings) text += warning + "\n";
  if (!scenario.retry_reason.empty()) {
    text += fmt::format("retried after an inconclusive attempt: {}\n", scenario.retry_reason);
  }

  for (const CheckCount& count : scenario.checks) {
    if (!count.first_violated_seed) continue;
    text +=
        fmt::format("{}: violated in {} runs (seed {}), expected {}\n", check::name(count.check),
                    grouped(count.violated), *count.first_violated_seed, count.expected);
  }

  for (const ViolationRun& run : scenario.violations) {
    text += fmt::format("\n{}: {}\n", run_text(scenario, run), run.explanation.sentence);
    for (const check::LabelledCause& cause : run.labels) text += cause.text() + "\n";
    for (const Explanation::Also& also : run.explanation.also) {
      text += fmt::format("also {}: {}\n", check::name(also.check), also.sentence);
    }

    for (std::size_t i = 0; i < run.explanation.causes.size(); ++i) {
      const CausalStep& cause = run.explanation.causes[i];
      text += fmt::format("  {}. {}: {}\n", i + 1, seconds(cause.at), cause.text);
    }
    if (!run.explanation.other_faults.empty()) {
      text += "     " + run.explanation.other_faults + "\n";
    }
    for (const auto& [part, line] : location_rows(run.location)) {
      text += fmt::format("{}{}{}\n", part, part.empty() ? "" : ": ", line);
    }
    for (const std::string& line : transcript_lines(run.explanation.transcript, 100)) {
      text += line + "\n";
    }
    if (!run.reproduce.empty()) {
      text += fmt::format("{}: {}\n", rerun_hint(scenario, run).label, run.reproduce);
    }
    if (!run.html_path.empty()) text += fmt::format("page: {}\n", run.html_path);
  }
  return text;
}

std::string test_case(const ScenarioResult& scenario, const std::string& name) {
  std::string out = fmt::format(
      "    <testcase name=\"{}\" classname=\"holdfast.{}\" file=\"{}\" time=\"{:.3f}\">\n",
      escape_markup(name), world_name(scenario.world), escape_markup(scenario.file),
      scenario.seconds);
  std::string properties;
  for (const auto& [key, value] :
       {std::pair("server", scenario.server), std::pair("libraries", scenario.libraries)}) {
    if (value.empty()) continue;
    properties += fmt::format(R"(<property name="{}" value="{}"/>)", key, escape_markup(value));
  }
  if (!properties.empty()) out += "      <properties>" + properties + "</properties>\n";
  const char* tag = is_error(scenario) ? "error" : (is_failure(scenario) ? "failure" : nullptr);
  if (tag != nullptr) {
    out += fmt::format("      <{} message=\"{}\" type=\"{}\">{}</{}>\n", tag,
                       escape_markup(message(scenario)), error_type(scenario),
                       escape_markup(details(scenario)), tag);
  } else {
    out += fmt::format("      <system-out>{}</system-out>\n", escape_markup(details(scenario)));
  }
  return out + "    </testcase>\n";
}

std::string test_case(const SkippedScenario& scenario, const std::string& name) {
  return fmt::format(
      "    <testcase name=\"{}\" classname=\"holdfast.{}\" file=\"{}\" time=\"0.000\">\n"
      "      <skipped message=\"{}\"/>\n    </testcase>\n",
      escape_markup(name), world_name(scenario.world), escape_markup(scenario.file),
      escape_markup(scenario.reason));
}

struct Counts {
  std::size_t tests = 0, failures = 0, errors = 0, skipped = 0;
  double seconds = 0;
  void add(const ScenarioResult& scenario) {
    ++tests;
    failures += is_failure(scenario) ? 1 : 0;
    errors += is_error(scenario) ? 1 : 0;
    seconds += scenario.seconds;
  }
  void add(const SkippedScenario&) {
    ++tests;
    ++skipped;
  }
  std::string attributes() const {
    return fmt::format("tests=\"{}\" failures=\"{}\" errors=\"{}\" skipped=\"{}\" time=\"{:.3f}\"",
                       tests, failures, errors, skipped, seconds);
  }
};

}  // namespace

std::string render_junit(const Report& report) {
  Counts all;
  std::map<history::World, std::pair<Counts, std::string>> suites;
  std::set<std::pair<history::World, std::string>> names;
  const auto add = [&](const auto& scenario) {
    auto& [counts, cases] = suites[scenario.world];
    all.add(scenario);
    counts.add(scenario);

    // Some readers keep only the first case of a name.
    std::string name = scenario.name;
    for (int copy = 2; !names.emplace(scenario.world, name).second; ++copy) {
      name = fmt::format("{} ({})", scenario.name, copy);
    }
    cases += test_case(scenario, name);
  };
  std::ranges::for_each(report.scenarios, add);
  std::ranges::for_each(report.skipped, add);

  std::string out = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";
  out += fmt::format("<testsuites name=\"holdfast\" {}>\n", all.attributes());
  for (const auto& [world, suite] : suites) {
    const auto& [counts, cases] = suite;
    out += fmt::format("  <testsuite name=\"holdfast.{}\" {}>\n{}  </testsuite>\n",
                       world_name(world), counts.attributes(), cases);
  }
  return out + "</testsuites>\n";
}

}  // namespace holdfast::report
