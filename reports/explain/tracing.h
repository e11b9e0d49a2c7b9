// Building blocks for tracing a violation back from its finding to the faults that caused it.
#pragma once

#include "reports/check/checker.h"
#include "reports/check/record/record.h"
#include "reports/explain/chain.h"
#include "reports/explain/text.h"

namespace holdfast::report {

// Returns the first index after both the start of the violation and all of the finding's events.
EventIndex violation_index(const Record& record, const check::Finding& finding);

// Returns the node's last restart if the lock's restart delay had not passed at `now`, or else
// kNoEvent.
EventIndex recent_restart(const Record& record, const history::LockSetup& lock,
                          history::NodeId node, history::Nanos now);

// Says what had ended the grant by the time `at`: "its acquire had failed at 2.000 s". Returns ""
// if nothing had.
std::string ending_text(const Grant& grant, history::Nanos at);

// Adds the grant's acquire and the end of its lease. For a failed acquire, adds only the call.
void add_acquired(Chain& chain, const Record& record, const Grant& grant, int weight);
// Adds the acquires of two holders, the loss of the first holder's key, and any late write.
void trace_two_holders(Chain& chain, const Record& record, const check::Finding& finding,
                       int late_write_weight);
// Adds the acquire of the finding's first grant, and what had ended it by the violation.
void trace_client(Chain& chain, const Record& record, const check::Finding& finding);

}  // namespace holdfast::report
