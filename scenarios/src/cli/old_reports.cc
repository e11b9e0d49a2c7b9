#include "scenarios/src/cli/old_reports.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <vector>

#include "reports/output_files.h"
#include "reports/render/write.h"
#include "scenarios/src/cli/output_copy.h"

namespace holdfast::cli {
namespace {

namespace fs = std::filesystem;

// Returns true for a file whose head shows that Holdfast wrote it. A mistyped option may name the
// user's own files instead, or a device.
bool is_report(const fs::path& file) {
  constexpr std::array kMarkers{R"("holdfast_report")", R"("holdfast_findings")",
                                R"(<testsuites name="holdfast")",
                                R"(<meta name="generator" content="Holdfast">)"};
  if (std::error_code missing; !fs::is_regular_file(file, missing)) return false;
  std::string head(200, ' ');  // Each marker is in the first five lines.
  std::ifstream(file).read(head.data(), std::ssize(head));
  return std::ranges::any_of(kMarkers,
                             [&](const char* one) { return head.find(one) != head.npos; });
}

// Removes the files of one report, if any of them is recognized.
void remove_files(const fs::path& out, const char* folder, const std::vector<const char*>& names) {
  const auto is_ours = [&](const char* name) { return is_report(out / folder / name); };
  if (report::check_no_links(out, folder) || std::ranges::none_of(names, is_ours)) return;
  for (const char* name : names) unlink((out / folder / name).c_str());
}

}  // namespace

FolderReservation::FolderReservation(std::string_view command, const std::string& out,
                                     bool is_shard) {
  const fs::path below = command == "test" ? "test" : "";
  const fs::path folder = below.empty() ? fs::path(out) : out / below;
  std::error_code ignored;
  for (fs::path one = folder; one.has_relative_path() && !fs::exists(one, ignored);
       one = one.parent_path()) {
    created_.push_back(one);
  }
  if (report::create_folder(out, below)) return;

  folder_ = os::Descriptor(open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (flock(folder_.number(), (is_shard ? LOCK_SH : LOCK_EX) | LOCK_NB) == 0) return;
  if (errno != EWOULDBLOCK) return;
  exit_on_error(folder.string() +
                " is in use by another holdfast command; wait for it, or pass another --out");
}

FolderReservation::~FolderReservation() {
  for (const fs::path& folder : created_) rmdir(folder.c_str());
}

void remove_old_reports(std::string_view command, const std::string& out) {
  if (command == "test") {
    remove_files(out, "test",
                 {"index.html", "junit.xml", "report.md", "findings.json", "annotations.txt"});
  } else if (command == "sweep") {
    remove_files(out, ".", {"sweep.csv", "sweep.html", "sweep-junit.xml"});
  } else if (is_report(fs::path(out) / "report.json")) {
    report::remove_reports(out);
  }
}

void remove_old_copies(const std::string& out, const po::variables_map& values) {
  for (const char* option : {"junit", "json"}) {
    const std::string path = values.contains(option) ? values[option].as<std::string>() : "";
    if (!is_report(path) || check_copy_path(path, out)) continue;
    // Empty the file if it is a link or cannot be deleted, as when it is mounted into a container.
    if (!report::is_plain_file(path) || unlink(path.c_str()) != 0) write_copy(path, "");
  }
}

}  // namespace holdfast::cli
