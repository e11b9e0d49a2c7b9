#include "scenarios/format/catalogue_files.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "scenarios/format/file_text.h"

namespace holdfast::scenario {

std::vector<std::string> catalogue_files(const std::string& folder) {
  namespace fs = std::filesystem;
  std::vector<std::string> files;
  std::error_code error;
  fs::recursive_directory_iterator it(folder, fs::directory_options::skip_permission_denied, error);
  for (; !error && it != fs::recursive_directory_iterator(); it.increment(error)) {
    if (it->path().extension() == ".json" && is_file(it->path())) files.push_back(it->path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

std::optional<std::string> find_in_catalogue(const std::string& folder, std::string_view name) {
  for (const std::string& file : catalogue_files(folder)) {
    if (stem(file) == name) return file;
  }
  return std::nullopt;
}

}  // namespace holdfast::scenario
