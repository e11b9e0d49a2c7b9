// Decides which of the keys that a lock's clients write store the lock. The others are bookkeeping:
// fencing counters, queues of waiters, wake-up lists and notes about the holder. Those may outlive
// a release, and any client may change them.
#pragma once

#include <vector>

#include "reports/history/event.h"

namespace holdfast::worlds {

// How the clients used one key in a run.
struct KeyUse {
  bool released = false;     // A client removed a holder's part of the key after the acquire.
  bool has_owner = false;    // It stored something other than a count.
  bool expires = false;      // A client gave it a TTL or a timestamp.
  bool outlasts = false;     // Its TTL was much longer than the lease.
  bool overwritten = false;  // A client overwrote another's unexpired part.
  bool blocks = false;       // An attempt changed nothing, and this was the only key in its way.
};

// Returns the keys among `written` that store the lock. `written` lists what one successful acquire
// left on the servers, as indices into `uses`. The result is empty only if `written` is.
std::vector<history::ResourceId> lock_keys_among(const std::vector<history::ResourceId>& written,
                                                 const std::vector<KeyUse>& uses);

}  // namespace holdfast::worlds
