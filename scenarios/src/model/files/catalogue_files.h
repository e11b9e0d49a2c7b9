// Finds the scenario files in a folder.
#pragma once

#include <string>
#include <vector>

namespace holdfast::model {

// What `holdfast test` appends to the name of a lock file: for its baseline, and for the folder
// with the scenarios of its table.
inline constexpr const char *kBaselineSuffix = ".baseline.json", *kEvidenceSuffix = ".evidence";

// Returns the sorted paths of the *.json files in `folder` and its subfolders. Skips hidden
// entries, protocol files, baselines and Holdfast's reports. Any other file is included, so that a
// malformed scenario causes an error instead of being ignored. The result is empty if the folder
// does not exist.
std::vector<std::string> catalogue_files(const std::string& folder);

}  // namespace holdfast::model
