// Counts the commands that a client sends for a lock without a pause. The checker uses the count to
// report a busy loop, and the simulator to end a run that has one. thresholds.h has the limits.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <tuple>

#include "reports/check/thresholds.h"

namespace holdfast::check {

// The commands that one process has sent for one lock to one node in quick succession. A pause
// between two commands, or a new call by one of the process's clients, starts a new streak.
struct CommandStreak {
  Nanos first = 0, last = -1;  // When the first and the last command ran.
  std::size_t commands = 0;
};

class CommandStreaks {
 public:
  explicit CommandStreaks(const history::Setup& setup) : setup_(setup) {
    // All callers of one process may poll at the scenario's retry interval. Shorten the gap that
    // ends a streak, so that their combined polling does not count as a busy loop.
    const auto callers = static_cast<Nanos>(setup.callers.size() + 1);
    for (const history::LockSetup& lock : setup.locks) {
      longest_gap_ = std::min(longest_gap_, lock.poll / (kPolls * callers));
    }
  }

  // Call this for each event, in order. Returns the streak that the event continues, or an empty
  // streak if there is none.
  CommandStreak add(const history::Event& event) {
    using enum history::Kind;
    const history::ActorId process = setup_.process_of(event.actor);
    if (event.is(acquire_called, renewal_sent, held_called, release_called)) {
      std::erase_if(streaks_,
                    [process](const auto& one) { return std::get<0>(one.first) == process; });
    }
    if (!event.is(command_executed) || setup_.driver_of(event.actor) == nullptr) return {};

    // A command has one event for each of its keys.
    CommandStreak& streak = streaks_[{process, event.node, event.resource}];
    if (event.at == streak.last) return {};
    if (streak.last < 0 || event.at - streak.last > longest_gap_) streak = {.first = event.at};
    streak.last = event.at;
    ++streak.commands;
    return streak;
  }

 private:
  const history::Setup& setup_;
  Nanos longest_gap_ = kBusyGap;
  std::map<std::tuple<history::ActorId, history::NodeId, history::ResourceId>, CommandStreak>
      streaks_;
};

}  // namespace holdfast::check
