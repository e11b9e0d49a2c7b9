// Explains why a lock key stayed longer than its owner needed it.
#pragma once

#include "reports/explain/chain.h"

namespace holdfast::report {

// Describes a violation of `key-left-behind` in one sentence.
Summary summarize_key_left_behind(const Record& record, const check::Finding& finding);

// Adds the keys that block a waiter or that should have been deleted, and why they stayed.
void trace_leftover_keys(Chain& chain, const Record& record, const check::Finding& finding);

}  // namespace holdfast::report
