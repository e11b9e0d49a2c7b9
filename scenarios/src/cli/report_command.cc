// `holdfast report` regenerates the reports of a finished run.
#include <algorithm>

#include "reports/read/read_report.h"
#include "reports/render/write.h"
#include "scenarios/src/cli/parse_arguments.h"

namespace holdfast::cli {

namespace {

po::options_description report_options_description() {
  po::options_description options(
      "usage: holdfast report DIR [options]\n"
      "Regenerates the reports in DIR, an output folder of `holdfast run`. Checks and explains\n"
      "each recorded violation again. Unmet expectations do not affect the exit code.\n\n"
      "example: holdfast report reports-out --explain\n\noptions");
  auto add = options.add_options();
  add("out", po::value<std::string>()->default_value(""), "output folder (default: DIR)");
  add("explain", po::bool_switch(), "print the explanation of each violation");
  return options;
}

}  // namespace

int report_command(const Arguments& arguments) {
  const auto parsed = parse_arguments("report", arguments, report_options_description());
  if (parsed.positional.size() != 1) {
    bad_input("report: expected one folder; holdfast report --help shows an example");
  }
  const std::string& dir = parsed.positional[0];
  const std::string out = read_path(parsed.values, "out");

  auto read = report::read_report(dir);
  if (const auto* error = std::get_if<report::ReportError>(&read)) {
    bad_input("report: " + error->text());
  }
  auto& report = std::get<report::Report>(read);
  const bool failed = print_error(report::write_reports(report, out.empty() ? dir : out));

  std::size_t name_width = 0;
  for (const auto& result : report.scenarios) name_width = std::max(name_width, result.name.size());
  for (const auto& result : report.scenarios) print_line(result, name_width);
  print_report(report, parsed.values["explain"].as<bool>());
  return failed ? kEnvironmentFailure : kOk;
}

}  // namespace holdfast::cli
