// The menu: the faults to try at each site.
#pragma once

#include <array>
#include <cstdint>

#include "scenarios/src/plan/sites.h"
#include "scenarios/src/plan/trial_parts.h"

namespace holdfast::plan {

// The first six expose most mistakes.
enum class MenuFault : std::uint8_t {
  slow_reply,
  long_pause,
  late_reply,
  short_pause,
  late_request,
  restart,
  release_now,
  crash,
  error,
  one_error,
  dropped_reply,
  eviction,
  cancel,
};
inline constexpr std::array kMenuNames{
    "slow reply",    "long pause",  "late reply", "short pause", "late request",
    "restart",       "release now", "crash",      "error",       "one error",
    "dropped reply", "eviction",    "cancel",
};

// Lengths in percent of the TTL. A long fault outlasts the key by 30 %, during which a waiter takes
// the lock. That waiter works for at least 90 %, so it still holds the lock when the fault ends. A
// short fault ends before the key expires.
inline constexpr int kLongFault = 130, kShortFault = 50, kContendersWork = 90;

// Returns the faults of a menu entry at a site, or none if the entry does not apply there.
Faults faults_at(TrialParts parts, const Site& site, MenuFault entry);

}  // namespace holdfast::plan
