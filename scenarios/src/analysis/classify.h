// Labels each violation as a bug, a weakness or a design limit.
//
// The label follows from the cause of each single witness, so a fault excuses only the violation
// that it caused. The decision uses the scenario and the history, and no reference lock.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/analysis/causes.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

struct Violation {
  check::Invariant invariant = check::Invariant::mutual_exclusion;
  Cause cause = Cause::pause;
  std::size_t witness = 0;  // An index into the invariant's witnesses.
  // The holder also worked past its lease, so the violation might occur without this cause.
  bool is_overdetermined = false;
  std::string error = {};  // For a library crash, a few words that tell it from other crashes.

  report::Label label() const { return label_of(cause); }
  bool is_bug() const { return label() == report::Label::bug; }
  bool is_limit() const { return label() == report::Label::design_limit; }
  std::string title() const;  // For example, "key-without-ttl" or "pause".
  std::string group() const;  // Adds the label, as in "bug-key-without-ttl" or "limit-pause".
  std::size_t severity_rank() const;  // Is lower for a better example of the group.
  report::LabelledCause labelled() const;
};

// Reverses Violation::title(). Returns nullopt for an unknown title.
std::optional<Cause> cause_of_title(std::string_view title);

// Returns the most severe violation of each group, in the order of `Cause`: bugs come first. If
// `only` is set, ignores the other invariants.
std::vector<Violation> classify(const model::Scenario& scenario, const history::History& history,
                                const check::CheckResult& result,
                                std::optional<check::Invariant> only = std::nullopt);

// Sets run.labels. The run must have its explanation.
void add_labels(const model::Scenario& scenario, report::ViolationRun& run);

// Explains `violation`, which classify() found in `run`, instead of the run's first one.
void explain_violation(const Violation& violation, report::ViolationRun& run);

}  // namespace holdfast::analysis
