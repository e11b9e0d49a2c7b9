// Names the ways in which an application uses a lock wrongly.
//
// An *update* is a committed write, with the last read of that table by the same request. A lock
// must be held from that read until the commit. The network does not show whether the read feeds
// the write, so a gap is only a lead. Only a failed check or a repeated job shows harm.
//
// No pattern and no pair involves a request whose calls are a guess. No pattern calls a key a lock
// unless it is known to be one.
#pragma once

#include <optional>

#include "scenarios/src/traffic/traffic.h"

namespace holdfast::traffic {

// One request's part in a misuse: an update, or a single call such as a job's line.
struct Work {
  const Call *read = nullptr, *write = nullptr;
  const Span* lock = nullptr;  // The lock that should have protected the work, if any.

  Nanos end() const { return (write->commit != nullptr ? write->commit : write)->done; }
};

struct Misuse {
  history::Pattern pattern = history::Pattern::none;
  const Call* culprit = nullptr;         // Null if no call is known to be at fault.
  std::string detail = {};               // A sentence with the key and the table.
  std::vector<Work> parts = {};          // Of the requests that are involved.
  std::vector<const Call*> writes = {};  // Of a repeated job: the last writes to its own keys.
  bool has_lost_update = false;  // Of a lead: two requests gave a counter the same new value.
};

// Returns the first update of each form that reaches beyond its lock at either end. These may rest
// on guesses, so they must only guide a search.
std::vector<Work> find_gaps(const Traffic& traffic);

// Returns the table or the keys that the call has changed for good.
std::set<std::string> changed_by(const Call& call);

// Returns the first example of each pattern of misuse. After faults, even a correct program has
// unprotected gaps, so then only the unlock of another's key counts.
std::vector<Misuse> find_leads(const Traffic& traffic, bool had_faults);

// Returns the two requests that best explain wrong data or a repeated job. They have a pattern only
// if both worked on the same state. If no two are known to have collided, the result has no calls.
std::optional<Misuse> find_collision(const Traffic& traffic);

// Returns the calls of the misuse's requests that a reader needs, in the order of sending.
std::vector<const Call*> calls_of(const Misuse& misuse);

}  // namespace holdfast::traffic
