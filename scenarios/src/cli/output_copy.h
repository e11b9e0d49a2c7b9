// Writes the copies of a report that --junit and --json ask for.
#pragma once

#include <filesystem>
#include <ios>
#include <optional>
#include <string>

namespace holdfast::cli {

// Writes the file of --junit or --json in place, because it may be a device such as /dev/stdout.
// Returns an error message, or nullopt.
std::optional<std::string> write_copy(const std::string& path, const std::string& text,
                                      std::ios::openmode mode = std::ios::trunc);

// Checks that write_copy() will succeed, and will follow no link below the output folder `out`.
// Returns an error message, or nullopt.
std::optional<std::string> check_copy_path(const std::filesystem::path& path,
                                           const std::filesystem::path& out);

}  // namespace holdfast::cli
