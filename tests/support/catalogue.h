// Finds the scenarios of the catalogue by name.
#pragma once

#include <optional>
#include <string>

#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/files/file_text.h"

namespace holdfast {

// Returns the path of the scenario `name` ("gc-pause") in `folder` or one of its subfolders.
inline std::optional<std::string> find_in_catalogue(const std::string& folder,
                                                    const std::string& name) {
  for (const std::string& file : model::catalogue_files(folder)) {
    if (model::stem(file) == name) return file;
  }
  return std::nullopt;
}

}  // namespace holdfast
