// Generates callers as a stateful property test does: a caller draws any call that is allowed next.
// Durations are in proportion to the lock's TTL.
#pragma once

#include <cstdint>

#include "scenarios/src/plan/draw.h"
#include "scenarios/src/plan/subject.h"

namespace holdfast::plan {

// Returns contending callers that use the calls which the lock supports. It has no epilogue.
Workload random_workload(const Subject& subject, Draw& draw);

// Returns `workload` with the same steps, but random start times and durations.
Workload with_random_timing(Workload workload, std::int64_t ttl_ms, Draw& draw);

}  // namespace holdfast::plan
