#include "scenarios/src/model/files/checkout.h"

#include <filesystem>
#include <system_error>

#include "scenarios/src/model/files/file_text.h"

namespace holdfast::model {
namespace {

namespace fs = std::filesystem;

fs::path root_above(fs::path folder) {
  std::error_code unreadable;
  for (; folder.has_relative_path(); folder = folder.parent_path()) {
    if (fs::exists(folder / ".git", unreadable)) return folder;
  }
  return fs::current_path();
}

fs::path normal_path(const std::string& path) { return fs::absolute(path).lexically_normal(); }

}  // namespace

std::string checkout_root() { return root_above(fs::current_path()); }

std::string path_in_checkout(const std::string& file) {
  // Resolve symbolic links in the folder, as in the root's path. Do not resolve the file itself: if
  // it is a link, its drivers are beside the link.
  std::error_code missing;
  const fs::path folder = fs::weakly_canonical(fs::absolute(file).parent_path(), missing);
  return (folder / fs::path(file).filename()).lexically_proximate(checkout_root());
}

std::string find_in_checkout(const std::string& path, const std::string& finding) {
  const fs::path own = root_above(normal_path(finding).parent_path());
  for (const fs::path& root : {own, fs::path(checkout_root()), fs::current_path()}) {
    if (is_file(root / path)) return normal_path(root / path);
  }

  // Outside a checkout, the path is relative to the folder in which the test ran.
  for (fs::path above = normal_path(finding); above.has_relative_path();) {
    above = above.parent_path();
    if (is_file(above / path)) return normal_path(above / path);
  }
  return normal_path(own / path);
}

}  // namespace holdfast::model
