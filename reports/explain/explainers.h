// How reports present the findings of each check. A check without a case in explainer() gets a
// general sentence.
#pragma once

#include <string_view>
#include <vector>

#include "reports/explain/chain.h"

namespace holdfast::report {

// Adds steps that led to the violation.
using Tracer = void (*)(Chain&, const Record&, const check::Finding&);

// The parties of a finding whose lanes the timeline picture highlights.
struct HighlightedLanes {
  bool first = true, second = false, node = false, resource = false;
};

struct Explainer {
  // Describes the violation in one sentence. The finding must have the events that its check
  // function adds.
  Summary (*summarize)(const Record&, const check::Finding&) = nullptr;
  std::vector<Tracer> tracers = {};
  HighlightedLanes lanes = {};
  std::string_view label = {};  // The label in the picture. Defaults to the check's harm.
  bool is_overlap = false;      // The finding is about several holders, or one that lost its key.
  int last_event_weight = weight::kViolation;  // The weight of the finding's last event.
};

Explainer explainer(check::Check check);

}  // namespace holdfast::report
