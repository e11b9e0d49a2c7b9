#include "scenarios/src/cli/output_copy.h"

#include <cerrno>
#include <fstream>

#include "reports/render/output_files.h"
#include "scenarios/src/model/trust.h"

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
  return write_copy(path, "", std::ios::app);
}

}  // namespace holdfast::cli
