// Asks Redis who holds a lock. The answer may be out of date when it arrives, and the nodes are not
// checked for restarts or their role. Use it for monitoring, never in place of acquiring the lock.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <holdfast/lock_client.h>

namespace holdfast {

struct Holder {
  // Identifies one acquisition; see holder_id(). If another library holds the lock, this is the
  // value of the key, or "" if the key is not a string.
  std::string id;
  // The time until too few nodes store the key, unless it is renewed. Unset if it never expires.
  std::optional<Duration> ttl = {};
};

struct HolderResult {
  std::optional<Holder> holder = {};  // Unset if nobody holds the lock, or if there is an error.
  std::string error = {};  // Not empty if the arguments are invalid or too few nodes replied.
};

// Returns the Holder::id of the lease whose Lease::token() is `token`.
std::string_view holder_id(std::string_view token);

// Returns the holder whose key is on a majority of the nodes. Waits until every node has replied,
// for at most `timeout`, which must be positive. `client` must outlive the call.
Task<HolderResult> find_holder(LockClient& client, std::string key, Duration timeout);

}  // namespace holdfast
