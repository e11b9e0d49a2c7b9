#include "reports/read/read_report.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <system_error>
#include <utility>

#include "reports/explain/explain.h"
#include "reports/read/history_json.h"
#include "reports/read/json_fields.h"

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;

constexpr int kReportVersion = 1;

// An error in a history file, as opposed to report.json.
struct HistoryFileError {
  ReportError error;
};

// Reads a field and throws if it is missing.
template <typename Value>
void read_required(const Json& object, const char* key, Value& to) {
  if (find_field(object, key) == nullptr) {
    throw FormatError("expected the field \"" + std::string(key) + "\"");
  }
  read_field(object, key, to);
}

const Json& objects(const Json& object, const char* key) {
  if (find_field(object, key) == nullptr) {
    throw FormatError("expected the field \"" + std::string(key) + "\"");
  }
  const Json& array = array_field(object, key);
  for (const Json& one : array) {
    if (!one.is_object())
      throw FormatError("\"" + std::string(key) + "\" is not an array of objects");
  }
  return array;
}

// Calls `read` for each object in the array. Prefixes errors with the object's index.
template <typename Read>
void for_each_object(const Json& object, const char* key, Read read) {
  const Json& array = objects(object, key);
  for (std::size_t i = 0; i < array.size(); ++i) {
    try {
      read(array[i]);
    } catch (const FormatError& bad) {
      throw FormatError(std::string(key) + "[" + std::to_string(i) + "]: " + bad.what());
    }
  }
}

InvariantCount read_count(const Json& json) {
  InvariantCount count;
  std::string name;
  read_required(json, "invariant", name);
  const std::size_t invariant = check::find_invariant(name);
  if (invariant == check::kInvariants) throw FormatError("unknown invariant \"" + name + "\"");
  count.invariant = static_cast<check::Invariant>(invariant);
  read_required(json, "expected", count.expected);
  read_required(json, "met", count.met);
  read_required(json, "held", count.held);
  read_required(json, "violated", count.violated);
  read_required(json, "not_checked", count.not_checked);
  read_field(json, "not_checked_reason", count.not_checked_reason);
  if (find_field(json, "first_violated_seed") != nullptr) {
    read_field(json, "first_violated_seed", count.first_violated_seed.emplace());
  }
  return count;
}

KindCount read_kind(const Json& json) {
  KindCount count;
  std::string word;
  read_required(json, "kind", word);
  const auto blame = std::find_if(kBlamesBySeverity.begin(), kBlamesBySeverity.end(),
                                  [&](check::Blame one) { return blame_label(one) == word; });
  if (blame == kBlamesBySeverity.end()) throw FormatError("unknown kind \"" + word + "\"");
  count.blame = *blame;
  read_required(json, "runs", count.runs);
  read_required(json, "first_seed", count.first_seed);
  return count;
}

history::History read_history_file(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file)
    throw HistoryFileError{{path.string(), "cannot open the history file that report.json lists"}};
  auto result = read_history(file);
  if (const auto* error = std::get_if<HistoryError>(&result)) {
    throw HistoryFileError{{path.string() + ":" + std::to_string(error->line), error->message}};
  }
  return std::move(std::get<history::History>(result));
}

std::vector<std::uint32_t> read_numbers(const Json& json, const char* key) {
  std::vector<std::uint32_t> numbers;
  for (const Json& number : array_field(json, key)) {
    if (!number.is_number_unsigned())
      throw FormatError("\"" + std::string(key) + "\" is not an array of numbers");
    numbers.push_back(number.get<std::uint32_t>());
  }
  std::ranges::sort(numbers);
  return numbers;
}

TestedFix read_fix(const Json& json) {
  TestedFix fix;
  std::string outcome;
  read_required(json, "name", fix.name);
  read_required(json, "change", fix.change);
  read_required(json, "outcome", outcome);
  read_required(json, "detail", fix.detail);
  const auto found = std::ranges::find(kFixOutcomeNames, std::string_view(outcome));
  if (found == kFixOutcomeNames.end()) throw FormatError("unknown outcome \"" + outcome + "\"");
  fix.outcome = static_cast<FixOutcome>(found - kFixOutcomeNames.begin());
  return fix;
}

ViolationRun read_violation(const Json& json, const fs::path& dir) {
  ViolationRun run;
  read_required(json, "seed", run.seed);
  read_required(json, "reproduce", run.reproduce);
  read_required(json, "rerun_identical", run.rerun_identical);
  read_required(json, "page", run.html_path);
  std::string history;
  read_required(json, "history", history);
  if (history.empty() || fs::path(history).filename() != history) {
    throw FormatError("\"history\" is not the name of a file in this folder");
  }
  run.history = read_history_file(dir / history);
  check::Checker checker;
  run.check_result = checker.check(run.history, {});
  // Explain the same invariant as the original report, which chose it based on the expectations.
  std::string focus;
  const Json* explanation = find_field(json, "explanation");
  if (explanation != nullptr && explanation->is_object()) {
    read_field(*explanation, "invariant", focus);
  }
  if (find_field(json, "redundant_faults") != nullptr) {
    run.redundant_faults = {read_numbers(json, "redundant_faults"),
                            read_numbers(json, "redundant_clocks")};
  }
  if (find_field(json, "fixes") != nullptr) {
    for_each_object(json, "fixes", [&](const Json& one) { run.fixes.push_back(read_fix(one)); });
  }
  const std::size_t invariant = check::find_invariant(focus);
  std::optional<check::Invariant> about;
  if (invariant != check::kInvariants) about = static_cast<check::Invariant>(invariant);
  run.explanation = explain(run.history, run.check_result, about, run.redundant_faults);
  return run;
}

ScenarioResult read_scenario(const Json& json, const fs::path& dir) {
  ScenarioResult result;
  read_required(json, "name", result.name);
  read_required(json, "world", result.world);
  read_field(json, "server", result.server);
  read_required(json, "description", result.description);
  read_required(json, "file", result.file);
  for (const Json& source : array_field(json, "source")) {
    if (!source.is_string()) throw FormatError("\"source\" is not an array of strings");
    result.source.push_back(source.get<std::string>());
  }
  read_required(json, "met", result.met);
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
  read_required(json, "grants", result.grants);
  read_required(json, "contended_grants", result.contended_grants);
  read_required(json, "kernel_events", result.kernel_events);
  read_required(json, "seconds", result.seconds);
  read_required(json, "text", result.text);
  for_each_object(json, "invariants",
                  [&](const Json& one) { result.invariants.push_back(read_count(one)); });
  for_each_object(json, "kinds", [&](const Json& one) { result.kinds.push_back(read_kind(one)); });
  for_each_object(json, "violations", [&](const Json& one) {
    // Skip a violation whose history could not be written, for example because the disk was full.
    const Json* history = find_field(one, "history");
    const bool text = history != nullptr && history->is_string();
    if (text && history->get_ref<const std::string&>().empty()) return;
    result.violations.push_back(read_violation(one, dir));
  });
  return result;
}

Report read_root(const Json& json, const fs::path& dir) {
  int version = 0;
  if (json.is_object()) read_field(json, "holdfast_report", version);
  if (version != kReportVersion) {
    throw FormatError("expected a report: an object with \"holdfast_report\": " +
                      std::to_string(kReportVersion));
  }
  Report report;
  read_required(json, "program_version", report.program_version);
  read_required(json, "interrupted", report.interrupted);
  read_field(json, "requested", report.requested);
  for_each_object(json, "scenarios",
                  [&](const Json& one) { report.scenarios.push_back(read_scenario(one, dir)); });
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
  if (!fs::is_directory(dir, error))
    return ReportError{dir, "expected an output folder of `holdfast run`"};
  const std::string path = (fs::path(dir) / "report.json").string();
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    return ReportError{path, "cannot be read (" + std::generic_category().message(errno) +
                                 "); expected an output folder of `holdfast run`"};
  }
  const std::string text{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  try {
    return read_root(Json::parse(text), dir);
  } catch (const Json::parse_error& bad) {
    return ReportError{located(path, text, bad.byte), "invalid JSON"};
  } catch (const FormatError& bad) {
    return ReportError{path, bad.what()};
  } catch (const HistoryFileError& bad) {
    return bad.error;
  }
}

}  // namespace holdfast::report
