// What the files *_forms.cc have in common. Each has the forms of some rows.
#pragma once

#include <functional>
#include <vector>

#include "scenarios/src/suite/measure/form_record.h"

namespace holdfast::suite {

using Forms = std::vector<FaultForm>;
using Variants = std::vector<FaultVariant>;
using PlacedFaults = std::function<Faults(const Placement&)>;
using Target = FaultVariant::Target;

inline constexpr Phases kAtCommands = kInAcquire | kInRenewal | kInRelease;
inline constexpr Phases kBeforeCalls = kBeforeAcquire | kBeforeRenewal | kBeforeRelease;
inline constexpr Phases kWhileHolding = kGranted | kBeforeRenewal;
inline constexpr Phases kWhileWorking = kWhileHolding | kWriteAtRenewal | kBeforeWrite;

// client_forms.cc
Forms jobs();
Forms pauses();
Forms client_clocks();
Forms client_crashes();
Forms cancellations(const Stage& stage);

// link_forms.cc
Forms network_delays(const Stage& stage);
Forms partitions(const Stage& stage);
Forms outages(const Stage& stage);
Forms dropped_replies(const Stage& stage);

// server_forms.cc
Forms server_clocks(const Stage& stage);
Forms minority_outages(const Stage& stage);
Forms restarts(const Stage& stage, plan::Stop stop);
Forms evictions(const Stage& stage);
Forms slot_migrations(const Stage& stage);

// failover_forms.cc
Forms failovers(const Stage& stage);
Forms split_brains(const Stage& stage);
// A Cluster's master that resumes after a hang reads either its clients' commands first, or the
// news of its successor. The seed decides that. Returns `hang`, and for a Cluster also a variant in
// which the commands always come first.
Variants in_both_orders(const Stage& stage, const FaultVariant& hang);

// Returns where to begin a fault after which the masters return.
inline Phases before_return(const Stage& stage) {
  return kBeforeAcquire | kWhileHolding | (stage.can_fail_over() ? kWhileIdle : 0);
}

inline Forms only(const FaultVariant& variant) { return {{"", {variant}}}; }

// Returns a fault on the links from the victim to the masters, which lasts for its size if it has
// one.
inline PlacedFaults on_links(const Stage& stage, const model::Fault& effect) {
  return [&stage, effect](const Placement& at) {
    return stage.parts.on_masters(effect, at.victim, at.onset.when, at.length());
  };
}

}  // namespace holdfast::suite
