// Finds the scenario files in a folder.
#pragma once

#include <string>
#include <vector>

namespace holdfast::model {

// What `holdfast test` appends to the name of a lock file: for its baseline, and for the folder
// with the scenarios of its table.
inline constexpr const char *kBaselineSuffix = ".baseline.json", *kEvidenceSuffix = ".evidence";

inline constexpr const char* kFindingsSuffix = ".findings";

// Returns the path of a lock file's baseline or findings: "a/b.findings" for "a/b.json". If the
// name would be too long for a file system, a hash replaces its end.
std::string beside_lock_file(const std::string& lock_file, const std::string& suffix);

// Reverses beside_lock_file(). Returns "" if there is no such lock file.
std::string lock_file_beside(const std::string& path, const std::string& suffix);

// Returns true if the file mentions Holdfast, as even an old or damaged baseline does. Other tools
// also name their files *.baseline.json.
bool is_baseline(const std::string& path);

// Returns the sorted paths of the *.json files in `folder` and its subfolders. Skips hidden
// entries, protocol files, baselines and Holdfast's reports. Any other file is included, so that a
// malformed scenario causes an error instead of being ignored. The result is empty if the folder
// does not exist.
std::vector<std::string> catalogue_files(const std::string& folder);

}  // namespace holdfast::model
