// What a scenario may do without --allow-exec. See .github/SECURITY.md.
#pragma once

#include <filesystem>
#include <optional>
#include <stdexcept>
#include <string>

#include "scenarios/src/model/json/errors.h"

namespace holdfast::model {

// Thrown if a scenario turns out to need --allow-exec only while it runs.
struct NotPermitted : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Trusts all scenarios, for the rest of this process's life.
void allow_exec();
bool is_exec_allowed();

// Returns true if `path` exists and lies below `folder` ("" is the current directory), after
// resolving the symbolic links in both.
bool is_below(const std::filesystem::path& path, const std::filesystem::path& folder);

// Returns the contents of `path`, which a scenario in `folder` names at `origin`. Adds an error and
// returns nullopt unless it is a readable regular file below `folder` or in the shipped data.
// --allow-exec permits any place. The file may be a secret, so no error may quote its contents.
std::optional<std::string> read_included_file(const std::string& path, const std::string& folder,
                                              const Origin& origin, Errors& errors);

}  // namespace holdfast::model
