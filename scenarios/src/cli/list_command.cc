// `holdfast list` prints scenarios, grouped by topic folder.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>

#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/text/nearest_name.h"

namespace holdfast::cli {

using model::Expectation;
using model::join;
using model::Scenario;

namespace {

constexpr const char* kListHelp = R"(usage: holdfast list [SCENARIO...]
Lists scenarios by topic. SCENARIO is a file, a folder or a catalogue name; the default
is the whole catalogue. For a single scenario, also prints expectations and sources.
`holdfast list --files PATH` prints "test FILE" for each lock file of a project, and
"run FILE" for each scenario.

example: holdfast list gc-pause)";

// Prints the scenario's expectations, sources, worlds and file.
void print_details(const Scenario& scenario) {
  std::vector<std::string> broken;
  auto expected = scenario.expect;
  expected.insert(scenario.expect_causes.begin(), scenario.expect_causes.end());
  for (const auto& [check, expectation] : expected) {
    if (expectation == Expectation::violated) {
      broken.push_back(check + " violated");
    }
    if (expectation == Expectation::can_be_violated) {
      broken.push_back(check + " can be violated");
    }
  }
  std::vector<std::string> worlds;
  if (scenario.sim) worlds.emplace_back("sim");
  if (scenario.live) worlds.emplace_back("live");

  print_escaped_line("    expects " + (broken.empty() ? "no violation" : join(broken)));
  for (const std::string& source : scenario.source) print_escaped_line("    source  " + source);
  print_escaped_line("    worlds  " + join(worlds));
  print_escaped_line("    file    " + scenario.file);
}

}  // namespace

int list_command(const Arguments& arguments) {
  if (std::ranges::count(arguments, "--files") > 0) {
    if (arguments.size() != 2 || arguments[0] != "--files") {
      bad_input("usage: holdfast list --files PATH");
    }
    const ProjectFiles found = project_files(arguments[1]);
    for (const std::string& file : found.lock_files) print_escaped_line("test " + file);
    for (const std::string& file : found.scenarios) print_escaped_line("run " + file);
    return kOk;
  }

  for (const auto& argument : arguments) {
    if (argument == "--help" || argument == "-h") {
      print(kListHelp + std::string("\n"));
      return kOk;
    }
    if (argument.starts_with("-")) bad_input("list: unknown option " + argument);
  }

  // A scenario's topic is the name of its folder.
  const auto files = scenario_files(arguments);
  bool failed = false;
  std::map<std::string, std::vector<Scenario>> topics;
  for (const auto& file : files) {
    const auto result = model::parse_file(file);
    if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
      failed |= print_all(*errors);
    } else {
      const auto folder = std::filesystem::absolute(file).lexically_normal().parent_path();
      topics[folder.filename()].push_back(std::get<Scenario>(result));
    }
  }

  for (const auto& [topic, scenarios] : topics) {
    if (topic != topics.begin()->first) print("\n");
    print_escaped_line(topic + ":");
    for (const Scenario& scenario : scenarios) {
      print_escaped_line(fmt::format("  {:<36}  {}", scenario.name, scenario.description));
      if (files.size() == 1) print_details(scenario);
    }
  }
  return failed ? kBadInput : kOk;
}

}  // namespace holdfast::cli
