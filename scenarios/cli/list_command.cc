// `holdfast list` prints scenarios, grouped by topic folder.
#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <map>

#include "scenarios/cli/command_line.h"
#include "scenarios/format/parse.h"

namespace holdfast::cli {

using scenario::Expectation;
using scenario::Scenario;

namespace {

// Explains one prefix of the ids in a scenario's `source` list.
struct SourcePrefix {
  std::string_view prefix, meaning;
};
constexpr SourcePrefix kSourcePrefixes[] = {
    {"KLEPP", "Martin Kleppmann, How to do distributed locking (2016)"},
    {"ANTIREZ", "Salvatore Sanfilippo, Is Redlock safe? (2016)"},
    {"DOCS", "Redis's documentation, Distributed Locks with Redis"},
    {"F", "a bug reported in a lock library or in code that uses one"},
    {"conformance", "measured behaviour of Redis 7.0.15 (a case in tests/conformance)"},
    {"A", "a claim or example from one of three tutorials on Redis locks"},
};

void print_source_prefixes() {
  std::puts("\nsource prefixes (scenarios/catalogue/README.md lists every id):");
  for (const SourcePrefix& origin : kSourcePrefixes) {
    std::puts(fmt::format("    {:<12}{}", origin.prefix, origin.meaning).c_str());
  }
}

std::string joined(const std::vector<std::string>& words) {
  std::string text;
  for (const auto& word : words) text += (text.empty() ? "" : ", ") + word;
  return text;
}

void print_details(const Scenario& scenario) {
  std::vector<std::string> broken;
  for (const auto& [invariant, expectation] : scenario.expect) {
    if (expectation == Expectation::violated) broken.push_back(invariant + " violated");
    if (expectation == Expectation::can_be_violated)
      broken.push_back(invariant + " can be violated");
  }
  std::vector<std::string> worlds;
  if (scenario.sim) worlds.emplace_back("sim");
  if (scenario.live) worlds.emplace_back("live");
  std::printf("    expects %s\n", broken.empty() ? "all invariants hold" : joined(broken).c_str());
  std::printf("    source  %s\n", joined(scenario.source).c_str());
  std::printf("    worlds  %s\n", joined(worlds).c_str());
  std::printf("    file    %s\n", scenario.file.c_str());
}

}  // namespace

int list_command(const Arguments& arguments) {
  for (const auto& argument : arguments) {
    if (argument == "--help") {
      std::puts(
          "usage: holdfast list [SCENARIO...]\n"
          "Lists scenarios by topic. SCENARIO is a file, a folder or a catalogue name; the "
          "default\n"
          "is the whole catalogue. For a single scenario, also prints expectations and sources.\n\n"
          "example: holdfast list gc-pause");
      print_source_prefixes();
      return kOk;
    }
    if (argument.starts_with("-")) return bad_input("list: unknown option " + argument);
  }
  std::string problem;
  const auto files = scenario_files(arguments, problem);
  if (!problem.empty()) return bad_input(problem);
  bool failed = false;
  std::map<std::string, std::vector<Scenario>> topics;
  for (const auto& file : files) {
    const auto result = scenario::parse_file(file);
    if (const auto* errors = std::get_if<std::vector<scenario::ParseError>>(&result)) {
      for (const auto& error : *errors) std::fprintf(stderr, "%s\n", error.text().c_str());
      failed = true;
    } else {
      const auto folder = std::filesystem::absolute(file).lexically_normal().parent_path();
      topics[folder.filename()].push_back(std::get<Scenario>(result));
    }
  }
  for (const auto& [topic, scenarios] : topics) {
    std::printf("%s%s:\n", topic == topics.begin()->first ? "" : "\n", topic.c_str());
    for (const Scenario& scenario : scenarios) {
      std::printf("  %-36s  %s\n", scenario.name.c_str(), scenario.description.c_str());
      if (files.size() == 1) print_details(scenario);
    }
  }
  return failed ? kBadInput : kOk;
}

}  // namespace holdfast::cli
