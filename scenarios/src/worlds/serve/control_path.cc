#include "scenarios/src/worlds/serve/control_path.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

namespace holdfast::serve {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPrefix = "holdfast-serve-";

// Returns $XDG_RUNTIME_DIR, else a private directory in /tmp, else an empty path.
fs::path runtime_folder() {
  const char* const configured = secure_getenv("XDG_RUNTIME_DIR");
  std::error_code error;
  if (configured != nullptr && fs::is_directory(configured, error)) return configured;

  // Another user could have created this path first, so check its type, owner and permissions.
  const fs::path own = "/tmp/holdfast-" + std::to_string(getuid());
  mkdir(own.c_str(), S_IRWXU);
  struct stat found = {};
  if (lstat(own.c_str(), &found) != 0 || !S_ISDIR(found.st_mode)) return {};
  const bool owner_only = found.st_uid == getuid() && (found.st_mode & (S_IRWXG | S_IRWXO)) == 0;
  return owner_only ? own : fs::path();
}

}  // namespace

std::string default_control_path() {
  const fs::path folder = runtime_folder();
  if (folder.empty()) return {};
  const fs::path path = folder / (std::string(kPrefix) + std::to_string(getpid()));
  unlink(path.c_str());  // A killed process may have had the same id.
  return path;
}

std::vector<std::string> running_services() {
  std::vector<std::string> found;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(runtime_folder(), error)) {
    const std::string name = entry.path().filename();
    if (!name.starts_with(kPrefix)) continue;

    // The name ends with the process id. Signal 0 only tests whether that process exists.
    const int process = std::atoi(name.c_str() + kPrefix.size());
    if (process <= 0 || (kill(process, 0) != 0 && errno == ESRCH)) {
      fs::remove(entry.path(), error);
      continue;
    }
    found.push_back(entry.path());
  }

  std::sort(found.begin(), found.end());
  return found;
}

}  // namespace holdfast::serve
