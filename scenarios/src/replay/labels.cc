#include "scenarios/src/replay/labels.h"

#include <algorithm>

#include "scenarios/src/engine/classify.h"

namespace holdfast::replay {

using check::Cause;
using check::Check;
using check::Finding;
using engine::classify;

void add_labels(const model::Scenario& scenario, report::ViolationRun& run) {
  if (run.explanation.finding.events.empty()) return;
  const report::Record record(run.history);
  const Finding explained =
      engine::with_suffix(scenario, record, run.explanation.finding, run.redundant_faults);
  run.labels = {explained.labelled()};
  for (const Finding& other : classify(scenario, run.history, run.check_result)) {
    const auto known = std::ranges::find(run.labels, other.title(), &check::LabelledCause::name);
    if (known != run.labels.end()) {
      known->label = other.label();  // The same mistake may do harm elsewhere in the run.
    } else if (!other.is_limit() && !(other.is(Cause::breaks_after) && explained.is(other.cause))) {
      run.labels.push_back(other.labelled());
    }
  }

  // Work that outlasts the lease causes two holders without any fault or mistake. Name it as a
  // second cause, because the harm would remain after the first cause is fixed.
  Finding long_work;
  long_work.excuse = check::Excuse::long_work;
  const auto overlaps = classify(scenario, run.history, run.check_result, Check::mutual_exclusion);
  const bool is_second_cause = std::ranges::any_of(overlaps, [&](const Finding& one) {
    if (!one.is_overdetermined) return one.is(long_work.excuse);
    const report::Grant& holder = *record.grant(one.first_grant);
    const bool was_paused = record.next({history::Kind::process_paused, holder.actor},
                                        holder.called.event) < holder.section_end;
    return !was_paused && holder.section.end - holder.confirmed_at() > holder.lease;
  });
  const bool is_of_two_holders = explained.check <= Check::stale_write;
  if (is_second_cause && is_of_two_holders && !explained.is(long_work.excuse)) {
    run.labels.push_back(long_work.labelled());
  }
}

void explain_violation(const Finding& finding, report::ViolationRun& run) {
  // Move the finding to the front, because later replays look for the check's first finding.
  std::ranges::stable_partition(run.check_result[finding.check].findings,
                                [&](const Finding& one) { return one.events == finding.events; });
  run.redundant_faults.reset();
  run.explanation = report::explain(run.history, run.check_result, finding);
  run.labels = {finding.labelled()};
}

}  // namespace holdfast::replay
