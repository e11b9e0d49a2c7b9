// `holdfast new` prints a commented starter scenario.
#include <algorithm>
#include <cctype>
#include <cstdio>
#include <filesystem>
#include <stdexcept>

#include "scenarios/cli/output_paths.h"
#include "scenarios/cli/parse_arguments.h"
#include "scenarios/driver/description.h"
#include "scenarios/format/starter.h"

namespace holdfast::cli {
namespace {

int write_driver_starter(const std::string& name, const std::string& language) {
  if (language != "node" && language != "python")
    return bad_input("new: --driver " + language + ": expected node or python");
  const std::string extension = language == "node" ? ".js" : ".py";
  const std::string code = name + extension;
  const std::string json = name + ".json";
  for (const std::string& file : {code, json}) {
    if (std::filesystem::exists(file))
      return bad_input("new: " + file + " already exists; choose another name");
  }
  std::filesystem::copy_file(driver::drivers_folder() / language / ("starter" + extension), code);
  if (const auto error = write_file(json, scenario::starter_scenario(name, code)))
    throw std::runtime_error(*error);
  std::printf("Wrote %s and %s. Put your lock into the first, then try:\n", code.c_str(),
              json.c_str());
  std::printf("  %s run %s --allow-exec\n", program_name.c_str(), json.c_str());
  std::printf("  %s explore %s --allow-exec --strategy exhaustive --max-faults 1 --budget 2m\n",
              program_name.c_str(), json.c_str());
  return kOk;
}

}  // namespace

int new_command(const Arguments& arguments) {
  namespace po = boost::program_options;
  po::options_description options(
      "usage: holdfast new NAME [--driver node|python]\n"
      "Prints a commented starter scenario. Redirect it to a file and edit it.\n\n"
      "example: holdfast new my-lock > my-lock.json && holdfast run my-lock.json\n\noptions");
  auto add = options.add_options();
  add("driver", po::value<std::string>(),
      "instead, write NAME.json and a driver for your own lock code (default NAME: mylock)");
  add("help", "print this help");
  const auto parsed = parse_arguments("new", arguments, options);
  if (const int* code = std::get_if<int>(&parsed)) return *code;
  auto [values, names] = std::get<ParsedArguments>(parsed);
  if (names.empty() && values.contains("driver")) names = {"mylock"};
  if (names.size() != 1) return bad_input("usage: holdfast new NAME [--driver node|python]");
  const std::string& name = names[0];
  const bool good = !name.empty() && std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
  if (!good || name.starts_with("-")) {
    return bad_input("new: '" + name + "': expected a name of letters, digits, '-', '_' and '.'");
  }
  if (values.contains("driver"))
    return write_driver_starter(name, values["driver"].as<std::string>());
  std::fputs(scenario::starter_scenario(name).c_str(), stdout);
  return kOk;
}

}  // namespace holdfast::cli
