// Decides whether a client left its key behind without even trying to remove it.
//
// The evidence is what the client sent from the write until the key was overdue. A protocol records
// each cleanup. For a driver, the simulator records every request. A driver counts as having tried
// if it removed the key later, or if one of its requests after the write:
// - to the key's node, or to a node that may be needed to find it, was lost, slow or answered with
//   an error. A WAIT may take long;
// - overtook the write, or may be a reconnect after an unanswered write; or
// - to another of the lock's addresses was still unanswered, so that this node may have been next.
//
// A refused or reset connection leaves no request, so such a fault is an excuse by itself. So is a
// change of roles, a fault in the client's process, and a link that stays down for the key's life.
// The key of a successful attempt counts only if its write was prompt and its release succeeded,
// because a holder may skip the release of a lease that it believes to be over.
#pragma once

#include <cstdint>

#include "reports/check/context.h"

namespace holdfast::check {

enum class Neglect : std::uint8_t {
  none,          // The client tried, could not try, or the history does not say.
  possible_key,  // It may not have seen the reply to its write.
  known_key,     // It saw its write succeed. Only the messages of a driver can show that.
};

// The key's grant must be finished, and the key must still exist at `due`.
Neglect find_neglect(CheckContext& context, const StoredKey& key, Nanos due);

}  // namespace holdfast::check
