// Finds the times at which a holder is not backed, that is, has its key on fewer nodes than a
// quorum.
// - For each address, the node that counts is the one to which clients are currently directed.
// - A crashed node still counts, because no client can take the key from it. The key is lost only
//   when the node restarts without it or another node takes over the address.
// - If several clients use the same token, the key counts for the client that set it.
// - Changes at the same instant are applied together, so no gap has zero length.
#pragma once

#include <functional>

#include "reports/check/context.h"

namespace holdfast::check {

struct Unbacked {
  GrantIndex grant = 0;
  Moment since;               // The change that ended the quorum, or else the grant's acquire.
  Moment until;               // The change that restored the quorum, if one did.
  GrantIndex competitor = 0;  // Another grant whose key was on one of the nodes at the end, or 0.
  bool lost_all = false;      // At some time, no node had the grant's key.
};

// Calls `visit` for each gap within period(grant), for all successful outermost grants. A period
// must be empty or begin when the acquire returns. Returns false if all periods are empty.
bool find_unbacked(CheckContext& context, Interval (*period)(const Grant&),
                   const std::function<void(const Unbacked&)>& visit);

}  // namespace holdfast::check
