// Who waited for a lock, for how long, and against whom.
#pragma once

#include "reports/check/context.h"

namespace holdfast::check {

// Returns the interval in which the grant's client waits for or holds the lock.
Interval active_interval(const Timeline& timeline, const Grant& grant);

// Returns true if the acquire waited longer than longest_stall(), and then failed or was still
// waiting when the run ended.
bool has_starved(const Timeline& timeline, const Grant& grant);

// Returns true if an owner other than `except` has an interval in `index` that overlaps `wanted`
// and conflicts with the grant `asking`. Two readers do not conflict. `place` is a lock or a
// resource. `index` must list readers under key_of(place, 1), and all others under key_of(place,
// 0).
inline bool has_rival(const OverlapIndex& index, std::uint16_t place, const Grant& asking,
                      Interval wanted, std::uint64_t except) {
  return index.overlaps(OverlapIndex::key_of(place, 0), wanted, except) ||
         (!asking.reads && index.overlaps(OverlapIndex::key_of(place, 1), wanted, except));
}

// Sets CheckResult::grants and contended_grants. A grant is contended if another client waits for
// or holds the same lock at any time during the grant's active_interval(). Readers do not
// contend with each other. A semaphore needs more such clients at once than it has permits.
void count_grants(CheckContext& context);

// Sets CheckResult::unserved, ordered by client and then by lock, and CheckResult::starved.
void find_unserved(CheckContext& context);

}  // namespace holdfast::check
