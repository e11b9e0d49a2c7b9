// What a YAML file says about the start of a server: its arguments, its image and its files.
#pragma once

#include <filesystem>

#include "scenarios/src/model/read/config_flags.h"
#include "scenarios/src/model/read/releases.h"

namespace holdfast::model {

// A file or a folder of a container.
struct Mount {
  std::filesystem::path target;
  std::filesystem::path source = {};  // Empty unless it is a part of the project.
  const Value* content = nullptr;     // The text of a file that the Compose file contains.
  bool is_temporary = false;          // It is in memory, or a reboot may empty it.
};

// How a server is started. Its `flags` also have the directives of a block.
struct ServerStart : ServerArguments {
  std::optional<ImageRelease> release = {};  // Only for a Compose service.
  std::vector<Mount> mounts = {};
  std::filesystem::path working_folder = "/data";  // That of the official images.

  // Returns the mount that has a path of the container, with `source` extended to that path.
  Mount locate(const std::filesystem::path& path) const;
};

}  // namespace holdfast::model
