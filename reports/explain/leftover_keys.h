// Explains why a lock key stayed longer than its owner needed it.
#pragma once

#include "reports/explain/chain.h"

namespace holdfast::report {

// Describes a violation of `leak` in one sentence.
Summary summarize_leak(const Record& record, const check::Witness& witness);

// Adds the keys that block a waiter or that should have been deleted, and why they stayed.
void trace_leftover_keys(Chain& chain, const Record& record, const check::Witness& witness);

}  // namespace holdfast::report
