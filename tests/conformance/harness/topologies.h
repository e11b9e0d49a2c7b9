// The server topologies that the cases use.
#pragma once

#include "tests/conformance/harness/case.h"

namespace holdfast::conformance {

inline constexpr NodePlan kN1{"n1"}, kR1{"r1", "n1"}, kR2{"r2", "n1"};

// One master with a frozen clock and without active expiry.
inline constexpr Topology kFrozen{{kN1}, WallClock::frozen, false, false};
// One master with a running clock.
inline constexpr Topology kRunning{{kN1}};
inline constexpr Topology kReplica{{kN1, kR1}};
inline constexpr Topology kReplicas{{kN1, kR1, kR2}};
inline constexpr Topology kFrozenReplica{{kN1, kR1}, WallClock::frozen, false, false};
// Two independent masters, n1 and r1.
inline constexpr Topology kTwoMasters{{kN1, NodePlan{"r1"}}};
inline constexpr Topology kLinked{{kN1}, WallClock::runs, true};

constexpr Topology persistent(Persistence persistence, WallClock clock = WallClock::runs) {
  return {{NodePlan{"n1", "", persistence}}, clock};
}

// Returns the master n1 with the replicas r1 and r2, and three Sentinels that prefer r1.
constexpr Topology with_sentinels(SentinelPlan sentinels) {
  constexpr NodePlan kPreferred{"r1", "n1", Persistence::none, 1};
  return {{kN1, kPreferred, kR2}, WallClock::runs, false, true, sentinels};
}
// Returns a cluster of three masters, in which r1 replicates n1. Key b (slot 3300) is on n1, key c
// (slot 7365) on n2 and key a (slot 15495) on n3.
constexpr Topology cluster(Duration node_timeout) {
  return {
      {kN1, NodePlan{"n2"}, NodePlan{"n3"}, kR1}, WallClock::runs, false, true, {}, node_timeout};
}

}  // namespace holdfast::conformance
