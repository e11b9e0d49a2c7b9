// Tells how a holder's key disappeared. Another client's SET NX can succeed only after that. Which
// of the losses is to blame, and why, comes from the chain's diagnosis.
#pragma once

#include <vector>

#include "reports/check/record/record.h"
#include "reports/explain/chain.h"
#include "reports/explain/text.h"

namespace holdfast::report {

// Adds the reasons why the grant's key was missing on `nodes` just before event `index`. The key
// may have expired, been deleted or overwritten, been lost in a restart, resync or failover, or
// never have reached the node.
void add_key_loss(Chain& chain, const Record& record, const Grant& grant,
                  const std::vector<history::NodeId>& nodes, EventIndex index);

}  // namespace holdfast::report
