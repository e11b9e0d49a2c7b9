#include "scenarios/serve/control_file.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fstream>

namespace holdfast::serve {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPrefix = "holdfast-serve-";

// Returns $XDG_RUNTIME_DIR, else a private directory in /tmp, else an empty path.
fs::path runtime_folder() {
  const char* const configured = secure_getenv("XDG_RUNTIME_DIR");
  std::error_code error;
  if (configured != nullptr && fs::is_directory(configured, error)) return configured;
  const fs::path own = "/tmp/holdfast-" + std::to_string(getuid());
  mkdir(own.c_str(), S_IRWXU);
  struct stat found = {};
  if (lstat(own.c_str(), &found) != 0 || !S_ISDIR(found.st_mode)) return {};
  const bool owner_only = found.st_uid == getuid() && (found.st_mode & (S_IRWXG | S_IRWXO)) == 0;
  return owner_only ? own : fs::path();
}

}  // namespace

ControlFile::ControlFile(std::uint16_t control_port, const std::string& scenario) {
  const fs::path folder = runtime_folder();
  if (folder.empty()) return;
  path_ = folder / (std::string(kPrefix) + std::to_string(getpid()));
  std::ofstream(path_) << control_port << ' ' << scenario << '\n';
}

ControlFile::~ControlFile() {
  std::error_code error;
  if (!path_.empty()) fs::remove(path_, error);
}

std::vector<RunningService> running_services() {
  std::vector<RunningService> found;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(runtime_folder(), error)) {
    const std::string name = entry.path().filename();
    if (!name.starts_with(kPrefix)) continue;
    RunningService service;
    service.process = std::atoi(name.c_str() + kPrefix.size());
    if (service.process <= 0 || (kill(service.process, 0) != 0 && errno == ESRCH)) {
      fs::remove(entry.path(), error);
      continue;
    }
    std::ifstream file(entry.path());
    if (file >> service.control_port >> service.scenario) found.push_back(service);
  }
  std::sort(found.begin(), found.end(),
            [](const RunningService& a, const RunningService& b) { return a.process < b.process; });
  return found;
}

}  // namespace holdfast::serve
