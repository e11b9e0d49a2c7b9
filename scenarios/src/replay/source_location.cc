#include "scenarios/src/replay/source_location.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <ranges>
#include <set>

#include "reports/diagnose/messages.h"
#include "reports/explain/transcript.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/replay/collision.h"
#include "scenarios/src/replay/error_location.h"
#include "scenarios/src/replay/stuck_lock.h"

namespace holdfast::replay {
namespace {

using external::Stack;
using history::Message;
using report::Frame;
using Row = report::Transcript::Row;

// A probe for a time also sees the events of the next nanosecond.
constexpr history::Nanos kJustBefore = 2;

std::vector<Stack> without(std::vector<Stack> stacks, std::vector<Stack> others) {
  std::ranges::sort(stacks);
  std::ranges::sort(others);
  std::vector<Stack> rest;
  std::ranges::set_difference(stacks, others, std::back_inserter(rest));
  return rest;
}

// Returns true if the frame's file has Lua code for Redis.
bool has_scripts(const Frame& frame) {
  static const RE2 call(R"((redis|server)\.p?call\s*\()", RE2::Latin1);
  return frame.file.starts_with('/') &&
         RE2::PartialMatch(model::read_text_file(frame.file).value_or(""), call);
}

// Returns true if the frame's own source has the command. Clients name their functions after
// commands, but not exactly: DEL is delete(), and PEXPIRE may be expire().
bool spells_out(const Frame& frame, const Message& command) {
  const std::string name = report::name_of(command);
  if (name == "script") return has_scripts(frame);
  const std::string start = name.substr(name.starts_with("PEX") ? 1 : 0, 3);
  return RE2::PartialMatch(source_line(frame), "(?i)[^a-z_]p?" + RE2::QuoteMeta(start));
}

// Returns, for example, "lock.py:21". A package's file keeps its path if that is short, because the
// user may have one of that name.
std::string place_text(const Frame& frame, const model::DriverSpec& driver) {
  constexpr std::size_t kLongestPath = 32;
  const std::string path = short_path(frame.file);
  const bool is_bare =
      is_users(frame, driver) || is_in_driver(frame, driver) || path.size() > kLongestPath;
  return fmt::format("{}:{}", is_bare ? path.substr(path.rfind('/') + 1) : path, frame.line);
}

// Collects the stacks of one run, and chooses the frames to show.
class RunStacks {
 public:
  RunStacks(const model::Scenario& scenario, const report::ViolationRun& run)
      : scenario_(scenario), run_(run), end_(run.explanation.finding.harmed_at()) {
    for (const Row& row : run.explanation.transcript.rows) end_ = std::max(end_, row.at);
  }

  // Replays the run to find the stack of the command with this index in History::messages.
  void add_command(std::size_t index) {
    const Message& command = run_.history.messages[index];
    if (!added_.insert(index).second) return;
    Frames frames = recorded_stack(command);
    external::StackProbe sending;
    if (frames.empty()) {
      sending = probe(command.client, command.sent, command.text.substr(0, command.text.find(' ')));
      frames = issuing_stack(without(sending.after, sending.before), command);
    }
    if (frames.empty() && command.answered >= 0 && !sending.after.empty()) {
      frames = issuing_stack(without(probe(command.client, command.answered - kJustBefore).after,
                                     probe(command.client, command.answered).after),
                             command);
    }
    if (!frames.empty()) stacks_[&command] = std::move(frames);
  }

  // Returns the frames to show for a command that was added. See shown().
  Frames of_command(std::size_t index, bool prefers_driver = false) const {
    const auto found = stacks_.find(&run_.history.messages[index]);
    if (found == stacks_.end()) return {};
    return shown(found->second, driver(found->first->client), found->first, prefers_driver);
  }

  // Likewise for the place at which the process's only call was waiting at the time `at`.
  Frames of_wait(history::ActorId process, history::Nanos at, bool prefers_driver = false) const {
    std::vector<Stack> calls = probe(process, at).after;
    std::erase_if(calls, [](const Stack& one) { return !one.in_call || one.frames.empty(); });
    const Frames frames = issuing_stack(calls, {.client = process});
    return frames.empty() ? frames : shown(frames, driver(process), nullptr, prefers_driver);
  }

  // Likewise for an error.
  Frames of_error(const history::Event& error) const {
    const Frames frames = stack_of_error(scenario_, run_.history, error);
    return frames.empty() ? frames : shown(frames, driver(error.actor), nullptr, false);
  }

  // Returns a row for the latest thread, task or timer that each caller has started at each line of
  // the lock, in the processes whose commands were added.
  std::vector<Row> background_rows() const {
    const history::Nanos harm = run_.explanation.finding.harmed_at();
    std::map<std::string, Row> rows;
    for (const auto& [process, records] : records_) {
      for (const external::BackgroundWork& work : records.background) {
        if (work.call != 0 || work.began > harm || work.frames.empty()) continue;
        const Frame& start = work.frames.front();
        if (!is_in_lock(start, driver(process))) continue;

        const std::string caller = run_.history.actors[work.caller == 0 ? process : work.caller];
        const std::string place = place_text(start, driver(process));
        Row& row = rows[caller + place] = {.at = work.began};
        row.text = fmt::format("{} starts a {} at {}", caller, work.kind, place);
        if (!work.ended || *work.ended > harm) continue;
        row.at = *work.ended;
        row.text = fmt::format("the {} that {} started at {} ends{}{}", work.kind, caller, place,
                               work.function.empty() ? "" : ", in ", work.function);
      }
    }
    const auto all = std::views::values(rows);
    return {all.begin(), all.end()};
  }

  // Returns the frames from the line that a reader needs outwards, or none if that is unknown. The
  // line is in the user's code. If that is only a driver, it is in the package that the driver
  // calls. `prefers_driver` applies if that package is the Redis client, which may include a lock.
  Frames shown(const Frames& frames, const model::DriverSpec& spec, const Message* command,
               bool prefers_driver) const {
    const auto is_driver = [&](const Frame& one) { return is_in_driver(one, spec); };
    const auto own = innermost_own(frames, spec);
    const auto from = [&](const auto& is_candidate) {
      const auto first = std::ranges::find_if(frames, is_candidate);
      const auto specific = std::find_if(first, frames.end(), [&](const Frame& one) {
        return is_candidate(one) && !sends_other_commands(one, command);
      });
      return Frames(specific == frames.end() ? first : specific, frames.end());
    };
    if (own != frames.end() && !is_driver(*own)) {
      return from([&](const Frame& one) { return is_users(one, spec) && !is_driver(one); });
    }
    if (own == frames.begin() || (own != frames.end() && has_lock_in_driver(spec))) {
      return from(is_driver);
    }

    const Frame& entry = own[-1];
    if (!is_redis_client(entry)) {
      return from([&](const Frame& one) { return package_of(one) == package_of(entry); });
    }
    if (prefers_driver && !spec.file.empty()) return from(is_driver);
    if (command != nullptr && !command->script.empty() &&
        std::any_of(frames.begin(), own, has_scripts)) {
      return from(has_scripts);
    }
    if (own == frames.end()) return {};
    return from([&](const Frame& one) { return one.file == entry.file; });
  }

  const model::DriverSpec& driver(history::ActorId client) const {
    return *driver_of(scenario_, scenario_.clients[client - 1U]);
  }

 private:
  static Frames::const_iterator innermost_own(const Frames& frames, const model::DriverSpec& spec) {
    return std::ranges::find_if(
        frames, [&](const Frame& one) { return is_users(one, spec) || is_in_driver(one, spec); });
  }

  external::StackProbe probe(history::ActorId process, history::Nanos at,
                             std::string command = {}) const {
    return probed(scenario_, run_.seed, {process, at, std::move(command)});
  }

  const external::StackProbe& records_of(history::ActorId process) {
    if (!records_.contains(process)) records_[process] = probe(process, end_);
    return records_[process];
  }

  // Returns no frames if the host has recorded none, or has not sent the command in the replay.
  Frames recorded_stack(const Message& command) {
    auto twins = std::count_if(run_.history.messages.data(), &command, [&](const Message& one) {
      return one.sent == command.sent && one.client == command.client && one.text == command.text;
    });
    for (const external::RecordedStack& one : records_of(command.client).commands) {
      if (one.at == command.sent && one.text == command.text && twins-- == 0) return one.frames;
    }
    return {};
  }

  // Returns the stack that leads deepest into the client, among those that reach the user's code.
  // The others belong to the same call, such as its timeout. Returns none if two senders remain.
  Frames issuing_stack(std::vector<Stack> stacks, const Message& command) const {
    const bool is_background = command.sender.work == history::SentBy::background;
    std::erase_if(stacks, [&](const Stack& one) {
      return one.frames.empty() || (is_background && one.in_call);
    });
    if (stacks.empty()) return {};

    const auto rank = [&](const Stack& one) {
      const auto own = innermost_own(one.frames, driver(command.client));
      return std::pair(own != one.frames.end(), own - one.frames.begin());
    };
    const Stack& best = *std::ranges::max_element(stacks, {}, rank);
    const auto is_rival = [&](const Stack& other) {
      const bool is_as_deep = rank(other) == rank(best) || other.frames[0] == best.frames[0];
      return is_as_deep && shown(other.frames, driver(command.client), &command, false) !=
                               shown(best.frames, driver(command.client), &command, false);
    };
    return std::ranges::any_of(stacks, is_rival) ? Frames() : best.frames;
  }

  // Returns true for a function that passes any command on, such as a wrapper for scripts.
  bool sends_other_commands(const Frame& frame, const Message* command) const {
    return command != nullptr && std::ranges::any_of(stacks_, [&](const auto& other) {
             return report::contains(other.second, frame) &&
                    std::pair(report::name_of(*other.first), other.first->script) !=
                        std::pair(report::name_of(*command), command->script);
           });
  }

  // Returns true if the frame is in the package that waits for the replies.
  bool is_redis_client(const Frame& frame) const {
    return std::ranges::any_of(stacks_, [&](const auto& one) {
      return package_of(one.second.front()) == package_of(frame);
    });
  }

  // Returns true for the user's code, and for a package whose lines are shown for commands.
  bool is_in_lock(const Frame& frame, const model::DriverSpec& spec) const {
    if (is_users(frame, spec) || is_in_driver(frame, spec)) return true;
    return !is_redis_client(frame) && std::ranges::any_of(stacks_, [&](const auto& one) {
      const Frames frames = shown(one.second, spec, one.first, false);
      return !frames.empty() && package_of(frames.front()) == package_of(frame);
    });
  }

  // Returns true if the driver's file issues commands itself, and does not only call a lock.
  bool has_lock_in_driver(const model::DriverSpec& spec) const {
    return std::ranges::any_of(stacks_, [&](const auto& one) {
      const auto own = innermost_own(one.second, spec);
      return own != one.second.end() && is_in_driver(*own, spec) && spells_out(*own, *one.first);
    });
  }

  const model::Scenario& scenario_;
  const report::ViolationRun& run_;
  history::Nanos end_;  // Of the rows that need stacks.
  std::set<std::size_t> added_;
  std::map<const Message*, Frames> stacks_;
  std::map<history::ActorId, external::StackProbe> records_;  // By process.
};

// Returns the line of the mistake: where the error was raised, where the caller was blocked, or
// where the faulty command was issued.
report::SourceLocation locate_mistake(const report::ViolationRun& run, const RunStacks& stacks) {
  const check::Finding& finding = run.explanation.finding;
  const report::FaultyCommand& faulty = run.explanation.command;
  const history::Event* const error = faulty.message ? nullptr : error_behind(run);
  if (const Frames frames = error ? stacks.of_error(*error) : Frames(); !frames.empty()) {
    report::SourceLocation location = describe_location(frames, stacks.driver(error->actor));
    location.shows_stack = true;
    return location;
  }

  if (faulty.blocked_at) {
    if (const Frames frames = stacks.of_wait(faulty.process, *faulty.blocked_at - kJustBefore);
        !frames.empty()) {
      report::SourceLocation location = describe_location(frames, stacks.driver(faulty.process));
      location.is_wait = true;
      return location;
    }
  }

  // An acquire that ignores a failure is wrong where it waited for the server, even to connect.
  const bool ignores_failure = finding.is(check::Cause::granted_without_reply);
  Frames frames;
  history::ActorId process = 0;
  if (faulty.message) {
    process = run.history.messages[*faulty.message].client;
    frames = stacks.of_command(*faulty.message, ignores_failure);
  } else if (ignores_failure && finding.event != check::kNoEvent) {
    const history::Event& returned = run.history.events[finding.event];
    process = run.history.setup.process_of(returned.actor);
    frames = stacks.of_wait(process, returned.at - kJustBefore, true);
  }
  return frames.empty() ? report::SourceLocation()
                        : describe_location(frames, stacks.driver(process));
}

// Returns the first frame and the next of the user's, as in "store.py:8, from lock.py:21".
std::string row_text(const Frames& frames, const model::DriverSpec& driver) {
  const auto text = [&](const Frame& frame) { return place_text(frame, driver); };
  const auto caller = std::find_if(frames.begin() + 1, frames.end(), [&](const Frame& one) {
    return is_users(one, driver) && !is_in_driver(one, driver) && text(one) != text(frames[0]);
  });
  return text(frames[0]) + (caller == frames.end() ? "" : ", from " + text(*caller));
}

void add_lines(report::ViolationRun& run, RunStacks& stacks) {
  for (const Row& row : run.explanation.transcript.rows) {
    if (row.message) stacks.add_command(*row.message);
  }
  for (Row& row : run.explanation.transcript.rows) {
    Frames frames;
    history::ActorId client = 0;
    if (row.is_wait) {
      client = run.history.setup.process_of(run.explanation.finding.first_actor);
      frames = stacks.of_wait(client, row.at - kJustBefore);
    } else if (row.message) {
      client = run.history.messages[*row.message].client;
      frames = stacks.of_command(*row.message);
    } else if (row.error != check::kNoEvent) {
      client = run.history.events[row.error].actor;
      frames = stacks.of_error(run.history.events[row.error]);
    }
    if (!frames.empty()) row.line = row_text(frames, stacks.driver(client));
  }
}

}  // namespace

void locate_source(const model::Scenario& scenario, report::ViolationRun& run) {
  if (run.labels.empty()) return;
  if (scenario.application) {
    if (run.labels.front().label != check::Label::design_limit) show_collision(scenario, run);
    return;
  }

  // A line may cost a replay, which only a bug is worth.
  const bool has_bug =
      std::ranges::count(run.labels, check::Label::bug, &check::LabelledCause::label) > 0;
  report::Explanation& explanation = run.explanation;
  RunStacks stacks(scenario, run);
  const std::optional<std::size_t> faulty = explanation.command.message;
  if (faulty) stacks.add_command(*faulty);
  for (const Row& row : explanation.transcript.rows) {
    if (!row.message || (!has_bug && !faulty)) continue;
    stacks.add_command(*row.message);
    if (!has_bug) break;  // One other command shows which functions only pass commands on.
  }
  run.location = locate_mistake(run, stacks);
  run.location.shows_stack |= !has_bug;

  const std::vector<Row> background = stacks.background_rows();
  if (has_bug && explanation.finding.is_bug() && !background.empty()) {
    explanation.transcript = report::transcribe(report::Record(run.history), &explanation.finding,
                                                explanation.command, background);
  }
  show_failed_comparison(scenario, run);
  show_stuck_lock(scenario, run);
  if (has_bug) add_lines(run, stacks);
}

}  // namespace holdfast::replay
