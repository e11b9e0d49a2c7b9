#include "reports/output_files.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;

std::string cannot(std::string_view action, const fs::path& path, int code) {
  return fmt::format("cannot {} {}: {}", action, path.string(),
                     std::generic_category().message(code));
}

// Fails if the file exists. Returns 0, or the errno of the failure.
int write_new_file(const fs::path& path, std::string_view text) {
  std::FILE* const file = std::fopen(path.c_str(), "wxe");
  if (file == nullptr) return errno;
  const int write_error = std::fwrite(text.data(), 1, text.size(), file) < text.size() ? errno : 0;
  return std::fclose(file) != 0 ? errno : write_error;
}

}  // namespace

std::optional<std::string> check_no_links(const fs::path& out, const fs::path& below) {
  fs::path path = out;
  for (const fs::path& part : below) {
    path /= part;
    std::error_code missing;
    if (fs::is_symlink(path, missing)) {
      return path.string() + " is a symbolic link; replace it with a folder";
    }
  }
  return std::nullopt;
}

std::optional<std::string> create_folder(const fs::path& out, const fs::path& below) {
  if (auto problem = check_no_links(out, below)) return problem;
  const fs::path folder = below.empty() ? out : out / below;
  std::error_code error;
  fs::create_directories(folder, error);
  if (error) return cannot("create the folder", folder, error.value());

  std::string probe = folder / ".holdfast-XXXXXX";
  const int descriptor = mkstemp(probe.data());
  if (descriptor < 0) return cannot("write in the folder", folder, errno);
  close(descriptor);
  unlink(probe.c_str());
  return std::nullopt;
}

std::optional<std::string> write_file(const fs::path& path, std::string_view text,
                                      IfExists if_exists) {
  const fs::path part =
      path.parent_path() / fmt::format(".{}.{}.part", path.filename().string(), getpid());
  unlink(part.c_str());
  int error = write_new_file(part, text);

  // link() never replaces a file, but some file systems lack it.
  const bool is_done = error != 0 || (if_exists == IfExists::keep &&
                                      (link(part.c_str(), path.c_str()) == 0 || errno == EEXIST));
  if (!is_done && std::rename(part.c_str(), path.c_str()) != 0) error = errno;
  unlink(part.c_str());
  if (error == 0) return std::nullopt;
  return cannot("write", path, error);
}

bool is_plain_file(const fs::path& path) {
  std::error_code missing;
  return fs::is_regular_file(fs::symlink_status(path, missing));
}

}  // namespace holdfast::report
