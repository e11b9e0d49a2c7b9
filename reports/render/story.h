// Tells a finding to a reader who does not know the scenario. All text is untrusted.
#pragma once

#include <string>

#include "reports/report.h"

namespace holdfast::report {

// Plain sentences. Without a violation, only `harm` is set.
struct Story {
  std::string harm;          // What went wrong.
  std::string trigger = {};  // The faults before it, and the mistake if there is one.
  std::string action = {};   // What to do.
};
Story story_of(const ViolationRun& run);

// Returns the versions of Holdfast, the servers and the drivers, and what real Redis did.
std::string provenance(const ScenarioResult& scenario, const ViolationRun& run);

// Returns the time of one of the explanation's steps, in enough digits to tell it from the others.
std::string step_time(const Explanation& why, const CausalStep& step);

// Returns the steps as a Mermaid sequence diagram, or "" if they involve no client or server.
std::string sequence_diagram(const ViolationRun& run);

}  // namespace holdfast::report
