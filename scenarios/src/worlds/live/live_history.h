// LiveHistory merges the events from client processes, MONITOR connections and the runner into one
// History, ordered by host time.
#pragma once

#include <vector>

#include <holdfast/time.h>

#include "reports/history/history.h"
#include "scenarios/src/worlds/live/client/client_protocol.h"

namespace holdfast::live {

class LiveHistory {
 public:
  // `history` must already contain its names and setup. Event times are relative to `start`.
  LiveHistory(history::History& history, Instant start) : history_(history), start_(start) {}

  // Adds an event that happened at host time `at`.
  void add(Instant at, history::Event event, std::string_view note = {});
  // Adds an event reported by a client process.
  void add(history::ActorId actor, const ClientLine& line);
  // Adds a command that a server ran. Keeps only the first sim::MessageLog::kCapacity.
  void add(history::Message command);

  history::Nanos since_start(Instant at) const { return (at - start_).count(); }

  // Sorts the events into the history, adding valid_until_reached events and a final run_ended.
  void finish(Instant end, history::RunEnd how);

 private:
  void emit_validity_ends();

  history::History& history_;
  Instant start_;
  std::vector<history::Event> events_;  // In order of arrival.
};

}  // namespace holdfast::live
