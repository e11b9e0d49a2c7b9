#include "scenarios/cli/output_paths.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace holdfast::cli {

namespace fs = std::filesystem;

namespace {

std::string problem(const std::string& what, const std::string& path, int code) {
  return "cannot " + what + " " + path + ": " + std::generic_category().message(code);
}

}  // namespace

std::optional<std::string> check_folder_writable(const std::string& folder) {
  std::error_code error;
  fs::create_directories(folder, error);
  if (!error && !fs::is_directory(folder, error)) error = {ENOTDIR, std::generic_category()};
  if (error) return problem("create the folder", folder, error.value());
  const std::string probe = fs::path(folder) / (".holdfast-" + std::to_string(getpid()));
  if (!std::ofstream(probe)) return problem("write in the folder", folder, errno);
  unlink(probe.c_str());
  return std::nullopt;
}

std::optional<std::string> check_file_writable(const std::string& path) {
  if (!std::ofstream(path, std::ios::app)) return problem("write", path, errno);
  return std::nullopt;
}

std::optional<std::string> write_file(const std::string& path, const std::string& text) {
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  if (!file) return problem("write", path, errno);
  return std::nullopt;
}

}  // namespace holdfast::cli
