// Finds the writes that a lock library makes when it has no reason to.
#pragma once

#include <vector>

#include "reports/check/context.h"

namespace holdfast::check {

// Returns the spans that were opened by a stray write: one that creates or prolongs a key, and that
// an undisturbed client sent more than 250 ms after its process's last call or lease on the
// lock had ended. A disturbed client may send queued commands late. A write without a known
// connection has no send time, and is never stray.
std::vector<KeySpanIndex> find_stray_writes(CheckContext& context);

}  // namespace holdfast::check
