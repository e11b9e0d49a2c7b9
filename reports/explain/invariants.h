// Everything that reports know about individual invariants. A new invariant needs one case in
// explainer().
#pragma once

#include <string_view>
#include <vector>

#include "reports/explain/chain.h"

namespace holdfast::report {

// Adds steps that led to the violation.
using Tracer = void (*)(Chain&, const Record&, const check::Witness&);

// The parties of a witness whose lanes the timeline picture highlights.
struct HighlightedLanes {
  bool first = true, second = false, node = false, resource = false;
};

struct Explainer {
  // Describes the violation in one sentence. The witness must have the events that the invariant's
  // check adds.
  Summary (*summarize)(const Record&, const check::Witness&) = nullptr;
  std::vector<Tracer> tracers = {};
  HighlightedLanes lanes = {};
  std::string_view label = {};  // The label in the picture. Defaults to the invariant's name.
  bool has_blame = false;       // True if the run's check::Blame applies to this invariant.
  int last_event_weight = weight::kViolation;  // The weight of the witness's last event.
};

Explainer explainer(check::Invariant invariant);

}  // namespace holdfast::report
