// identify(): asks the server at the other end of a connection who it is, once a second at most.
#pragma once

#include <cstddef>
#include <memory>

#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/lock/hold.h"
#include "lockcore/src/redis/link.h"

namespace holdfast {

// Whether it is known now, in nodes->servers, who answers on this connection of `node`: at once
// when it was asked lately, else by INFO until `deadline`, once for all who ask. A server that may
// not or will not answer INFO is known as one that refuses. When another server than before is
// found, the locks that were confirmed by the earlier one are told.
Task<bool> identify(std::shared_ptr<ClientContext> nodes, std::size_t node,
                    std::shared_ptr<Link> link, Instant deadline);

}  // namespace holdfast
