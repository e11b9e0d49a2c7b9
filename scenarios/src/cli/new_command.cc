// `holdfast new` writes a starter driver, or prints a commented scenario.
#include <fmt/format.h>

#include <array>
#include <boost/algorithm/string/erase.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <climits>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <regex>
#include <stdexcept>

#include "reports/render/output_files.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/write/starter.h"

namespace holdfast::cli {
namespace {

namespace fs = std::filesystem;

constexpr const char* kNewUsage =
    "usage: holdfast new NAME [--driver python|node|typescript|go|java|php|cpp | --app]";

// Returns the nearest file with this name in the folder of `starter` or above it, or "".
fs::path project_file(const fs::path& starter, const char* name) {
  for (fs::path folder = fs::absolute(starter).parent_path(); folder.has_relative_path();
       folder = folder.parent_path()) {
    if (model::is_file(folder / name)) return folder / name;
  }
  return "";
}

std::string project_text(const fs::path& starter, const char* name) {
  return model::read_text_file(project_file(starter, name)).value_or("");
}

std::string shipped_text(const std::string& file) {
  const fs::path path = external::drivers_folder() / file;
  if (auto text = model::read_text_file(path)) return *text;
  throw std::runtime_error("cannot read " + path.string() + "; reinstall or set HOLDFAST_DATA");
}

std::string with_name(const std::string& starter, const std::string& name) {
  return boost::replace_first_copy(starter, "NAME", name);
}

// Returns the lock file for a driver. Only PHP and C++ have no driver that is one function.
std::string lock_file(const std::string& driver, const std::string& language) {
  std::string text = model::kStarterLockFile;
  if (language == "php" || language == "cpp") {
    boost::replace_first(text, R"({ "driver": "NAME" })", model::kStarterLockWithSettings);
  }
  return with_name(text, driver);
}

// A path and its text.
using NewFile = std::pair<std::string, std::string>;

// Returns the Node.js starter as TypeScript, an ES module or CommonJS, to match the project.
NewFile node_starter(const std::string& name, bool is_typescript) {
  if (is_typescript || !project_file(name, "tsconfig.json").empty()) {
    return {name + ".ts", shipped_text("node/starter.ts")};
  }
  std::string text = shipped_text("node/starter.js");
  const auto package = nlohmann::json::parse(project_text(name, "package.json"), nullptr,
                                             /*allow_exceptions=*/false);
  if (!package.contains("type") || package["type"] != "module") return {name + ".js", text};

  text =
      std::regex_replace(text, std::regex(R"(const (.*) = require\((.*)\))"), "import $1 from $2");
  boost::erase_first(text, "\"use strict\";\n");
  return {name + ".mjs", boost::replace_all_copy(text, "exports.", "export const ")};
}

// Returns the starter for the Redis client of the nearest build file that names one, or nothing.
std::optional<std::string> java_starter(const std::string& name) {
  for (fs::path place = fs::absolute(name); place.has_relative_path();
       place = place.parent_path()) {
    const std::string build = project_text(place, "pom.xml") + project_text(place, "build.gradle") +
                              project_text(place, "build.gradle.kts");
    const auto names = [&](const char* client) { return build.find(client) != build.npos; };

    if (names("redisson")) return shipped_text("java/starter-redisson.java");
    if (names("data-redis") || names("data.redis")) {  // Gradle's version catalogs use dots.
      std::string text = shipped_text("java/starter-spring.java");
      if (!names("jedis")) return text;
      return boost::replace_all_copy(boost::replace_all_copy(text, "Lettuce", "Jedis"), "lettuce",
                                     "jedis");
    }
    if (names("jedis")) return shipped_text("java/starter.java");
    if (names("lettuce")) return shipped_text("java/starter-lettuce.java");
  }
  return std::nullopt;
}

// Returns the starter for Laravel, or else for the Redis client that composer.json names.
std::string php_starter(const std::string& name) {
  constexpr const char* kLaravel = "bootstrap/app.php";
  if (const fs::path app = project_file(name, kLaravel); !app.empty()) {
    const std::string path = fs::relative(app, fs::absolute(name).parent_path());
    return boost::replace_all_copy(shipped_text("php/starter-laravel.php"), kLaravel, path);
  }
  const bool has_predis = project_text(name, "composer.json").find("\"predis") != std::string::npos;
  return shipped_text(has_predis ? "php/starter-predis.php" : "php/starter.php");
}

// Returns a starter that suits the project, followed by the type declarations that an editor needs
// for it. An empty `language` selects the starter for an application.
std::vector<NewFile> starter_files(const std::string& name, const std::string& language) {
  const fs::path folder = fs::path(name).parent_path();
  if (language.empty()) {
    const std::string file = shipped_text("application/starter.json");
    const std::string program = fs::path(name + ".py").filename();
    return {{name + ".py", shipped_text("application/starter.py")},
            {name + ".json", boost::replace_all_copy(file, "starter.py", program)}};
  }
  if (language == "python") {
    return {{name + ".py", shipped_text("python/starter.py")},
            {folder / "holdfast_driver.pyi", shipped_text("python/holdfast_driver/__init__.py")}};
  }
  if (language == "node" || language == "typescript") {
    return {node_starter(name, language == "typescript"),
            {folder / "holdfast.d.ts", shipped_text("node/holdfast.d.ts")}};
  }
  if (language == "java") {
    return {{name + ".java", java_starter(name).value_or(shipped_text("java/starter.java"))}};
  }
  if (language == "php") return {{name + ".php", php_starter(name)}};
  if (language == "cpp") return {{name + ".cc", shipped_text("cpp/starter.cc")}};
  if (language != "go") {
    bad_input("new: --driver " + language +
              ": expected python, node, typescript, go, java, php or cpp");
  }
  if (project_file(name, "go.mod").empty()) return {{name + ".go", shipped_text("go/starter.go")}};

  // Go's tools resolve names only within a package, so give the driver its own package, with a copy
  // of the host code that calls it.
  const auto in_package = [](const char* file) {
    return boost::erase_first_copy(shipped_text(file), "//go:build ignore\n\n");
  };
  return {{name + "/driver.go", in_package("go/starter.go")},
          {name + "/holdfast.go", in_package("go/host/host.go")}};
}

// Writes a starter driver and its lock file below the working directory. Overwrites nothing.
int write_starter(const std::string& name, const std::string& language) {
  std::vector<NewFile> files = starter_files(name, language);
  const std::string code = files.front().first, json = name + ".json";
  const auto is_taken = [](const std::string& file) { return exists(fs::symlink_status(file)); };
  for (const std::string& file : {code, json}) {
    if (is_taken(file)) bad_input("new: " + file + " already exists; choose another name");
  }

  const std::string stem = fs::path(name).filename();
  const std::regex imports_itself("\n(import|from) " + stem + "\\s");
  if (code.ends_with(".py") && std::regex_search(files.front().second, imports_itself)) {
    bad_input("new: " + code + " would hide the Python module " + stem + "; choose another name");
  }

  const std::string driver = stem + code.substr(name.size());  // As seen from the lock file.
  if (!language.empty()) files.emplace_back(json, lock_file(driver, language));
  exit_on_error(report::create_folder(".", fs::path(code).parent_path()));
  for (const auto& [file, text] : files) {
    // Another lock's starter may already have written the type declarations.
    if (!is_taken(file)) exit_on_error(report::write_file(file, text));
  }
  const char* const task =
      language.empty() ? "program's command into the second" : "lock into the first";
  print(fmt::format("Wrote {} and {}. Put your {}, and run:\n  {} test {}\n", code, json, task,
                    program_name, json));
  if (language == "java" && !java_starter(name)) {
    print("No build file names a Redis client, so the starter uses Jedis (redis.clients:jedis).\n");
  }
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
  if (names.size() != 1 || (values.contains("app") && values.contains("driver"))) {
    bad_input(kNewUsage);
  }

  // The name becomes part of file names and of suggested commands.
  const std::string& name = names[0];
  const std::regex path_below(R"((\./)?(\w[\w.-]*/)*\w[\w.-]*)");
  if (name.size() > PATH_MAX || !std::regex_match(name, path_below)) {
    bad_input("new: '" + name +
              "': expected a name of letters, digits, '-', '_' and '.', or a path below this "
              "folder, such as tests/mylock");
  }

  if (values.contains("app")) return write_starter(name, "");
  if (values.contains("driver")) {
    const auto language = values["driver"].as<std::string>();
    return write_starter(name, language.empty() ? "\"\"" : language);
  }
  print(with_name(model::kStarterScenario, fs::path(name).filename()));
  return kOk;
}

}  // namespace holdfast::cli
