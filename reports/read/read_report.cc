#include "reports/read/read_report.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <system_error>
#include <utility>

#include "reports/explain/explain.h"
#include "reports/output_files.h"
#include "reports/read/check_history.h"
#include "reports/read/json_fields.h"

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;

constexpr int kReportVersion = 1;

std::string read_text(const Json& object, const char* key) {
  return value_of<std::string>(required_field(object, key), key);
}

// Appends read(element) for each element of an array of objects, which may be missing.
void read_list(const Json& object, const char* key, auto& to, auto read) {
  if (!object.contains(key)) return;
  for_each_object(object, key, [&](const Json& element) { to.push_back(read(element)); });
}

CheckCount read_count(const Json& json) {
  CheckCount count;
  const std::string name = read_text(json, "invariant");
  const std::size_t check = check::find_check(name);
  if (check == check::kChecks) throw FormatError("unknown check \"{}\"", name);
  count.check = static_cast<check::Check>(check);
  read_required(json, "expected", count.expected);
  read_required(json, "met", count.met);
  read_required(json, "held", count.held);
  read_required(json, "violated", count.violated);
  read_required(json, "not_checked", count.not_checked);
  read_field(json, "not_checked_reason", count.not_checked_reason);
  if (json.contains("first_violated_seed")) {
    read_field(json, "first_violated_seed", count.first_violated_seed.emplace());
  }
  return count;
}

// Opens a file of an output folder. Fails for a symbolic link, which could lead to any of the
// user's files, and for a FIFO, which could block.
std::ifstream open_output(const fs::path& path) {
  return std::ifstream(is_plain_file(path) ? path : fs::path(), std::ios::binary);
}

history::History read_history_file(const fs::path& path) {
  std::ifstream file = open_output(path);
  if (!file) throw ReportError{path, "cannot open the history file that report.json lists"};
  LineReader lines{file};
  try {
    lines.next();
    return read_history(lines);
  } catch (const FormatError& bad) {
    throw ReportError{fmt::format("{}:{}", path.string(), lines.number), bad.what()};
  }
}

TestedFix read_fix(const Json& json) {
  return {.name = read_text(json, "name"),
          .change = read_text(json, "change"),
          .outcome = enum_of<FixOutcome>(read_text(json, "outcome"), kFixOutcomeNames, "outcome"),
          .detail = read_text(json, "detail")};
}

LabelledCause read_label(const Json& json) {
  return {.label = enum_of<Label>(read_text(json, "label"), kLabelNames, "label"),
          .name = read_text(json, "name"),
          .reason = read_text(json, "reason"),
          .remedy = read_text(json, "remedy")};
}

SourceLocation read_location(const Json& json) {
  SourceLocation location;
  read_required(json, "chosen", location.chosen);
  read_required(json, "is_users", location.is_users);
  read_required(json, "is_wait", location.is_wait);
  read_required(json, "first_line", location.first_line);
  read_field(json, "is_background", location.is_background);
  read_field(json, "excerpt", location.excerpt);
  for_each_object(json, "stack", [&](const Json& one) {
    Frame& frame = location.stack.emplace_back();
    read_required(one, "file", frame.file);
    read_required(one, "line", frame.line);
    read_required(one, "function", frame.function);
  });
  if (location.chosen >= location.stack.size()) throw FormatError("\"chosen\" is not in \"stack\"");
  return location;
}

OutputLine read_output_line(const Json& json) {
  OutputLine line;
  read_required(json, "at_ns", line.at);
  read_required(json, "client", line.client);
  read_required(json, "text", line.text);
  if (line.at < 0 || line.at > kLatestTime) throw FormatError("\"at_ns\" is out of range");
  return line;
}

ViolationRun read_violation(const Json& json, const fs::path& dir) {
  ViolationRun run;
  read_required(json, "seed", run.seed);
  read_required(json, "reproduce", run.reproduce);
  read_required(json, "rerun_identical", run.rerun_identical);
  read_required(json, "page", run.html_path);
  read_field(json, "versions", run.versions);
  read_field(json, "on_real_redis", run.on_real_redis);

  const std::string history = read_text(json, "history");
  if (history.empty() || fs::path(history).filename() != history) {
    throw FormatError("\"history\" is not the name of a file in this folder");
  }
  run.history = read_history_file(dir / history);

  // Explain the same check as the original report, which chose it based on the expectations.
  std::string focus;
  if (json.contains("explanation")) {
    read_field(json["explanation"], "invariant", focus);
  }
  if (json.contains("redundant_faults")) {
    read_field(json, "redundant_faults", run.redundant_faults.emplace().faults);
    read_field(json, "redundant_clocks", run.redundant_faults->clocks);
  }
  read_list(json, "fixes", run.fixes, read_fix);
  read_list(json, "labels", run.labels, read_label);
  if (json.contains("location")) run.location = read_location(json["location"]);
  if (json.contains("requests")) {
    for_each_object(json, "requests", [&](const Json& one) {
      const auto [at, client, text] = read_output_line(one);
      RequestStep& step = run.location.steps.emplace_back(RequestStep{at, client, 0, text});
      read_required(one, "request", step.request);
      read_required(one, "line", step.line);
      read_required(one, "is_faulty", step.is_faulty);
    });
  }
  read_list(json, "output", run.output, read_output_line);

  const std::size_t check = check::find_check(focus);
  std::optional<check::Check> about;
  if (check != check::kChecks) about = static_cast<check::Check>(check);
  check_and_explain(run, about);
  if (run.location.is_background) {
    run.explanation.command.text = run.explanation.command.background_text;
  }
  return run;
}

ScenarioResult read_scenario(const Json& json, const fs::path& dir) {
  ScenarioResult result;
  read_required(json, "name", result.name);
  const std::string world = read_text(json, "world");
  result.world = enum_of<history::World>(world, history::kWorldNames, "world");
  read_field(json, "server", result.server);
  read_required(json, "description", result.description);
  read_required(json, "file", result.file);
  read_field(json, "source", result.source);
  read_required(json, "met", result.met);
  read_field(json, "fenced", result.is_fenced);
  read_field(json, "starved", result.starved);
  read_field(json, "interrupted", result.interrupted);
  read_required(json, "expectation", result.expectation_text);
  read_required(json, "verdict", result.verdict_text);
  read_required(json, "not_met_reason", result.not_met_reason);
  read_required(json, "vacuous_reason", result.vacuous_reason);
  read_required(json, "environment_failure", result.environment_failure);
  read_field(json, "retry_reason", result.retry_reason);

  read_required(json, "first_seed", result.first_seed);
  read_required(json, "runs", result.runs);
  read_required(json, "checked", result.checked);
  read_required(json, "vacuous", result.vacuous);
  read_required(json, "out_of_budget", result.out_of_budget);
  read_required(json, "environment_failures", result.environment_failures);
  read_field(json, "missed_facts", result.missed_facts);
  read_required(json, "grants", result.grants);
  read_required(json, "contended_grants", result.contended_grants);
  read_required(json, "kernel_events", result.kernel_events);
  read_required(json, "seconds", result.seconds);
  read_required(json, "text", result.text);

  for_each_object(json, "invariants",
                  [&](const Json& one) { result.checks.push_back(read_count(one)); });

  const auto add_run = [&](const Json& one) {
    // Skip a violation whose history could not be written, for example because the disk was full.
    if (one.contains("history") && one["history"] == Json("")) return;
    ViolationRun run = read_violation(one, dir);
    run.is_trace = one.contains("chrome_trace");
    auto& runs = run.is_trace ? result.traces : result.violations;
    runs.push_back(std::move(run));
  };
  for_each_object(json, "violations", add_run);
  if (json.contains("traces")) for_each_object(json, "traces", add_run);
  return result;
}

Report read_root(const Json& json, const fs::path& dir) {
  int version = 0;
  if (json.is_object()) read_field(json, "holdfast_report", version);
  if (version != kReportVersion) {
    throw FormatError("expected a report: an object with \"holdfast_report\": {}", kReportVersion);
  }
  Report report;
  read_required(json, "program_version", report.program_version);
  read_required(json, "interrupted", report.interrupted);
  read_field(json, "requested", report.requested);
  for_each_object(json, "scenarios",
                  [&](const Json& one) { report.scenarios.push_back(read_scenario(one, dir)); });
  if (!json.contains("skipped")) return report;

  for_each_object(json, "skipped", [&](const Json& one) {
    const auto world =
        enum_of<history::World>(read_text(one, "world"), history::kWorldNames, "world");
    report.skipped.push_back(
        {read_text(one, "name"), read_text(one, "file"), world, read_text(one, "reason")});
  });
  return report;
}

// Converts the parser's byte position to "file:line:column".
std::string located(const std::string& file, const std::string& text, std::size_t byte) {
  const std::size_t end = std::min(byte == 0 ? 0 : byte - 1, text.size());
  const auto stop = text.begin() + static_cast<std::ptrdiff_t>(end);
  const auto lines = std::count(text.begin(), stop, '\n');
  const std::size_t before = end == 0 ? std::string::npos : text.rfind('\n', end - 1);
  const std::size_t column = before == std::string::npos ? end + 1 : end - before;
  return file + ":" + std::to_string(lines + 1) + ":" + std::to_string(column);
}

}  // namespace

std::variant<Report, ReportError> read_report(const std::string& dir) {
  std::error_code error;
  if (!fs::is_directory(dir, error)) {
    return ReportError{dir, "expected an output folder of `holdfast run`"};
  }
  const std::string path = (fs::path(dir) / "report.json").string();
  std::ifstream file = open_output(path);
  if (!file) {
    return ReportError{
        path, "cannot be read as a regular file; expected an output folder of `holdfast run`"};
  }
  const std::string text{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  try {
    return read_root(Json::parse(text), dir);
  } catch (const Json::parse_error& bad) {
    return ReportError{located(path, text, bad.byte), "invalid JSON"};
  } catch (const FormatError& bad) {
    return ReportError{path, bad.what()};
  } catch (const ReportError& in_history) {
    return in_history;
  }
}

std::set<std::string> violation_files(const std::string& dir) {
  std::set<std::string> names;
  // The caller deletes these files, so accept only names that Holdfast generates.
  const auto add_files = [&](const Json& violation) {
    for (const auto& [key, ending] : {std::pair{"page", ".html"},
                                      {"history", ".history.jsonl"},
                                      {"chrome_trace", ".trace.json"}}) {
      const std::string name = fs::path(violation.value(key, "")).filename();
      const bool generated = name.find("-seed-") != name.npos || name.find("-excerpt") != name.npos;
      if (generated && name.ends_with(ending)) names.insert(name);
    }
  };
  try {
    const Json json = Json::parse(open_output(fs::path(dir) / "report.json"));
    required_field(json, "holdfast_report");
    for_each_object(json, "scenarios", [&](const Json& one) {
      for_each_object(one, "violations", add_files);
      if (one.contains("traces")) for_each_object(one, "traces", add_files);
    });
    return names;
  } catch (const std::exception&) {
    return {};
  }
}

}  // namespace holdfast::report
