#include "scenarios/src/worlds/live/backends/redis/server_binary.h"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "scenarios/src/worlds/live/backends/redis/command_connection.h"
#include "scenarios/src/worlds/live/process/temporary_folder.h"
#include "sim/os/child_process.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {
namespace {

namespace fs = std::filesystem;

bool is_executable(const fs::path& path) {
  return access(path.c_str(), X_OK) == 0 && fs::is_regular_file(path);
}

// Runs the binary with --version and stores the version from its output: "Redis server v=7.0.15
// sha=00000000:0 ...". Throws EnvironmentFailure if there is none.
void read_version(ServerBinary& binary) {
  const TemporaryFolder folder;
  const fs::path output = folder.path() / "version";
  os::SpawnOptions plan{binary.path, {"redis-server", "--version"}, {}};
  plan.output = output;
  os::ChildProcess child(plan);
  child.wait_for_exit(std::chrono::seconds(30));

  std::ifstream in(output);
  bool is_valkey = false;
  for (std::string word; in >> word;) {
    is_valkey |= word == "Valkey";
    if (word.rfind("v=", 0) == 0) binary.version = word.substr(2);
  }

  // A full disk also leaves the output empty, so report that cause first.
  if (std::error_code error; fs::space(folder.path(), error).available == 0 && !error) {
    throw os::EnvironmentFailure("no space is left in " + folder.path().parent_path().string() +
                                 " (TMPDIR)");
  }
  if (std::sscanf(binary.version.c_str(), "%d.%d", &binary.major, &binary.minor) != 2) {
    throw os::EnvironmentFailure(binary.path + " --version did not print a Redis version");
  }

  is_valkey |= fs::canonical(binary.path).filename().string().starts_with("valkey");
  binary.family = model::version_family(is_valkey, binary.major, binary.minor);
}

}  // namespace

std::string find_program(const std::string& name) {
  if (name.find('/') != std::string::npos) {
    return is_executable(name) ? fs::absolute(name).string() : "";
  }

  const char* const configured = getenv("PATH");  // NOLINT(concurrency-mt-unsafe): never modified
  std::istringstream folders(configured == nullptr ? "" : configured);
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (is_executable(fs::path(folder) / name)) return fs::path(folder) / name;
  }
  return {};
}

ServerVersion parse_server_version(std::string_view info) {
  const std::string valkey = info_field(info, "valkey_version");
  const std::string number = valkey.empty() ? info_field(info, "redis_version") : valkey;
  int major = 0, minor = 0;
  if (std::sscanf(number.c_str(), "%d.%d", &major, &minor) != 2) {
    return {"an unknown version", model::RedisVersion::redis_7_0};
  }
  return {(valkey.empty() ? "Redis " : "Valkey ") + number,
          model::version_family(!valkey.empty(), major, minor)};
}

ServerBinary find_server_binary(const std::string& preferred) {
  ServerBinary binary;
  for (const char* name : {preferred.c_str(), "redis-server", "valkey-server", "redis-check-rdb"}) {
    if (binary.path.empty()) binary.path = find_program(name);
  }

  if (binary.path.empty()) {
    throw os::EnvironmentFailure(
        "no redis-server on the PATH: install it (Debian: redis-tools is enough and starts no "
        "service) or use --redis-server");
  }

  read_version(binary);
  return binary;
}

}  // namespace holdfast::live
