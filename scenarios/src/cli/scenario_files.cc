#include <filesystem>

#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/model/catalogue_files.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/nearest_name.h"
#include "scenarios/src/model/trust.h"

namespace holdfast::cli {
namespace {

namespace fs = std::filesystem;

// Returns the error for an argument that matches nothing. Suggests a similar catalogue name.
std::string unknown_scenario(const std::string& name) {
  const std::string folder = model::data_path("catalogue");
  if (!fs::exists(folder)) {
    return name + ": no such file, and " + folder + " is missing; reinstall or set HOLDFAST_DATA";
  }

  std::vector<std::string> names;
  for (const std::string& file : model::catalogue_files(folder)) {
    names.push_back(fs::path(file).stem());
  }
  const std::string nearest = model::nearest_name(fs::path(name).stem().string(), names);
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
  auto files = model::catalogue_files(catalogue_folder());
  std::erase_if(files, [&](const fs::path& file) {
    return file.stem() != name && file.parent_path().filename() != name;
  });
  return files;
}

// Rejects files that link out of `folder`. A stranger's folder could otherwise link to the user's
// own files, which parse errors would then quote.
void check_links(const std::vector<std::string>& files, const std::string& folder) {
  for (const std::string& file : files) {
    if (model::is_exec_allowed() || model::is_below(file, folder)) continue;
    bad_input(file + " links to a file outside its folder; copy that file, or pass --allow-exec");
  }
}

}  // namespace

std::vector<std::string> scenario_files(const std::vector<std::string>& paths) {
  std::vector<std::string> files;
  for (const std::string& path : paths.empty() ? Arguments{catalogue_folder()} : paths) {
    if (!model::driver_language(path).empty() && model::is_file(path)) {
      bad_input(path +
                " is a driver; pass the JSON file that names it, or see holdfast new --help");
    }
    std::error_code error;
    const bool is_folder = fs::is_directory(path, error);
    auto found = model::catalogue_files(path);
    if (!is_folder && fs::exists(path, error)) found = {path};
    if (!is_folder && found.empty()) found = catalogue_matches(path);

    if (found.empty() && !is_folder) bad_input(unknown_scenario(path));
    if (found.empty()) bad_input(path + ": no scenario files (*.json) can be read in this folder");
    if (is_folder) check_links(found, path);
    files.insert(files.end(), found.begin(), found.end());
  }
  return files;
}

}  // namespace holdfast::cli
