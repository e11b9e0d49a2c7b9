#include "scenarios/src/analysis/source_location.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <ranges>
#include <set>
#include <sstream>

#include "reports/explain/diagnosis/applications.h"
#include "reports/explain/explain.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/checkout.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/traffic/conclusions.h"
#include "scenarios/src/traffic/secrets.h"
#include "scenarios/src/traffic/traffic.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::analysis {
namespace {

namespace fs = std::filesystem;
using external::Stack;
using report::Frame;
using Frames = std::vector<Frame>;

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

// Returns the path that reports show: within its package, or from the working directory.
std::string short_path(const std::string& file) {
  for (const std::string_view folder : kPackageFolders) {
    if (const auto at = file.rfind(folder); at != file.npos) return file.substr(at + folder.size());
  }
  const bool is_near = file.starts_with('/') && model::is_below(file, model::checkout_root());
  return is_near ? fs::proximate(file).string() : file;
}

// Returns true if the frame is in a Redis client library. A lock that ships with a client, such as
// redis/lock.py or RedissonLock.java, does not count. Native code without line numbers, such as
// libhiredis.so, does.
bool is_in_client(const Frame& frame) {
  if (frame.line == 0) return true;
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
  static const RE2 name(
      R"((?i)(.*\W)?_*(eval(uate|sha|write\w*)?|(eval|run|exec|execute|call)_?(lua|script)))");
  return RE2::FullMatch(frame.function, name);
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
  if (file.starts_with('/') || (driver.file.empty() && driver.command.empty())) return file;
  for (const fs::path& folder :
       module_folders(driver.file.empty() ? driver.folder + "/" : driver.file)) {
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

// Returns the frames of the code that sent the command, by comparing the stacks before and after
// the send. Sets `is_background` if a lock call was in progress, but another stack did the sending.
Frames frames_of_sender(external::StackProbe probe, bool is_in_call, bool& is_background) {
  std::ranges::sort(probe.before);
  std::ranges::sort(probe.after);
  std::vector<Stack> moved;
  std::ranges::set_difference(probe.after, probe.before, std::back_inserter(moved));

  std::vector<Stack> senders = moved;
  std::erase_if(senders, [](const Stack& one) {
    return one.frames.empty() || !is_in_client(one.frames.front());
  });
  is_background = is_in_call && !common_frames(senders).empty() &&
                  std::ranges::any_of(probe.after, &Stack::in_call) &&
                  std::ranges::none_of(moved, &Stack::in_call);
  if (Frames frames = common_frames(senders); !frames.empty() || !is_in_call) return frames;

  // A lock that writes to a socket itself, or through an extension, has no frames in a client.
  Frames frames = frames_of_calls(moved);
  return frames.empty() ? frames_of_calls(probe.after) : frames;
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

std::string source_line(const Frame& frame) {
  report::SourceLocation location;
  add_excerpt(frame, location);
  const std::size_t index = frame.line - location.first_line;
  return index < location.excerpt.size() ? location.excerpt[index] : "";
}

// Removes the inner frames that only pass the command `name` on. They are the frames below the
// first line that mentions the name, if that line has it at the start of a string, as in
// command("DEL %s", key).
void skip_command_wrappers(Frames& frames, const std::string& name) {
  // Do not match a call without arguments: get() belongs to a smart pointer, not a Redis client.
  const RE2 named(R"((?i)\b)" + RE2::QuoteMeta(name) + R"(([^(]|\([^)]|\($))");
  const RE2 quoted(R"((?i)["'])" + RE2::QuoteMeta(name) + R"(["' ])");
  const auto first = std::ranges::find_if(
      frames, [&](const Frame& frame) { return RE2::PartialMatch(source_line(frame), named); });
  if (first != frames.end() && RE2::PartialMatch(source_line(*first), quoted)) {
    frames.erase(frames.begin(), first);
  }
}

// Builds the location to report. It shows the user's innermost frame or, if there is none, the
// innermost frame of the lock library.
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

// Replays the run up to the command, and returns the source location that sent it, or where the
// caller was blocked.
report::SourceLocation locate_command(const model::Scenario& scenario,
                                      const report::ViolationRun& run,
                                      const report::FaultyCommand& command) {
  if (!command.message && !command.blocked_at) return {};
  const history::Message message = command.message ? run.history.messages[*command.message]
                                                   : history::Message{.client = command.process};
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
  bool is_background = false;
  if (!is_wait && command.message) {
    const std::string name = message.text.substr(0, message.text.find(' '));
    frames = frames_of_sender(probed(message.sent, name), command.is_in_call, is_background);
    skip_command_wrappers(frames, name);
    const auto caller = std::ranges::find_if_not(frames, is_script_wrapper);
    if (boost::istarts_with(name, "EVAL") && caller != frames.end()) {
      frames.erase(frames.begin(), caller);
    }
  }
  report::SourceLocation location = describe_location(std::move(frames), *driver);
  location.is_wait = is_wait;
  location.is_background = is_background;
  return location;
}

// Returns true if the frame is in the application's own code. This needs more than is_users(),
// because a program's stacks also include the standard library and launch scripts.
bool is_in_project(const Frame& frame, const model::DriverSpec& program) {
  return is_users(frame) && fs::path(frame.file).has_extension() &&
         (model::is_below(frame.file, program.folder) ||
          model::is_below(frame.file, model::checkout_root()));
}

// Parses the stack dumps that Java, Go and Holdfast's hooks for Python and Node.js print. Among the
// callers of the user's innermost frame, keeps only the user's own frames.
std::multiset<Frames> read_stacks(const std::string& printed, const model::DriverSpec& program) {
  static const RE2 start(R"(^("|goroutine |Stack))"), of_hook(R"re(^  File "(.*)", line (\d+))re");
  static const RE2 of_go(R"(^\t(\S+\.go):(\d+))");
  static const RE2 of_java(R"(^\tat ((?:\w+\.)*)[\w$]+\.[^.(]+\((?:.*/)?(.*):(\d+)\))");
  std::vector<Frames> stacks(1);
  std::istringstream lines(printed);
  for (std::string line, package; std::getline(lines, line);) {
    if (RE2::PartialMatch(line, start)) stacks.emplace_back();
    Frame frame;
    if (RE2::PartialMatch(line, of_java, &package, &frame.file, &frame.line)) {
      frame.file =
          with_source_root(boost::replace_all_copy(package, ".", "/") + frame.file, program);
    } else if (!RE2::PartialMatch(line, of_hook, &frame.file, &frame.line)) {
      RE2::PartialMatch(line, of_go, &frame.file, &frame.line);
    }
    if (frame.line == 0 || (!stacks.back().empty() && stacks.back().back() == frame)) continue;
    const bool is_caller = !stacks.back().empty() && is_in_project(stacks.back().back(), program);
    if (!is_caller || is_in_project(frame, program)) stacks.back().push_back(frame);
  }
  std::erase(stacks, Frames());
  return {stacks.begin(), stacks.end()};
}

bool talks_to_redis(const Frame& frame) {
  static const RE2 client("(?i)redis|redigo|rueidis|valkey|lettuce");
  return RE2::PartialMatch(short_path(frame.file), client);
}

// Returns the user's line that made the call, with its callers, or, if a framework made it alone,
// the line that entered the Redis client. Returns nothing if several lines could have.
report::SourceLocation locate_call(const model::Scenario& scenario, std::uint64_t seed,
                                   const traffic::Call& call) {
  const model::DriverSpec& program = scenario.clients[call.request->actor - 1U].program->launch;
  const auto stacks_at = [&](history::Nanos at) {
    external::StackProbe probe{.process = call.request->actor, .at = at, .thread = call.thread};
    try {
      simulated::SimRun(scenario).probe_stacks(seed, probe);
    } catch (const external::Failure&) {
      probe.printed.clear();  // The verdict does not depend on this replay.
    }
    return read_stacks(probe.printed, program);
  };

  const auto users_part = [&](const Frames& stack) {
    return std::ranges::find_if(stack,
                                [&](const Frame& one) { return is_in_project(one, program); });
  };

  std::multiset<Frames> after = stacks_at(call.sent);
  std::erase_if(after, [&](const Frames& stack) {
    const bool is_in_redis =
        std::any_of(stack.begin(), std::min(users_part(stack), stack.end() - 1), talks_to_redis);
    return is_in_redis != (call.kind == traffic::Call::Kind::redis);
  });

  // The senders are the stacks that changed at the send. If none did, as when the previous message
  // came from the same line, consider all stacks.
  std::vector<Frames> senders;
  if (after.size() > 1) {
    std::ranges::set_difference(after, stacks_at(call.sent - 2), std::back_inserter(senders));
  }
  if (senders.empty()) senders.assign(after.begin(), after.end());

  std::optional<Frames> lines;  // The inner frames on which all senders agree.
  for (const Frames& stack : senders) {
    const Frames own(users_part(stack), stack.end());
    if (own.empty()) continue;
    lines = Frames(own.begin(), lines ? std::ranges::mismatch(own, *lines).in1 : own.end());
  }
  if (!lines && senders.size() == 1 && call.kind == traffic::Call::Kind::redis) {
    const Frames& stack = senders.front();
    lines = Frames{*std::find_if(stack.rbegin() + 1, stack.rend(), talks_to_redis).base()};
  }
  return describe_location(lines.value_or(Frames()), program);
}

std::string step_text(const traffic::Call& call) {
  if (const traffic::Span* const lock = call.acquired) {
    return "locks " + lock->key +
           (lock->ttl > 0 ? " for " + report::span(lock->ttl) : " without a TTL");
  }
  if (call.refused != nullptr) return "fails to lock " + call.refused->key;
  if (call.released != nullptr) return "unlocks " + call.released->key;

  // An ORM lists all columns. The widths keep a step within three lines of a terminal.
  static const RE2 columns("(?i)^(select) .{30,}? (from) ");
  constexpr std::size_t kTextWidth = 90, kResultWidth = 60;
  std::string text = call.text;
  RE2::Replace(&text, columns, R"(\1 ... \2 )");
  text = report::shortened(text, kTextWidth);
  if (call.kind == traffic::Call::Kind::line) {
    return call.result.empty() ? "prints: " + text
                               : "runs the job " + report::shortened(call.result, kTextWidth);
  }
  if (call.done == traffic::kNever) return text + ", no reply";
  if (call.kind == traffic::Call::Kind::redis && call.commit != &call) return text;  // In a MULTI.
  if (!call.reads.empty()) {
    return text + " -> " +
           (call.result.empty() ? "nothing"
                                : report::shortened(traffic::masked(call.result), kResultWidth));
  }
  if (call.commit != &call) return text;
  return fmt::format("{}, done at {:.4f}", text, static_cast<double>(call.done) / 1e9);
}

// Returns the scenario with any crash that `call` triggers delayed by 1 ms, because a dead process
// has no stack to probe.
model::Scenario spared_at(model::Scenario scenario, const report::ViolationRun& run,
                          const traffic::Call& call) {
  for (const history::Event& event : run.history.events) {
    if (!event.is(history::Kind::fault_fired) || event.at != call.sent) continue;
    model::FaultSpec& fault = scenario.faults[static_cast<std::size_t>(event.fault_number() - 1)];
    if (fault.is<model::Crash>()) fault.when = delayed(fault.when, std::chrono::milliseconds(1));
  }
  return scenario;
}

// Replays an application's violation, and sets run.location to the steps of the requests involved.
// For a bug, each step gets its source line. For a weakness, only the faulty step does.
void show_collision(const model::Scenario& scenario, report::ViolationRun& run) {
  const history::Event* const event = report::pattern_event(run.history, run.explanation.finding);
  if (event == nullptr) return;
  simulated::SimRun replay(scenario);
  replay.run(run.seed);

  std::vector<report::RequestStep> steps;
  for (const auto& [kind, misuse] : conclude(scenario, replay.history(), replay.traffic())) {
    if (kind != event->kind || misuse.pattern != event->pattern()) continue;
    const std::vector<const traffic::Call*> calls = calls_of(misuse);
    for (const traffic::Call* const call : calls) {
      report::RequestStep step{call->sent, run.history.actors[call->request->actor],
                               static_cast<std::uint32_t>(call->request->number),
                               traffic::masked(step_text(*call))};
      const traffic::Span* const lock = call->acquired;
      if (lock != nullptr && lock->has_expired && lock->end <= calls.back()->done) {
        steps.push_back({lock->end, step.client, step.request, "(its key expires)"});
      }

      step.is_faulty =
          call == misuse.culprit && !run.explanation.finding.is(report::Cause::breaks_after);
      if (call->thread != 0 && (step.is_faulty || run.labels.front().label == report::Label::bug)) {
        const report::SourceLocation place =
            locate_call(spared_at(scenario, run, *call), run.seed, *call);
        if (!place.stack.empty()) {
          const Frame& frame = place.stack.front();
          step.line = frame.text().substr(frame.file.rfind('/') + 1);
        }

        // A commit that a framework sends, as for @Transactional, has no line in the user's code.
        // Then show the line of the unlock instead.
        const bool stands_in =
            misuse.pattern == history::Pattern::after_unlock && call->released != nullptr &&
            call->request == misuse.culprit->request && run.location.stack.empty();
        if ((step.is_faulty || stands_in) && !place.stack.empty()) run.location = place;
      }
      steps.push_back(step);
    }
  }
  std::ranges::stable_sort(steps, {}, &report::RequestStep::at);
  run.location.steps = steps;
}

}  // namespace

void locate_source(const model::Scenario& scenario, report::ViolationRun& run) {
  report::FaultyCommand& command = run.explanation.command;
  if (run.labels.empty() || run.labels.front().label == report::Label::design_limit) return;
  if (scenario.application) return show_collision(scenario, run);
  run.location = locate_command(scenario, run, command);

  if (run.location.is_background) {
    command.text = command.background_text;
    const check::Finding& finding = run.explanation.finding;
    if (finding.is(check::Cause::extended_by_non_owner) &&
        finding.call == check::LockCall::acquire && scenario.lock.options.watchdog) {
      run.labels.front().remedy += " Start the watchdog only after the acquire has succeeded.";
    }
  }

  for (report::FaultyCommand::Fact& fact : command.facts) {
    report::FaultyCommand other;
    other.message = fact.message;
    const report::SourceLocation place = locate_command(scenario, run, other);
    if (!place.stack.empty()) fact.text += " (" + place.stack[place.chosen].text() + ")";
  }
}

}  // namespace holdfast::analysis
