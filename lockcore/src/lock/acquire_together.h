// acquire_together(): several locks of one instance by one script, all or none.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "lockcore/src/lock/lease_state.h"

namespace holdfast {

struct Together {
  AcquireOutcome outcome = AcquireOutcome::invalid;
  std::vector<std::shared_ptr<Lease>> leases = {};
  std::string text = {};
  std::string failed_key = {};  // taken: which one is
};

// One instance, whose age does not matter.
bool can_take_together(const LockOptions& options, std::size_t nodes);

// `keys` differ. As LockClient::acquire, for all of them; may have acquired leases of which some
// have ended meanwhile.
Task<Together> acquire_together(std::shared_ptr<ClientContext> client,
                                std::vector<std::string> keys, LockOptions options,
                                std::stop_token stop, AttemptListener* listener);

}  // namespace holdfast
