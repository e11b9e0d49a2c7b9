#include "scenarios/src/replay/source_location.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <filesystem>
#include <iterator>
#include <ranges>
#include <sstream>

#include "reports/diagnose/messages.h"
#include "reports/diagnose/origin.h"
#include "reports/explain/commands.h"
#include "reports/explain/explain.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/replay/collision.h"
#include "scenarios/src/replay/error_location.h"
#include "scenarios/src/replay/stack_frames.h"
#include "scenarios/src/replay/stuck_lock.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::replay {
namespace {

using external::Stack;
using report::Frame;

// Returns true for a function that sends any script, such as Symfony's RedisStore::evaluate.
bool is_script_wrapper(const Frame& frame) {
  static const RE2 name(
      R"((?i)(.*\W)?_*(eval(uate|sha|write\w*)?|(eval|run|exec|execute|call)_?(lua|script)))");
  return RE2::FullMatch(frame.function, name);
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

// Returns the line of the driver's file that first names a function for this kind of call.
report::SourceLocation find_in_driver(const model::DriverSpec& driver, check::LockCall kind) {
  std::string names = "acquire";
  if (kind == check::LockCall::release) names = "release";
  if (kind == check::LockCall::renewal) names = "extend";
  const RE2 function(R"((?i)^[^#/*"]*\b()" + names + R"()\s*[(=:])");

  std::istringstream lines(model::read_text_file(driver.file).value_or(""));
  Frame frame{driver.file, 1, ""};
  for (std::string line; std::getline(lines, line); ++frame.line) {
    if (RE2::PartialMatch(line, function, &frame.function)) {
      return describe_location({frame}, driver);
    }
  }
  return {};
}

// Locates a bug that blames no command: by the last command of the call that went wrong, or else
// by the nearest one of a call of the same kind.
report::SourceLocation locate_harmed_call(const model::Scenario& scenario,
                                          const report::ViolationRun& run) {
  const report::Record record(run.history);
  const check::Finding& bug = run.explanation.finding;
  const report::HarmedCall call(record, bug);
  if (call.grant == nullptr) return {};
  const model::DriverSpec* const driver =
      driver_of(scenario, scenario.clients[call.grant->actor - 1U]);
  if (driver == nullptr) return {};

  // A cause knows which call made the mistake. A lock that reports no loss has its watchdog.
  check::LockCall kind =
      bug.cause == check::Cause::none && call.kind != check::LockCall::hold ? call.kind : bug.call;
  const bool is_harmed_call = kind == call.kind;
  if (kind == check::LockCall::reentry) kind = check::LockCall::acquire;
  std::vector<report::SentCommand> commands = lock_commands(record);
  std::ranges::sort(commands, {}, [&](const report::SentCommand& one) {
    return std::tuple(!(is_harmed_call && report::contains(call.sent, one.message)),
                      one.call_name() != name(kind), one.message->sent >= bug.harmed_at(),
                      -one.message->sent, one.message);
  });

  report::SourceLocation location;
  const report::SentCommand* const best = commands.empty() ? nullptr : commands.data();
  const bool is_own =
      best != nullptr && is_harmed_call && report::contains(call.sent, best->message);
  const auto locate_best = [&] {
    const auto index = static_cast<std::size_t>(best->message - run.history.messages.data());
    location = locate_command(scenario, run, {.message = index, .is_in_call = best->is_in_call()});
    location.note =
        fmt::format("At {}, {}'s process was here when it sent {}.",
                    report::seconds(best->message->sent), record.actor(best->message->client),
                    best->message->script.empty() ? report::name_of(*best->message) : "a script");
  };
  if (best != nullptr && (is_own || best->call_name() == name(kind))) locate_best();
  if (location.stack.empty()) {
    location = find_in_driver(*driver, kind);
    location.note = fmt::format("The line only shows where the driver's {} begins.", name(kind));
  }
  if (location.stack.empty() && best != nullptr) locate_best();
  if (location.stack.empty()) location.note.clear();

  if (is_harmed_call && call.sent_nothing()) {
    location.note = fmt::format("{}'s {} sent no command.{}{}", record.actor(call.grant->actor),
                                name(call.kind), location.note.empty() ? "" : " ", location.note);
  }
  return location;
}

}  // namespace

void locate_source(const model::Scenario& scenario, report::ViolationRun& run) {
  if (run.labels.empty()) return;
  if (scenario.application) {
    if (run.labels.front().label != check::Label::design_limit) show_collision(scenario, run);
    return;
  }

  run.location = locate_error(scenario, run);
  if (run.location.stack.empty()) {
    run.location = locate_command(scenario, run, run.explanation.command);
  }
  const check::Finding& finding = run.explanation.finding;
  if (run.location.stack.empty() && finding.is_bug()) {
    run.location = locate_harmed_call(scenario, run);
  }
  show_stuck_lock(scenario, run);
  if (run.location.is_background && finding.is(check::Cause::extended_by_non_owner) &&
      finding.call == check::LockCall::acquire && scenario.lock.options.watchdog) {
    run.labels.front().remedy += " Start the watchdog only after the acquire has succeeded.";
  }

  // Each line costs a replay, which only a bug is worth.
  if (std::ranges::count(run.labels, check::Label::bug, &check::LabelledCause::label) == 0) {
    return;
  }
  for (report::Transcript::Row& row : run.explanation.transcript.rows) {
    report::FaultyCommand command{.message = row.message, .is_in_call = row.is_in_call};
    if (row.is_wait) {
      command.blocked_at = row.at;
      command.process = run.history.setup.process_of(finding.first_actor);
    }
    const report::SourceLocation place = locate_command(scenario, run, command);
    if (place.stack.empty()) continue;
    const Frame& frame = place.stack[place.chosen];
    row.line =
        fmt::format("{}:{}", std::filesystem::path(frame.file).filename().string(), frame.line);
    if (row.is_faulty && place.is_background) row.line += ", in another thread or task";
  }
}

}  // namespace holdfast::replay
