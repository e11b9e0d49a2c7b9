#include "scenarios/src/replay/stack_frames.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <filesystem>
#include <fstream>
#include <set>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"

namespace holdfast::replay {
namespace {

namespace fs = std::filesystem;
using report::Frame;

// Where package managers, and install.sh, put what they install. redis-plus-plus uses include/sw.
constexpr auto kPackageFolders = std::to_array<std::string_view>(
    {"/site-packages/", "/dist-packages/", "/python/packages/", "/node_modules/", "/pkg/mod/",
     "/vendor/", "/share/php/", "/include/sw/", "/usr/include/", "/usr/local/include/", "/_deps/",
     "/vcpkg_installed/", "/.conan2/"});

// The Redis clients, and what they are built on.
constexpr auto kClientPackages = std::to_array<std::string_view>({"/redis/",
                                                                  "/valkey/",
                                                                  "/aioredis/",
                                                                  "/coredis/",
                                                                  "/ioredis/",
                                                                  "/iovalkey/",
                                                                  "/@redis/",
                                                                  "/standard-as-callback/",
                                                                  "/go-redis/",
                                                                  "/redigo@",
                                                                  "/rueidis@",
                                                                  "/valkey-go@",
                                                                  "/lettuce/",
                                                                  "/redisson/",
                                                                  "/netty/",
                                                                  "/reactor/",
                                                                  "/predis/",
                                                                  "/Predis/",
                                                                  "/Illuminate/Redis/Connections/",
                                                                  "/hiredis/",
                                                                  "/hiredis-src/",
                                                                  "/redis++/"});

// Returns the folders that may be Java modules of the driver's project, nearest first.
std::vector<fs::path> module_folders(const fs::path& driver) {
  std::vector<fs::path> folders{driver.parent_path()};
  for (fs::path above = folders[0]; above.has_relative_path(); above = above.parent_path()) {
    const auto has = [&](const char* file) { return model::is_file(above / file); };
    if (!has("pom.xml") && !has("settings.gradle") && !has("settings.gradle.kts")) continue;
    std::error_code unreadable;
    const std::set<fs::path> modules(fs::directory_iterator(above, unreadable),
                                     fs::directory_iterator());
    folders.push_back(above);
    folders.insert(folders.end(), modules.begin(), modules.end());
  }
  folders.insert(folders.end(), {fs::current_path(), fs::path(model::checkout_root())});
  return folders;
}

void add_excerpt(const Frame& frame, report::SourceLocation& location) {
  constexpr std::uint32_t kBefore = 2, kAfter = 1;
  constexpr std::size_t kLongestLine = 200;  // Minified code is one huge line.
  if (!frame.file.starts_with('/') || !model::is_file(frame.file)) return;

  location.first_line = frame.line - std::min(kBefore, frame.line - 1);
  std::ifstream file(frame.file);
  std::string line;
  for (std::uint32_t number = 1; number <= frame.line + kAfter && std::getline(file, line);
       ++number) {
    if (number < location.first_line) continue;
    boost::replace_all(line, "\t", "    ");
    location.excerpt.push_back(line.substr(0, std::min(line.find('\r'), kLongestLine)));
  }
}

// Returns the index of the user's innermost frame. If that is in the driver, which may only call an
// installed lock, prefers a frame of that lock. Other packages, such as a cache, only pass commands
// on.
std::size_t choose_frame(const Frames& frames, const model::DriverSpec& driver) {
  auto chosen = std::ranges::find_if(frames, is_users);
  if (chosen == frames.end()) return 0;
  if (chosen->file == driver.file) {
    chosen = std::find_if(frames.begin(), chosen, [](const Frame& frame) {
      return names_a_lock(short_path(frame.file) + " " + frame.function);
    });
  }
  return static_cast<std::size_t>(chosen - frames.begin());
}

}  // namespace

bool names_a_lock(const std::string& name) {
  static const RE2 word("(?i)(^|[^bc])lock|mutex|semaphore|lease|elect|leader");
  return RE2::PartialMatch(name, word);
}

std::string short_path(const std::string& file) {
  for (const std::string_view folder : kPackageFolders) {
    if (const auto at = file.rfind(folder); at != file.npos) return file.substr(at + folder.size());
  }
  const bool is_near = file.starts_with('/') && model::is_below(file, model::checkout_root());
  return is_near ? fs::proximate(file).string() : file;
}

bool is_users(const Frame& frame) {
  const auto is_installed = [&](std::string_view folder) {
    return frame.file.find(folder) != frame.file.npos;
  };
  return frame.file.starts_with('/') && std::ranges::none_of(kPackageFolders, is_installed) &&
         !model::is_below(frame.file, external::drivers_folder());
}

bool is_in_project(const Frame& frame, const model::DriverSpec& program) {
  return is_users(frame) && fs::path(frame.file).has_extension() &&
         (model::is_below(frame.file, program.folder) ||
          model::is_below(frame.file, model::checkout_root()));
}

bool is_in_client(const Frame& frame) {
  if (frame.line == 0) return true;
  const std::string path = "/" + short_path(frame.file);
  return std::ranges::any_of(kClientPackages, [&](std::string_view package) {
    const std::size_t at = path.rfind(package);
    return at != path.npos && !boost::icontains(path.substr(at), "lock");
  });
}

std::optional<Frame> read_frame(const std::string& line, const model::DriverSpec& driver) {
  static const RE2 of_python(R"re(^  File "(.*)", line (\d+)(?:, in (.*))?)re");
  static const RE2 of_go(R"(^\t(\S.*\.go):(\d+))");
  static const RE2 of_java(R"(^\tat ((?:\w+\.)*)([\w$]+\.[^.(]+)\((?:.*/)?(.*):(\d+)\))");
  static const RE2 of_node(
      R"(^ +at (?:async )?(?:(?:Object\.)?(\S*).*? \()?(?:file://)?(/.*?):(\d+)(?::\d+)?\)?$)");
  static const RE2 of_php(R"((?:^#\d+|^\S.* in) (/.*?\.php)(?:\(|:| on line )(\d+))");

  Frame frame;
  std::string package;
  if (RE2::PartialMatch(line, of_java, &package, &frame.function, &frame.file, &frame.line)) {
    frame.file = with_source_root(boost::replace_all_copy(package, ".", "/") + frame.file, driver);
  } else if (!RE2::PartialMatch(line, of_python, &frame.file, &frame.line, &frame.function) &&
             !RE2::PartialMatch(line, of_node, &frame.function, &frame.file, &frame.line) &&
             !RE2::PartialMatch(line, of_php, &frame.file, &frame.line)) {
    RE2::PartialMatch(line, of_go, &frame.file, &frame.line);
  }
  return frame.line == 0 ? std::nullopt : std::optional(frame);
}

std::string with_source_root(const std::string& file, const model::DriverSpec& driver) {
  if (file.starts_with('/') || (driver.file.empty() && driver.command.empty())) return file;
  for (const fs::path& folder :
       module_folders(driver.file.empty() ? driver.folder + "/" : driver.file)) {
    for (const char* root : {"", "src/main/java", "src/main/kotlin", "src"}) {
      if (model::is_file(folder / root / file)) return (folder / root / file).lexically_normal();
    }
  }
  return file;
}

std::string source_line(const Frame& frame) {
  report::SourceLocation location;
  add_excerpt(frame, location);
  const std::size_t index = frame.line - location.first_line;
  return index < location.excerpt.size() ? location.excerpt[index] : "";
}

report::SourceLocation describe_location(Frames frames, const model::DriverSpec& driver) {
  constexpr std::size_t kInnermost =
      3;  // These, the chosen frame and its caller make a short stack.
  if (frames.empty()) return {};
  for (Frame& frame : frames) frame.file = with_source_root(frame.file, driver);
  const std::size_t chosen = choose_frame(frames, driver);

  report::SourceLocation location{.is_users = is_users(frames[chosen])};
  add_excerpt(frames[chosen], location);
  for (std::size_t i = 0; i < frames.size(); ++i) {
    if (i == chosen) location.chosen = location.stack.size();
    if (i >= kInnermost && i != chosen && i != chosen + 1) continue;
    location.stack.push_back({short_path(frames[i].file), frames[i].line, frames[i].function});
  }
  return location;
}

}  // namespace holdfast::replay
