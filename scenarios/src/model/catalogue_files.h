// Finds scenario files by folder or by name.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::model {

// Returns the sorted paths of the *.json files in `folder` and its subfolders. Skips hidden
// entries, protocol files and Holdfast's reports. Any other file is included, so that a malformed
// scenario causes an error instead of being ignored. The result is empty if the folder does not
// exist.
std::vector<std::string> catalogue_files(const std::string& folder);

// Returns the path of the scenario `name` ("gc-pause") in `folder` or one of its subfolders.
std::optional<std::string> find_in_catalogue(const std::string& folder, std::string_view name);

}  // namespace holdfast::model
