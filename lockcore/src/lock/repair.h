// Restores the key of a held lock on a node that has lost it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "lockcore/src/lock/lease_state.h"

namespace holdfast {

// Restores the key in the background after `node` reported it missing in renewal `round`. Requires
// LeaseState::may_repair(round). Continuity decides when the node votes again.
void repair(const std::shared_ptr<LeaseState>& lease, std::size_t node, std::uint64_t round);

}  // namespace holdfast
