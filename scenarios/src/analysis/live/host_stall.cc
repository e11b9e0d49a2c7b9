#include "scenarios/src/analysis/live/host_stall.h"

#include "scenarios/src/analysis/expectations.h"

namespace holdfast::analysis {

bool may_be_caused_by_stall(Duration stall, const model::Scenario& scenario,
                            const check::CheckResult& check_result) {
  using check::Invariant;
  bool has_unexpected = false;
  for (const Invariant invariant : check::kBySeverity) {
    const check::Finding& finding = check_result[invariant];
    if (finding.state != check::State::violated) continue;
    if (analysis::is_expected(scenario, check_result, invariant)) continue;
    has_unexpected = true;

    // These invariants do not depend on timing.
    if (invariant == Invariant::non_owner_write || invariant == Invariant::zombie_renewal ||
        invariant == Invariant::token_order) {
      return false;
    }

    for (const check::Witness& one : finding.witnesses) {
      if (one.overlap.end - one.overlap.begin > stall.count()) return false;
    }
  }
  return has_unexpected;
}

}  // namespace holdfast::analysis
