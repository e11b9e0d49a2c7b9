#include "scenarios/src/analysis/source_location.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <ranges>
#include <regex>
#include <set>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/checkout.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::analysis {
namespace {

namespace fs = std::filesystem;
using external::Stack;
using report::Frame;
using Frames = std::vector<Frame>;

// Where package managers, and install.sh, put what they install.
constexpr auto kPackageFolders =
    std::to_array<std::string_view>({"/site-packages/", "/dist-packages/", "/python/packages/",
                                     "/node_modules/", "/pkg/mod/", "/vendor/", "/share/php/"});

// The Redis clients, and what they are built on.
constexpr auto kClientPackages = std::to_array<std::string_view>(
    {"/redis/", "/valkey/", "/aioredis/", "/coredis/", "/ioredis/", "/iovalkey/", "/@redis/",
     "/standard-as-callback/", "/go-redis/", "/redigo@", "/rueidis@", "/valkey-go@", "/lettuce/",
     "/redisson/", "/netty/", "/reactor/", "/predis/", "/Predis/",
     "/Illuminate/Redis/Connections/"});

// Returns the path that reports show: within its package, or from the working directory.
std::string short_path(const std::string& file) {
  for (const std::string_view folder : kPackageFolders) {
    if (const auto at = file.rfind(folder); at != file.npos) return file.substr(at + folder.size());
  }
  const bool is_near = file.starts_with('/') && model::is_below(file, model::checkout_root());
  return is_near ? fs::proximate(file).string() : file;
}

// Some clients also have a lock, such as redis/lock.py and RedissonLock.java.
bool is_in_client(const Frame& frame) {
  const std::string path = "/" + short_path(frame.file);
  return std::ranges::any_of(kClientPackages, [&](std::string_view package) {
    const std::size_t at = path.rfind(package);
    return at != path.npos && !boost::icontains(path.substr(at), "lock");
  });
}

bool is_users(const Frame& frame) {
  const auto is_installed = [&](std::string_view folder) {
    return frame.file.find(folder) != frame.file.npos;
  };
  return frame.file.starts_with('/') && std::ranges::none_of(kPackageFolders, is_installed) &&
         !model::is_below(frame.file, external::drivers_folder());
}

// Returns true for a function that sends any script, such as Symfony's RedisStore::evaluate.
bool is_script_wrapper(const Frame& frame) {
  constexpr std::size_t kLongestName = 200;  // std::regex recurses for each character.
  static const std::regex name(
      R"((.*\W)?_*(eval(uate|sha|write\w*)?|(eval|run|exec|execute|call)_?(lua|script)))",
      std::regex::icase);
  return frame.function.size() <= kLongestName && std::regex_match(frame.function, name);
}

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

// Java names a file only by its package. Returns the file in the user's project, or else `file`.
std::string with_source_root(const std::string& file, const model::DriverSpec& driver) {
  if (file.starts_with('/') || driver.file.empty()) return file;
  for (const fs::path& folder : module_folders(driver.file)) {
    for (const char* root : {"", "src/main/java", "src/main/kotlin", "src"}) {
      if (model::is_file(folder / root / file)) return (folder / root / file).lexically_normal();
    }
  }
  return file;
}

// Returns the outer frames that all stacks share, without those of the Redis client.
Frames common_frames(const std::vector<Stack>& stacks) {
  std::optional<Frames> common;
  for (const Stack& stack : stacks) {
    Frames own = stack.frames;
    std::erase_if(own, is_in_client);
    if (own.empty()) continue;
    const Frames& other = common ? *common : own;
    const auto difference = std::mismatch(own.rbegin(), own.rend(), other.rbegin(), other.rend());
    common = Frames(difference.first.base(), own.end());
  }
  return common.value_or(Frames());
}

Frames frames_of_calls(std::vector<Stack> stacks) {
  std::erase_if(stacks, [](const Stack& stack) { return !stack.in_call; });
  return common_frames(stacks);
}

Frames frames_of_sender(external::StackProbe probe, bool is_in_call) {
  std::ranges::sort(probe.before);
  std::ranges::sort(probe.after);
  std::vector<Stack> moved;
  std::ranges::set_difference(probe.after, probe.before, std::back_inserter(moved));

  std::vector<Stack> senders = moved;
  std::erase_if(senders, [](const Stack& one) {
    return one.frames.empty() || !is_in_client(one.frames.front());
  });
  if (Frames frames = common_frames(senders); !frames.empty() || !is_in_call) return frames;

  // A lock that writes to a socket itself, or through an extension, has no frames in a client.
  Frames frames = frames_of_calls(moved);
  return frames.empty() ? frames_of_calls(probe.after) : frames;
}

void add_excerpt(const Frame& frame, report::SourceLocation& location) {
  constexpr std::uint32_t kBefore = 2, kAfter = 1;
  constexpr std::size_t kLongestLine = 200;  // Minified code has only one.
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

// Leads with the user's innermost frame, or else with that of the lock library.
report::SourceLocation describe_location(Frames frames, const model::DriverSpec& driver) {
  constexpr std::size_t kInnermost =
      3;  // These, the chosen frame and its caller make a short stack.
  if (frames.empty()) return {};
  for (Frame& frame : frames) frame.file = with_source_root(frame.file, driver);
  const auto users = std::ranges::find_if(frames, is_users);
  const auto chosen = users == frames.end() ? 0 : static_cast<std::size_t>(users - frames.begin());

  report::SourceLocation location{.is_users = users != frames.end()};
  add_excerpt(frames[chosen], location);
  for (std::size_t i = 0; i < frames.size(); ++i) {
    if (i == chosen) location.chosen = location.stack.size();
    if (i >= kInnermost && i != chosen && i != chosen + 1) continue;
    location.stack.push_back({short_path(frames[i].file), frames[i].line, frames[i].function});
  }
  return location;
}

// Replays the run up to the command, and returns its sender's place, or where its caller was
// blocked.
report::SourceLocation locate_command(const model::Scenario& scenario,
                                      const report::ViolationRun& run,
                                      const report::FaultyCommand& command) {
  if (!command.message) return {};
  const history::Message& message = run.history.messages[*command.message];
  const model::DriverSpec* const driver =
      driver_of(scenario, scenario.clients[message.client - 1U]);
  if (driver == nullptr || !external::describe(scenario, *driver).stacks) return {};

  const auto probed = [&](history::Nanos at, std::string name) {
    external::StackProbe probe{message.client, at, std::move(name)};
    try {
      simulated::SimRun(scenario).probe_stacks(run.seed, probe);
    } catch (const external::Failure&) {
      probe.after.clear();  // The verdict does not depend on this replay.
    }
    return probe;
  };

  Frames frames;
  if (command.blocked_at) frames = frames_of_calls(probed(*command.blocked_at - 1, "").after);
  const bool is_wait = !frames.empty();
  if (!is_wait) {
    const std::string name = message.text.substr(0, message.text.find(' '));
    frames = frames_of_sender(probed(message.sent, name), command.is_in_call);
    const auto caller = std::ranges::find_if_not(frames, is_script_wrapper);
    if (boost::istarts_with(name, "EVAL") && caller != frames.end())
      frames.erase(frames.begin(), caller);
  }
  report::SourceLocation location = describe_location(std::move(frames), *driver);
  location.is_wait = is_wait;
  return location;
}

}  // namespace

void locate_source(const model::Scenario& scenario, report::ViolationRun& run) {
  report::FaultyCommand& command = run.explanation.command;
  if (run.labels.empty() || run.labels.front().label == report::Label::design_limit) return;
  run.location = locate_command(scenario, run, command);

  report::FaultyCommand rival;
  rival.message = command.rival_message;
  const report::SourceLocation other = locate_command(scenario, run, rival);
  if (!other.stack.empty()) command.rival += " (" + other.stack[other.chosen].text() + ")";
}

}  // namespace holdfast::analysis
