// Checks and writes output paths. Each function returns an error message, or nullopt on success.
#pragma once

#include <optional>
#include <string>

namespace holdfast::cli {

// Creates `folder` if necessary and checks that it is writable.
std::optional<std::string> check_folder_writable(const std::string& folder);

// Checks that a file is writable without changing its contents. Creates it if it is missing.
std::optional<std::string> check_file_writable(const std::string& path);

// Replaces the contents of a file.
std::optional<std::string> write_file(const std::string& path, const std::string& text);

}  // namespace holdfast::cli
