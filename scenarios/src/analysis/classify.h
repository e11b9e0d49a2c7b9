// Lists the distinct problems of a run, each with its label: bug, weakness or design limit.
// reports/explain/diagnosis/ finds the cause of each single witness.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

struct Violation {
  check::Invariant invariant = check::Invariant::mutual_exclusion;
  std::size_t witness = 0;  // An index into the invariant's witnesses.
  report::Diagnosis diagnosis = {};
  // For a library crash, a few words that tell it from other crashes. For breaks-after, the faults.
  std::string error = {};

  report::Topic topic() const { return diagnosis.topic(); }
  std::string_view reason() const { return report::info(topic()).reason; }
  report::Label label() const { return diagnosis.label; }
  bool is_bug() const { return label() == report::Label::bug; }
  bool is_limit() const { return label() == report::Label::design_limit; }

  // Returns the name of the topic. A cause in another call than its usual one is another mistake,
  // so that call follows: "key-without-ttl", "deleted-by-owner-in-renewal".
  std::string title() const;
  std::string group() const;  // Adds the label, as in "bug-key-without-ttl" or "limit-pause".
  std::size_t severity_rank() const;  // Is lower for a better example of the group.
  report::LabelledCause labelled() const;
};

// Reverses Violation::title(). Returns nullopt for an unknown title.
std::optional<report::Topic> topic_of_title(std::string_view title);

// Returns a violation of `invariant` that has only what its group() tells, or nullopt if there is
// no such group.
std::optional<Violation> violation_of_group(std::string_view group, check::Invariant invariant);

// Returns the most severe violation of each title, bugs first. If `only` is set, ignores the other
// invariants.
std::vector<Violation> classify(const model::Scenario& scenario, const history::History& history,
                                const check::CheckResult& result,
                                std::optional<check::Invariant> only = std::nullopt);

// Sets run.labels to the explained violation, followed by the run's other bugs and weaknesses.
// The run must have its explanation.
void add_labels(const model::Scenario& scenario, report::ViolationRun& run);

// Explains `violation`, which classify() found in `run`, instead of the run's first one.
void explain_violation(const Violation& violation, report::ViolationRun& run);

}  // namespace holdfast::analysis
