// `holdfast check` checks a history that was recorded elsewhere.
#include <fmt/format.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "reports/read/check_history.h"
#include "reports/render/escape.h"
#include "reports/render/write.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/print_report.h"
#include "scenarios/src/model/duration.h"

namespace holdfast::cli {

namespace {

po::options_description check_options_description() {
  po::options_description options(
      "usage: holdfast check HISTORY [options]\n"
      "Checks a Holdfast history, a Jepsen mutex history in EDN or JSON, or a log of lines such "
      "as\n"
      R"(  {"client":"A","lock":"jobs","event":"acquired","time":12.5,"fencing_token":7})"
      "\nExit codes: 0 no violation, 1 violated, 2 nothing usable, 3 unproven overlap.\n\n"
      "example: holdfast check locks.jsonl --clock-skew 50ms\n\noptions");
  auto add = options.add_options();
  add("out", po::value<std::string>()->default_value("reports-out/check"),
      "folder for the reports");
  add("clock-skew", po::value<std::string>(),
      "largest difference between a log's clocks (default: 0s)");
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

const char* state_text(const report::InvariantCount& count) {
  if (count.violated > 0) return "violated";
  return count.held > 0 ? "held" : "not checked: ";
}

}  // namespace

int check_command(const Arguments& arguments) {
  const auto parsed = parse_arguments("check", arguments, check_options_description());
  const auto& files = parsed.positional;
  const std::string out = read_out(parsed.values);
  if (files.size() != 1) bad_input("check: expected one file; concatenate several logs");
  const auto skew = read_clock_skew(parsed.values);

  const std::filesystem::path path = files[0];
  std::ifstream file(path, std::ios::binary);
  if (!file) bad_input("check: cannot open " + files[0]);
  std::error_code missing;
  if (files[0].ends_with(".history.jsonl") &&
      equivalent(absolute(path).parent_path(), out, missing)) {
    bad_input("check: the new report would delete " + files[0] + "; choose another --out");
  }

  for (const int stop : {SIGINT, SIGTERM}) {
    std::signal(stop, SIG_DFL);  // There are no partial results.
  }
  auto checked = report::check_history(file, skew);
  if (const auto* error = std::get_if<report::HistoryError>(&checked)) {
    bad_input(fmt::format("{}:{}: {}", files[0], error->line, error->message));
  }

  report::Report report{HOLDFAST_VERSION, {}};
  auto& result = report.scenarios.emplace_back(std::get<0>(std::move(checked)));
  result.name = path.stem();
  const auto problem = report::write_reports(report, out);

  print(report::escape_terminal(
            fmt::format("{}: {} ({})", files[0], result.verdict_text, result.description)) +
        "\n");
  for (const report::InvariantCount& count : result.invariants) {
    print(fmt::format("  {:<18} {}{}\n", check::name(count.invariant), state_text(count),
                      report::escape_terminal(count.not_checked_reason)));
  }
  print("\n");
  for (const std::string& line : result.listing) print(report::escape_terminal(line) + "\n");
  if (!result.listing.empty()) print("\n");
  print_violations(result);
  if (problem) throw std::runtime_error(*problem);
  print("report: " + report.index_path + "\n");

  if (result.met) return kOk;
  const bool is_unproven_overlap = result.violations.empty();
  return is_unproven_overlap ? kEnvironmentFailure : kNotMet;
}

}  // namespace holdfast::cli
