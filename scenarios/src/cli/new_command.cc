// `holdfast new` writes a starter driver, or prints a commented scenario.
#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/erase.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <stdexcept>

#include "reports/render/output_files.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/starter.h"

namespace holdfast::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* kNewUsage =
    "usage: holdfast new NAME [--driver python|node|typescript|go|java|php | --app]";

// Returns the nearest file with this name in the working directory or above it, or "".
std::string project_file(const char* name) {
  for (fs::path folder = fs::current_path(); folder.has_relative_path();
       folder = folder.parent_path()) {
    if (model::is_file(folder / name)) return folder / name;
  }
  return "";
}

// The text of each new file, by its path. The first is the driver.
using NewFiles = std::vector<std::pair<std::string, std::string>>;

// Returns a starter that suits the project, and the types that an editor needs for it. Without a
// language, it is an application.
NewFiles starter_files(const std::string& name, const std::string& language) {
  const auto shipped = [](const std::string& file) {
    const fs::path path = external::drivers_folder() / file;
    if (auto text = model::read_text_file(path)) return *text;
    throw std::runtime_error("cannot read " + path.string() + "; reinstall or set HOLDFAST_DATA");
  };

  if (language.empty()) {
    const std::string file = shipped("application/starter.json");
    return {{name + ".py", shipped("application/starter.py")},
            {name + ".json", boost::replace_all_copy(file, "starter.py", name + ".py")}};
  }
  if (language == "python") {
    return {{name + ".py", shipped("python/starter.py")},
            {"holdfast_driver.pyi", shipped("python/holdfast_driver/__init__.py")}};
  }
  if (language == "node" || language == "typescript") {
    const auto package =
        nlohmann::json::parse(model::read_text_file(project_file("package.json")).value_or(""),
                              nullptr, /*allow_exceptions=*/false);
    std::string extension =
        package.contains("type") && package["type"] == "module" ? ".mjs" : ".js";
    if (language == "typescript" || !project_file("tsconfig.json").empty()) extension = ".ts";
    return {{name + extension, shipped("node/starter" + extension)},
            {"holdfast.d.ts", shipped("node/holdfast.d.ts")}};
  }
  if (language == "go" && !project_file("go.mod").empty()) {
    // Go's tools resolve names only within a package, so the driver gets one, with a copy of the
    // host.
    const auto in_package = [&](const char* file) {
      return boost::erase_first_copy(shipped(file), "//go:build ignore\n\n");
    };
    return {{name + "/driver.go", in_package("go/starter.go")},
            {name + "/holdfast.go", in_package("go/host/host.go")}};
  }
  if (language != "go" && language != "java" && language != "php") {
    bad_input("new: --driver " + language + ": expected python, node, typescript, go, java or php");
  }
  return {{name + "." + language, shipped(language + "/starter." + language)}};
}

// Writes a starter driver and its lock file to the working directory. Overwrites nothing.
int write_starter(const std::string& name, const std::string& language) {
  NewFiles files = starter_files(name, language);
  const std::string code = files.front().first, json = name + ".json";
  const auto is_taken = [](const std::string& file) { return exists(fs::symlink_status(file)); };
  for (const std::string& file : {code, json}) {
    if (is_taken(file)) bad_input("new: " + file + " already exists; choose another name");
  }

  if (!language.empty()) files.emplace_back(json, model::starter_lock_file(code));
  exit_on_error(report::create_folder(".", fs::path(code).parent_path()));
  for (const auto& [file, text] : files) {
    if (!is_taken(file)) exit_on_error(report::write_file(file, text));  // Locks share their types.
  }
  const char* const task =
      language.empty() ? "program's command into the second" : "lock into the first";
  print(fmt::format("Wrote {} and {}. Put your {}, and run:\n  {} test {}\n", code, json, task,
                    program_name, json));
  return kOk;
}

}  // namespace

int new_command(const Arguments& arguments) {
  po::options_description options(
      std::string(kNewUsage) +
      "\nWith --driver, writes a starter that calls your own lock, and its lock file NAME.json.\n"
      "Otherwise prints a commented scenario.\n\n"
      "example: holdfast new mylock --driver python && holdfast test\n\noptions");
  auto add = options.add_options();
  add("driver", po::value<std::string>(), "the language of your lock (default NAME: mylock)");
  add("app", "write a starter for a whole program, which needs no driver (default NAME: myapp)");

  auto [values, names, given] = parse_arguments("new", arguments, options);
  if (names.empty() && values.contains("driver")) names = {"mylock"};
  if (names.empty() && values.contains("app")) names = {"myapp"};
  if (names.size() != 1 || (values.contains("app") && values.contains("driver")))
    bad_input(kNewUsage);

  // The name becomes part of file names and of suggested commands.
  const std::string& name = names[0];
  const bool good = !name.empty() && std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
  if (!good || name.starts_with("-")) {
    bad_input("new: '" + name + "': expected a name of letters, digits, '-', '_' and '.'");
  }

  if (values.contains("app")) return write_starter(name, "");
  if (values.contains("driver")) {
    const auto language = values["driver"].as<std::string>();
    return write_starter(name, language.empty() ? "\"\"" : language);
  }
  print(model::starter_scenario(name));
  return kOk;
}

}  // namespace holdfast::cli
