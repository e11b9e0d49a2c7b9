#include "reports/render/output_files.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <system_error>

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;

std::string cannot(std::string_view action, const fs::path& path, int code) {
  return fmt::format("cannot {} {}: {}", action, path.string(),
                     std::generic_category().message(code));
}

// Fails if the file exists. Returns 0, or the errno of the failure.
int write_new_file(const fs::path& path, std::string_view text) {
  std::FILE* const file = std::fopen(path.c_str(), "wxe");
  if (file == nullptr) return errno;
  const int write_error = std::fwrite(text.data(), 1, text.size(), file) < text.size() ? errno : 0;
  return std::fclose(file) != 0 ? errno : write_error;
}

}  // namespace

std::optional<std::string> check_no_links(const fs::path& out, const fs::path& below) {
  fs::path path = out;
  for (const fs::path& part : below) {
    path /= part;
    std::error_code missing;
    if (fs::is_symlink(path, missing)) {
      return path.string() + " is a symbolic link; replace it with a folder";
    }
  }
  return std::nullopt;
}

std::optional<std::string> create_folder(const fs::path& out, const fs::path& below) {
  if (auto problem = check_no_links(out, below)) return problem;
  const fs::path folder = below.empty() ? out : out / below;
  std::error_code error;
  fs::create_directories(folder, error);
  if (error) return cannot("create the folder", folder, error.value());

  std::string probe = folder / ".holdfast-XXXXXX";
  const int descriptor = mkstemp(probe.data());
  if (descriptor < 0) return cannot("write in the folder", folder, errno);
  close(descriptor);
  unlink(probe.c_str());
  return std::nullopt;
}

std::optional<std::string> write_file(const fs::path& path, std::string_view text,
                                      IfExists if_exists) {
  // The file's own name may already be as long as a name can be.
  const fs::path part =
      path.parent_path() / fmt::format(".{:x}.{}.part", hash_value(path), getpid());
  unlink(part.c_str());
  int error = write_new_file(part, text);

  // link() never replaces a file, but some file systems lack it.
  const bool is_done = error != 0 || (if_exists == IfExists::keep &&
                                      (link(part.c_str(), path.c_str()) == 0 || errno == EEXIST));
  if (!is_done && std::rename(part.c_str(), path.c_str()) != 0) error = errno;
  unlink(part.c_str());
  if (error == 0) return std::nullopt;
  return cannot("write", path, error);
}

bool is_report(const fs::path& path) {
  if (std::error_code missing; !fs::is_regular_file(path, missing)) return false;
  std::string head(200, ' ');  // Each marker is in the first five lines.
  std::ifstream(path).read(head.data(), std::ssize(head));
  const auto has = [&](std::string_view marker) { return head.find(marker) != head.npos; };

  constexpr std::array kMarkers{R"("holdfast_report":)", R"("holdfast_findings":)",
                                R"("holdfast-history":)", R"(<testsuites name="holdfast")",
                                R"(<meta name="generator" content="Holdfast">)"};
  if (std::ranges::any_of(kMarkers, has)) return true;

  // The other markers could also be in a file of the user, so each counts only in its own place.
  const std::string name = path.filename();
  if (path.parent_path().extension() == ".evidence") return head.starts_with(kEvidenceMarker);
  if (name == "report.md") {
    return head.starts_with("# Holdfast report\n") || head.starts_with("# Holdfast test\n");
  }
  if (name == "annotations.txt") return head.starts_with("::error file=");
  if (name == "sweep.csv") return has(",runs,simulated_s,");
  if (name.ends_with(".trace.json")) return head.starts_with(R"({"traceEvents":[)");
  return name.starts_with("shard-") && head.starts_with(R"({"checksum":)");
}

std::optional<std::string> check_replaceable(const fs::path& path) {
  std::error_code ignored;
  if (!is_plain_file(path) || fs::is_empty(path, ignored) || is_report(path)) return std::nullopt;
  return path.string() +
         " is not a report of Holdfast, and would be replaced; move it, or choose another output "
         "path";
}

std::optional<std::string> write_report(const fs::path& path, std::string_view text) {
  if (auto problem = check_replaceable(path)) return problem;
  return write_file(path, text);
}

void remove_report(const fs::path& path) {
  if (!check_replaceable(path)) unlink(path.c_str());
}

bool is_plain_file(const fs::path& path) {
  std::error_code missing;
  return fs::is_regular_file(fs::symlink_status(path, missing));
}

}  // namespace holdfast::report
