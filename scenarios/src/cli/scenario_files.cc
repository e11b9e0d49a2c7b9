// Expands the paths on a command line to scenario files or lock files.
#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <sstream>

#include "reports/text/plain_text.h"
#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/key_scanner.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/files/user_text.h"
#include "scenarios/src/model/json/document.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/text/nearest_name.h"

namespace holdfast::cli {
namespace {

namespace fs = std::filesystem;

// Returns the path in a form that no command takes for an option.
std::string as_argument(const std::string& path) {
  return path.starts_with('-') ? "./" + path : path;
}

// Returns the error for an argument that matches nothing. Suggests a similar catalogue name.
std::string unknown_scenario(const std::string& name) {
  const std::string folder = model::data_path("catalogue");
  if (!fs::exists(folder)) {
    return name + ": no such file, and " + folder + " is missing; reinstall or set HOLDFAST_DATA";
  }

  std::vector<std::string> names, topics;
  for (const std::string& file : model::catalogue_files(folder)) {
    names.push_back(fs::path(file).stem());
    topics.push_back(fs::path(file).parent_path().filename());
  }
  const std::string wanted = fs::path(name).stem();
  std::string nearest = model::nearest_name(wanted, names);

  // If no name is close, look for a word that resembles a topic, as in "clock-drift", and then for
  // a scenario whose name contains the wanted one.
  std::istringstream words(wanted);
  for (std::string word; nearest.empty() && std::getline(words, word, '-');) {
    nearest = model::nearest_name(word, topics);
  }
  for (const std::string& one : names) {
    if (nearest.empty() && ("-" + one + "-").find("-" + wanted + "-") != one.npos) nearest = one;
  }
  return name + ": no such file, folder or catalogue scenario; " +
         (nearest.empty() ? "see holdfast list" : "did you mean \"" + nearest + "\"?");
}

// Reports quote scenario paths, so use a relative path if the catalogue is below this directory.
std::string catalogue_folder() {
  const std::string folder = model::data_path("catalogue");
  std::error_code error;
  const std::string relative = fs::relative(folder, error);
  return relative.empty() || relative.starts_with("..") ? folder : relative;
}

// Returns the catalogue scenario called `name`, or all scenarios of the topic `name`.
std::vector<std::string> catalogue_matches(const std::string& name) {
  static const std::vector<std::string> all = model::catalogue_files(catalogue_folder());
  auto files = all;
  std::erase_if(files, [&](const fs::path& file) {
    return file.stem() != name && file.parent_path().filename() != name;
  });
  return files;
}

// Returns true if the bare name of `file` selects that file of the catalogue, and no other.
bool is_found_by_name(const fs::path& file) {
  std::error_code error;
  return file.string().starts_with(catalogue_folder()) && !fs::exists(file.stem(), error) &&
         !error && catalogue_matches(file.stem()) == Arguments{file};
}

// Rejects files that link out of `folder`. A stranger's folder could otherwise link to the user's
// own files, which parse errors would then quote.
void check_links(const std::vector<std::string>& files, const std::string& folder) {
  for (const std::string& file : files) {
    if (model::is_exec_allowed() || model::is_below(file, folder)) continue;
    bad_input(file + " links to a file outside its folder; copy that file, or pass --allow-exec");
  }
}

// Returns true for a folder of dependencies, whose code must not run, or of build output, which has
// copies of the project's files. search_folder() skips hidden folders and node_modules. cli.md has
// the same list.
bool is_foreign_folder(const fs::path& folder) {
  constexpr std::array kNames{"vendor",        "third_party", "third-party",
                              "site-packages", "target",      "build"};
  // A Python environment may have any name. Holdfast's wheel puts its examples into one.
  const bool is_environment =
      model::is_file(folder / "pyvenv.cfg") || model::is_file(folder / "conda-meta/history");
  return is_environment || std::ranges::count(kNames, folder.filename().string()) > 0;
}

// Returns true if the document has at least two of three signs of a lock file, so that no single
// typo hides it: (1) servers, (2) a lock or an application, (3) a lock's settings or a client's
// command.
bool resembles_lock_file(const model::Value& document) {
  const auto has = [&](const char* key) {
    return document.find(key) != nullptr && document.find(key)->type == model::Value::Type::object;
  };
  const auto is_program = [](const model::Member& one) {
    return one.value.find("command") != nullptr;
  };
  const auto has_settings = [&](const model::Member& one) {
    const std::string meant = model::nearest_name(one.key, {"lock", "clients"});
    if (meant == "clients") return std::ranges::any_of(one.value.members, is_program);
    const auto is_set = [&](const char* key) { return one.value.find(key) != nullptr; };
    return std::ranges::count_if(std::array{"ttl", "driver", "protocol"}, is_set) >=
           (meant == "lock" ? 1 : 2);
  };

  // "app" needs "clients" to count, because the files of many other tools have "servers" and "app".
  const bool has_subject = document.find("lock") != nullptr || (has("app") && has("clients"));
  const std::array signs{has("servers"), has_subject,
                         std::ranges::any_of(document.members, has_settings)};
  return std::ranges::count(signs, true) >= 2;
}

// Keys that a file has at any depth, as far as that can be told without parsing it.
class ScannedKeys {
 public:
  // Throws Exit if the file cannot be read.
  explicit ScannedKeys(const fs::path& file) {
    static const model::KeyScanner scanner({"servers", kFirstServer, "lock", "clients", "ttl",
                                            "until", "driver", "protocol", "command", "lock_file",
                                            "faults", "requires", "expect"});
    auto found = scanner.keys_in(file);
    if (!found) {
      bad_input(file.lexically_normal().string() +
                ": this file cannot be read, and may be a lock file; make it readable, or name the "
                "lock files on the command line");
    }
    keys_ = std::move(*found);
  }

  bool has(const char* key) const { return keys_.contains(key); }

  // Returns false if the file is certainly neither a lock file nor a scenario, and so need not be
  // parsed. Each of their signs has a key of its own.
  bool may_be_ours() const { return keys_.size() >= 2; }

  // Stands in for resembles_lock_file() if the file cannot be parsed. Its first server suffices
  // if the rest has been cut off.
  bool resemble_lock_file(bool is_cut_off) const {
    const std::array signs{has("servers"), is_cut_off && has(kFirstServer),
                           has("lock") || has("clients"), has("ttl") || has("until")};
    return std::ranges::count(signs, true) >= 2;
  }

 private:
  static constexpr const char* kFirstServer = R"(servers"\s*:\s*\{\s*"[\w-]+)";
  model::KeyScanner::Keys keys_;
};

enum class FileKind : std::uint8_t { unrelated, lock_file, scenario };

// Tells which command takes the file. A file that `is_named` on the command line is never
// unrelated. Throws Exit if the file cannot be read.
FileKind kind_of_file(const fs::path& file, bool is_named) {
  // A file that has a baseline is a lock file, whatever its keys are.
  const ScannedKeys scanned(file);
  const std::string baseline = model::beside_lock_file(file, model::kBaselineSuffix);
  if (model::is_baseline(baseline)) return FileKind::lock_file;
  if (!is_named && (!scanned.may_be_ours() || model::is_protocol_or_report(file))) {
    return FileKind::unrelated;
  }

  model::Errors ignored;  // The command reads the file again, and then reports them.
  const auto text = model::read_user_text(file, ignored);
  const auto document = model::read_document(text.value_or(""), file, ignored);
  const bool is_cut_off = text && std::ranges::count(*text, '{') > std::ranges::count(*text, '}');
  const auto has = [&](const char* key) { return document && document->find(key) != nullptr; };
  const bool has_lock =
      document ? resembles_lock_file(*document) : scanned.resemble_lock_file(is_cut_off);
  if (has_lock && model::is_file(baseline)) return FileKind::lock_file;

  // Two signs suffice, so that a typo or a syntax error does not drop a scenario from its suite.
  const auto mentions = [&](const char* key) { return document ? has(key) : scanned.has(key); };
  const std::array suite_keys{"lock_file", "clients", "faults", "requires", "expect"};
  if (!mentions("servers") && std::ranges::count_if(suite_keys, mentions) >= 2) {
    return FileKind::scenario;
  }
  if (!has_lock && !is_named) return FileKind::unrelated;

  const bool is_saved = file.parent_path().extension() == model::kFindingsSuffix;
  return !is_saved && (has("faults") || has("expect")) ? FileKind::scenario : FileKind::lock_file;
}

// Throws Exit if two lock files would share their baseline and findings.
void reject_twins(const Arguments& files) {
  for (const std::string& file : files) {
    if (!file.ends_with(".json") || std::ranges::count(files, file + "c") == 0) continue;
    bad_input(file + " and " + file + "c would share one baseline; rename one of them");
  }
}

// Returns the files below `folder` that may be the project's lock files or scenarios. Throws Exit
// if a baseline has no lock file. Prints a note for each folder that cannot be searched, such as
// the volume of a database's container.
Arguments candidates_in(const std::string& folder) {
  const model::FolderContents found = model::search_folder(folder, is_foreign_folder);
  for (const fs::path unreadable : found.unreadable_folders) {
    print_note("Skipped the folder " + unreadable.lexically_normal().string() +
               ", which cannot be read.");
  }

  std::set<std::string> files(found.files.begin(), found.files.end());
  for (const fs::path baseline : found.baselines) {
    const std::string lock_file = model::lock_file_beside(baseline, model::kBaselineSuffix);
    if (lock_file.empty()) {
      bad_input(baseline.lexically_normal().string() +
                ": its lock file is missing, so nothing would be compared with it; keep "
                "NAME.baseline.json beside NAME.json, or delete it");
    }
    files.insert(lock_file);
  }
  return {files.begin(), files.end()};
}

// Returns the scenario files below `folder`. Throws Exit if it has none, or may hide some.
Arguments scenarios_in(const std::string& folder) {
  model::FolderContents found = model::search_folder(folder);
  if (!found.unreadable_folders.empty()) {
    bad_input(found.unreadable_folders.front() +
              ": this folder cannot be read, and may have scenarios; make it readable, or name the "
              "scenarios on the command line");
  }
  std::erase_if(found.files, model::is_protocol_or_report);
  if (found.files.empty()) {
    bad_input(folder + ": no scenario files (*.json) can be read in this folder");
  }
  check_links(found.files, folder);
  return found.files;
}

// Returns the lock file of a finding that does not exist, as when another machine has saved it.
// Returns any other path as it is.
std::string replace_missing_finding(const std::string& path) {
  const fs::path folder = fs::path(path).parent_path();
  if (folder.extension() != model::kFindingsSuffix || model::is_file(path)) return path;
  std::string lock_file = model::lock_file_beside(folder, model::kFindingsSuffix);
  if (lock_file.empty()) return path;
  print_sentence(path + " does not exist, so a search of " + lock_file + " takes its place.");
  return lock_file;
}

Arguments lock_files_in(const std::string& folder) {
  const auto [files, scenarios] = project_files(folder);
  if (!scenarios.empty()) {
    print_note("Skipped " + report::counted(scenarios.size(), "scenario") +
               R"( with "faults" or "expect"; use holdfast run for those.)");
  }
  if (files.empty()) {
    bad_input("test: " + folder +
              " has no lock file; start one with holdfast new mylock --driver LANGUAGE");
  }
  return files;
}

}  // namespace

std::string path_word(const std::string& path) {
  if (is_found_by_name(path)) return model::shell_word(model::stem(path));

  const bool is_of_runner =
      is_in_ci() && path.starts_with('/') && model::is_below(path, model::checkout_root());
  return model::shell_word(as_argument(
      is_of_runner ? fs::path(path).lexically_proximate(fs::current_path()).string() : path));
}

std::string replay_out_option(const std::string& out) {
  // The reader of a CI log lacks the runner's folders.
  const fs::path folder = is_in_ci() && out.starts_with('/') ? "reports-out" : out;
  return " --out " + model::shell_word((folder / "replay").string());
}

ProjectFiles project_files(const std::string& path) {
  ProjectFiles found;
  const bool is_folder = fs::is_directory(path);
  for (const fs::path file : is_folder ? candidates_in(path) : scenario_files({path})) {
    if (is_folder && file.parent_path().extension() == model::kFindingsSuffix) continue;
    const FileKind kind = kind_of_file(file, !is_folder);
    if (kind == FileKind::unrelated) continue;
    (kind == FileKind::scenario ? found.scenarios : found.lock_files)
        .push_back(as_argument(file.lexically_normal()));
  }
  return found;
}

std::vector<std::string> scenario_files(const std::vector<std::string>& paths) {
  std::vector<std::string> files;
  for (const std::string& path : paths.empty() ? Arguments{catalogue_folder()} : paths) {
    if (!model::driver_language(path).empty() && model::is_file(path)) {
      bad_input(path +
                " is a driver; pass the JSON file that names it, or see holdfast new --help");
    }
    if (path.ends_with(model::kBaselineSuffix)) {
      bad_input(path + " is a baseline; pass only its lock file, or the folder of both");
    }
    std::error_code error;
    Arguments found{as_argument(path)};
    if (fs::is_directory(path, error)) found = scenarios_in(path);
    if (!fs::exists(path, error) && !error) found = catalogue_matches(path);
    if (found.empty()) bad_input(unknown_scenario(path));
    files.insert(files.end(), found.begin(), found.end());
  }
  return files;
}

Arguments lock_files(const Arguments& paths) {
  Arguments all;
  for (const std::string& path : paths.empty() ? Arguments{"."} : paths) {
    const auto files = fs::is_directory(path) ? lock_files_in(path)
                                              : scenario_files({replace_missing_finding(path)});
    all.insert(all.end(), files.begin(), files.end());
  }
  reject_twins(all);
  return all;
}

}  // namespace holdfast::cli
