// Answers questions about a violation that its history cannot, by simulating a variant of the run.
#pragma once

#include "reports/explain/record.h"
#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

// Returns the faults and initial clock errors without which `run` still has the same primary
// violation of `invariant`, with a diagnosis that is no milder. Returns nullopt if that takes too
// many replays.
// - If either of two faults would suffice, the later one is redundant.
// - Faults with the same kind and trigger are removed or kept together.
// - A master's crash or pause is kept if the promotion of its replica is kept.
// - Faults injected after the violation began are never listed.
report::RedundantFaults redundant_faults(const model::Scenario& scenario,
                                         const report::ViolationRun& run,
                                         check::Invariant invariant);

// One violation in a run of a scenario. The functions below do nothing unless it was simulated.
struct Observed {
  const model::Scenario& scenario;
  const report::Record& record;
  check::Invariant invariant;
  const check::Witness& witness;
};

// If `diagnosis` is a guess, replays the run without the faults that it blames. If the violation
// remains, takes over the replay's diagnosis.
void test_guess(const Observed& observed, report::Diagnosis& diagnosis);

// If `diagnosis` is about a waiter that was still stalled when its wait ended, lets it wait for
// check::kLongestRecovery more. Changes the diagnosis if the waiter then recovers by itself.
void await_recovery(const Observed& observed, report::Diagnosis& diagnosis);

}  // namespace holdfast::analysis
