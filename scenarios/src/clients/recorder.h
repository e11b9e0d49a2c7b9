// The sink for the events of a client process. A simulated run appends them to the History. A live
// client writes each event to a pipe before it acts, so that SIGKILL cannot lose an event.
#pragma once

#include <cstdint>
#include <string_view>

#include <holdfast/time.h>

#include "reports/history/event.h"

namespace holdfast::clients {

class Recorder {
 public:
  virtual ~Recorder() = default;
  // Records the event and returns its true time. Fills in the time and the actor (see caller_of()),
  // and converts the resource and token, which may be empty, to ids. `note` is an error text, or
  // empty.
  virtual history::Nanos record_with_note(history::Event event, std::string_view resource,
                                          std::string_view token, std::string_view note) = 0;
  history::Nanos record(history::Event event, std::string_view resource, std::string_view token) {
    return record_with_note(event, resource, token, {});
  }
  // Charges one iteration of a `repeat` step to the run's budget. Returns false if the budget is
  // exhausted. The client must then suspend, so that the run can end.
  virtual bool count_iteration(bool /*took_time*/) { return true; }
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
// The counts must be below 2^23 and 2^24, which would take gigabytes of history to reach.
inline history::GrantId grant_id(history::ActorId actor, std::uint32_t incarnation,
                                 std::uint64_t acquisition) {
  HOLDFAST_CHECK(incarnation < 1U << 23 && acquisition < 1U << 24);
  return history::GrantId{incarnation} << 40 | acquisition << 16 | actor;
}
constexpr history::ActorId actor_of(history::GrantId grant) {
  return static_cast<history::ActorId>(grant);
}
// Returns the client that an event of `process` belongs to: its actor, or else that of its grant.
constexpr history::ActorId caller_of(const history::Event& event, history::ActorId process) {
  if (event.actor != 0) return event.actor;
  return event.grant != 0 ? actor_of(event.grant) : process;
}

}  // namespace holdfast::clients
