// Finds the programs and libraries that are installed together with Holdfast.
#pragma once

#include <filesystem>
#include <string>

#include "sim/os/environment_failure.h"

namespace holdfast::util {

// Finds `file` in this executable's installation or build tree. Throws EnvironmentFailure.
inline std::filesystem::path find_installed_file(const std::string& file) {
  const auto directory = std::filesystem::read_symlink("/proc/self/exe").parent_path();
  const auto installed = directory.parent_path() / "lib/holdfast";
  for (const auto& folder : {directory, installed, directory.parent_path()}) {
    if (std::filesystem::exists(folder / file)) return folder / file;
  }
  throw os::EnvironmentFailure("cannot find " + file + " in " + installed.string());
}

}  // namespace holdfast::util
