// Decides whether the clocks were wrong by enough to explain a gap between two times.
//
// A clock's error is the sum of its steps and of its drift over time. A later correction does not
// cancel it, because keys may have been written in between. The result names the mildest cause
// that covers the gap: drift and the servers' clocks come first, and the steps of a client's wall
// clock count only if those are not enough.
#pragma once

#include <cstdint>
#include <optional>

#include "reports/explain/diagnosis/diagnosis.h"
#include "reports/explain/record.h"

namespace holdfast::report {

// A duration that a client, a server or both measured.
struct MeasuredTime {
  check::Interval time;
  history::ActorId client = 0;  // Its clock counts where it fell behind. 0 means no client.
  history::NodeId server = 0;   // Its clock counts where it ran ahead. 0 means no server.
  // Later changes of the clocks are ignored, as for a deadline that this event computed.
  EventIndex known_before = kNoEvent;
};

// Returns a diagnosis if the errors that arose during the measurement cover `gap`. A drift
// that the client's lock claims to tolerate is no excuse.
std::optional<Diagnosis> blame_elapsed_time(const Record& record, const MeasuredTime& measured,
                                            history::Nanos gap);

enum class Clocks : std::uint8_t { of_clients, of_clients_and_servers };

// Returns a diagnosis if the clocks that a lock may compare had moved apart by `gap` at the time
// `at`. That misleads only a lock with timestamps or absolute expiry times, so it is a guess.
std::optional<Diagnosis> blame_timestamps(const Record& record, Clocks clocks, history::Nanos at,
                                          history::Nanos gap, EventIndex known_before = kNoEvent);

}  // namespace holdfast::report
