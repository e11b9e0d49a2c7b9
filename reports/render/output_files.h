// Writes below an output folder that may have come with a cloned repository, and so may contain
// symbolic links to the user's files. The output folder itself may be a link. Functions that return
// an optional string return an error message, or nullopt on success.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::report {

// Fails if any part of the relative path `below` is a symbolic link in the folder `out`.
std::optional<std::string> check_no_links(const std::filesystem::path& out,
                                          const std::filesystem::path& below);

// Creates the folder `out`/`below` if necessary, and checks that it is writable. Fails if `below`
// leads through a symbolic link.
std::optional<std::string> create_folder(const std::filesystem::path& out,
                                         const std::filesystem::path& below = {});

enum class IfExists : bool { replace, keep };

// Writes the file atomically, even if another process does so too. Never follows a symbolic link.
std::optional<std::string> write_file(const std::filesystem::path& path, std::string_view text,
                                      IfExists if_exists = IfExists::replace);

// The first words of each scenario in a folder NAME.evidence.
inline constexpr std::string_view kEvidenceMarker = "// From the row ";

// Returns true for a file whose head shows that Holdfast wrote it as a report. Follows links.
bool is_report(const std::filesystem::path& path);

// Fails if replacing `path` would lose the user's data: it is a regular file that is neither empty
// nor a report.
std::optional<std::string> check_replaceable(const std::filesystem::path& path);

// Like write_file(), but first calls check_replaceable(). is_report() must recognize `text`.
std::optional<std::string> write_report(const std::filesystem::path& path, std::string_view text);

// Deletes the file, unless check_replaceable() fails. Ignores errors.
void remove_report(const std::filesystem::path& path);

// Returns true for a regular file, and false for a symbolic link to one.
bool is_plain_file(const std::filesystem::path& path);

}  // namespace holdfast::report
