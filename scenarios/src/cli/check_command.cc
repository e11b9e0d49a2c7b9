// `holdfast check` checks a history that was recorded elsewhere.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <csignal>
#include <deque>
#include <filesystem>
#include <fstream>

#include <holdfast/version.h>

#include "reports/read/check_history.h"
#include "reports/render/escape.h"
#include "reports/render/write.h"
#include "scenarios/src/cli/old_reports.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::cli {

namespace {

constexpr std::array kLogFields{"client", "lock", "event", "time"};

po::options_description check_options_description() {
  po::options_description options(
      "usage: holdfast check FILE... [options]\n"
      "Checks a Holdfast history, a Jepsen mutex history in EDN or JSON, or a log of lines such "
      "as\n"
      R"(  {"client":"A","lock":"jobs","event":"acquired","time":12.5,"fencing_token":7})"
      "\nA log may have several files, and - is standard input.\nExit codes: 0 no violation, 1 "
      "violated, 2 nothing usable, 3 unproven overlap.\n\n"
      "example: holdfast check locks.jsonl --clock-skew 50ms\n\noptions");
  auto add = options.add_options();
  add("out", po::value<std::string>()->default_value("reports-out/check"),
      "folder for the reports");
  add("clock-skew", po::value<std::string>(),
      "largest difference between a log's clocks (default: 0s)");
  for (const char* field : kLogFields) {
    add(field, po::value<std::string>(),
        fmt::format(R"(the log's name for the field "{}")", field).c_str());
  }
  return options;
}

std::optional<history::Nanos> read_clock_skew(const po::variables_map& values) {
  if (!values.contains("clock-skew")) return std::nullopt;
  const auto& text = values["clock-skew"].as<std::string>();
  const auto skew = model::parse_duration(text);
  if (!skew || *skew < Duration()) {
    bad_input("check: --clock-skew " + text + ": expected 0s or more, as in 50ms");
  }
  return skew->count();
}

const char* state_text(const report::CheckCount& count) {
  if (count.violated > 0) return "violated";
  return count.held > 0 ? "held" : "not checked: ";
}

// Throws Exit if the report would replace the input file.
void reject_input_in_output(const std::string& name, const std::string& out) {
  std::error_code missing;
  if (name.ends_with(".history.jsonl") &&
      equivalent(std::filesystem::absolute(name).parent_path(), out, missing)) {
    bad_input("check: the new report would delete " + name + "; choose another --out");
  }
}

// Opens a file, or standard input for "-".
std::ifstream open_history(const std::string& name) {
  std::ifstream file(name == "-" ? "/dev/stdin" : name, std::ios::binary);
  if (!file) bad_input("check: cannot open " + name);
  return file;
}

}  // namespace

int check_command(const Arguments& arguments) {
  const auto parsed = parse_arguments("check", arguments, check_options_description());
  const auto& files = parsed.positional;
  const std::string out = read_out(parsed.values);
  for (const std::string& name : files) reject_input_in_output(name, out);
  remove_old_reports("check", out, parsed.values);

  if (files.empty()) bad_input("check: expected a file, or - for standard input");
  report::LogOptions options{.clock_skew = read_clock_skew(parsed.values), .first_name = files[0]};
  for (const char* field : kLogFields) {
    if (parsed.values.contains(field)) {
      options.fields[field] = parsed.values[field].as<std::string>();
    }
  }

  std::deque<std::ifstream> inputs;
  for (const std::string& name : files) {
    inputs.push_back(open_history(name));
    if (inputs.size() > 1) options.more.emplace_back(name, &inputs.back());
  }

  for (const int stop : {SIGINT, SIGTERM}) {
    std::signal(stop, SIG_DFL);  // There are no partial results.
  }
  auto checked = report::check_history(inputs.front(), options);
  if (const auto* error = std::get_if<report::HistoryError>(&checked)) {
    bad_input(fmt::format("{}:{}: {}", files[0], error->line, error->message));
  }

  report::Report report{HOLDFAST_VERSION, {}};
  auto& result = report.scenarios.emplace_back(std::get<0>(std::move(checked)));
  result.name = files[0] == "-" ? "stdin" : std::filesystem::path(files[0]).stem();
  const auto problem = report::write_reports(report, out);

  print_escaped_line(
      fmt::format("{}: {} ({})", fmt::join(files, ", "), result.verdict_text, result.description));
  for (const report::CheckCount& count : result.checks) {
    print(fmt::format("  {:<18} {}{}\n", check::name(count.check), state_text(count),
                      report::escape_terminal(count.not_checked_reason)));
  }
  print("\n");
  for (const std::string& line : result.listing) print_escaped_line(line);
  if (!result.listing.empty()) print("\n");
  print_violations(result);
  if (problem) throw std::runtime_error(*problem);
  print("report: " + report.index_path + "\n");

  if (result.met) return kOk;
  const bool is_unproven_overlap = result.violations.empty();
  return is_unproven_overlap ? kEnvironmentFailure : kNotMet;
}

}  // namespace holdfast::cli
