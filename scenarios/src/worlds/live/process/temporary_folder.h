// A temporary directory for the server files of one live run.
#pragma once

#include <filesystem>

#include "sim/os/descriptor.h"

namespace holdfast::live {

class TemporaryFolder {
 public:
  // Creates the directory under $TMPDIR or /tmp, and removes any that killed runs left behind.
  // Throws EnvironmentFailure if it cannot be created.
  TemporaryFolder();
  // Removes the directory and its contents.
  ~TemporaryFolder();
  TemporaryFolder(const TemporaryFolder&) = delete;
  TemporaryFolder& operator=(const TemporaryFolder&) = delete;

  const std::filesystem::path& path() const noexcept { return path_; }

 private:
  std::filesystem::path path_;
  os::Descriptor lock_;  // An flock() on this file marks the directory as in use.
};

// Removes the directories of dead runs from `parent` and returns their number. A directory is stale
// only if its process is gone *and* it is unlocked, as the process may be in another PID namespace.
int remove_stale_folders(const std::filesystem::path& parent);

}  // namespace holdfast::live
