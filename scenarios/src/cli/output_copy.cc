#include "scenarios/src/cli/output_copy.h"

#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "reports/render/output_files.h"
#include "scenarios/src/model/files/trust.h"

namespace holdfast::cli {

std::optional<std::string> write_copy(const std::string& path, const std::string& text,
                                      std::ios::openmode mode) {
  std::ofstream file(path, std::ios::binary | mode);
  file << text;
  file.close();
  if (file) return std::nullopt;
  return "cannot write " + path + ": " + std::generic_category().message(errno);
}

std::optional<std::string> check_copy_path(const std::filesystem::path& path,
                                           const std::filesystem::path& out) {
  std::filesystem::path folder;
  for (const auto& part : absolute(path)) {
    auto problem = report::check_no_links(folder, part);
    if (problem && model::is_below(folder, out)) return problem;
    folder /= part;
  }

  // Try to open the file, but do not leave a new one behind. If the command fails, the empty file
  // would be an invalid report.
  std::error_code missing;
  const bool is_new = !exists(symlink_status(path, missing));
  auto problem = write_copy(path, "", std::ios::app);
  if (is_new) unlink(path.c_str());
  return problem;
}

}  // namespace holdfast::cli
