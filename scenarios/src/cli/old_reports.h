// Keeps CI from mistaking the reports of another command for those of the current one. The other
// command may have run earlier, or may be running now.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "scenarios/src/cli/parse_arguments.h"
#include "sim/os/descriptor.h"

namespace holdfast::cli {

// Reserves the folder in which a command writes its summaries, for as long as this object lives.
class FolderReservation {
 public:
  // Throws Exit if another command has reserved the folder. Shards may share it with each other,
  // because they write no summaries. Ignores other errors, which the command reports itself.
  FolderReservation(std::string_view command, const std::string& out, bool is_shard);
  ~FolderReservation();  // Removes the folders that the constructor has created, if they are empty.
  FolderReservation(const FolderReservation&) = delete;
  FolderReservation& operator=(const FolderReservation&) = delete;

 private:
  std::vector<std::filesystem::path> created_;  // The innermost first.
  os::Descriptor folder_;
};

// Delete the summaries that `command` writes below `out`, and their copies at --junit and --json.
// Call both before reading any input. Errors are ignored, because the command reports an unwritable
// output itself.
void remove_old_reports(std::string_view command, const std::string& out);
void remove_old_copies(const std::string& out, const po::variables_map& values);

// Throws Exit if one of those summaries or copies would replace a file that Holdfast did not write.
void protect_other_files(std::string_view command, const std::string& out,
                         const po::variables_map& values);

}  // namespace holdfast::cli
