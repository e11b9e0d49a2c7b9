// The sink for a client's events. A simulated run appends them to the History. A live client writes
// each event to a pipe before it acts, so that SIGKILL cannot lose an event.
#pragma once

#include <cstdint>
#include <string_view>

#include <holdfast/time.h>

#include "reports/history/event.h"

namespace holdfast::workload {

class Recorder {
 public:
  virtual ~Recorder() = default;
  // Records the event and returns its true time. Fills in the time and actor, and converts the
  // resource and token, which may be empty, to ids.
  virtual history::Nanos record(history::Event event, std::string_view resource,
                                std::string_view token) = 0;
  // Converts a time on the client's monotonic clock to true time, using the clock's current rate.
  virtual history::Nanos true_time(Instant at) = 0;
  // Schedules a valid_until_reached event for when the client's clock reaches `at`, even if the
  // client is paused then. Replaces the grant's previously scheduled event.
  virtual void watch_valid_until(history::GrantId grant, std::string_view resource, Instant at) = 0;
  virtual void forget_valid_until(history::GrantId grant) = 0;
  // Marks the start or end of a `work` step, which a pause would prolong.
  virtual void set_working(bool /*working*/) {}
  // Returns the total time for which the process has been paused, by its own clock.
  virtual Duration paused_time() = 0;
};

// Returns an id that identifies an acquire call across all clients and incarnations of a run.
constexpr history::GrantId grant_id(history::ActorId actor, std::uint32_t incarnation,
                                    std::uint64_t acquisition) {
  return (static_cast<history::GrantId>(actor) << 24) | ((incarnation & 0xFU) << 20) |
         static_cast<history::GrantId>(acquisition & 0xFFFFFU);
}
constexpr history::ActorId actor_of(history::GrantId grant) {
  return static_cast<history::ActorId>(grant >> 24);
}

}  // namespace holdfast::workload
