// `holdfast new` prints a commented starter scenario.
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>
#include <stdexcept>

#include "reports/render/output_files.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/starter.h"

namespace holdfast::cli {
namespace {

// Writes a starter driver and a scenario that uses it to the working directory. Overwrites nothing.
int write_driver_starter(const std::string& name, const std::string& language) {
  const std::map<std::string, std::string> extensions{
      {"go", ".go"}, {"java", ".java"}, {"node", ".js"}, {"php", ".php"}, {"python", ".py"}};
  if (!extensions.contains(language)) {
    bad_input("new: --driver " + language + ": expected node, python, java, go or php");
  }

  const std::string& extension = extensions.at(language);
  const std::string code = name + extension;
  const std::string json = name + ".json";
  for (const std::string& file : {code, json}) {
    if (exists(std::filesystem::symlink_status(file))) {
      bad_input("new: " + file + " already exists; choose another name");
    }
  }

  std::filesystem::copy_file(external::drivers_folder() / language / ("starter" + extension), code);
  exit_on_error(report::write_file(json, model::starter_scenario(name, code)));
  print(fmt::format("Wrote {} and {}. Put your lock into the first, then try:\n", code, json));
  for (const char* command : {"run", "explore"}) {
    print(fmt::format("  {} {} {} --allow-exec\n", program_name, command, json));
  }
  return kOk;
}

}  // namespace

int new_command(const Arguments& arguments) {
  po::options_description options(
      "usage: holdfast new NAME [--driver node|python|java|go|php]\n"
      "Prints a commented starter scenario. Redirect it to a file and edit it.\n\n"
      "example: holdfast new my-lock > my-lock.json && holdfast run my-lock.json\n\noptions");
  auto add = options.add_options();
  add("driver", po::value<std::string>(),
      "instead, write NAME.json and a driver for your own lock code (default NAME: mylock)");

  auto [values, names, given] = parse_arguments("new", arguments, options);
  if (names.empty() && values.contains("driver")) names = {"mylock"};
  if (names.size() != 1) bad_input("usage: holdfast new NAME [--driver node|python|java|go|php]");

  // The name becomes part of file names and of suggested commands.
  const std::string& name = names[0];
  const bool good = !name.empty() && std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
  if (!good || name.starts_with("-")) {
    bad_input("new: '" + name + "': expected a name of letters, digits, '-', '_' and '.'");
  }

  if (values.contains("driver")) {
    return write_driver_starter(name, values["driver"].as<std::string>());
  }
  print(model::starter_scenario(name));
  return kOk;
}

}  // namespace holdfast::cli
