// Repair: setting the key again on a node that has lost it while the lock is held.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "lockcore/src/lock/hold.h"

namespace holdfast {

// `node` has answered renewal `round` that the key is absent, and Hold::may_repair(round). In the
// client's scope; nobody waits for it. The node does not count before Continuity says so.
void repair(const std::shared_ptr<Hold>& hold, std::size_t node, std::uint64_t round);

}  // namespace holdfast
