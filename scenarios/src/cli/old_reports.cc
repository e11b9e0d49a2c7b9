#include "scenarios/src/cli/old_reports.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <vector>

#include "reports/render/output_files.h"
#include "reports/render/write.h"
#include "scenarios/src/cli/output_copy.h"

namespace holdfast::cli {
namespace {

namespace fs = std::filesystem;

using report::is_report;

// Returns the files that the command writes whatever its inputs are, relative to --out.
std::vector<fs::path> summaries_of(std::string_view command) {
  if (command == "run") return {"index.html", "junit.xml", "report.md", "report.json"};
  if (command == "sweep") return {"sweep.csv", "sweep.html", "sweep-junit.xml"};
  return {"test/index.html", "test/junit.xml", "test/report.md", "test/findings.json",
          "test/annotations.txt"};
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
  const std::vector<fs::path> files = summaries_of(command);
  if (report::check_no_links(out, files.front().parent_path())) return;
  if (std::ranges::none_of(files, [&](const fs::path& one) { return is_report(out / one); })) {
    return;
  }

  if (command == "run") return report::remove_reports(out);
  for (const fs::path& file : files) report::remove_report(out / file);
}

void protect_other_files(std::string_view command, const std::string& out,
                         const po::variables_map& values) {
  for (const std::string option : {"junit", "json"}) {
    const std::string path = values.contains(option) ? values[option].as<std::string>() : "";
    // The shell may have redirected a stream to a log. A copy is written through any other link.
    if (path == "/dev/stdout" || path == "/dev/stderr" || path.starts_with("/dev/fd/")) continue;
    std::error_code missing;
    if (const auto problem = report::check_replaceable(fs::canonical(path, missing))) {
      bad_input(fmt::format("--{}: {}", option, *problem));
    }
  }

  if (values.contains("shard")) return;  // A shard writes no summaries.
  for (const fs::path& file : summaries_of(command)) {
    if (report::check_no_links(out, file)) continue;
    if (const auto problem = report::check_replaceable(out / file)) bad_input("--out: " + *problem);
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
