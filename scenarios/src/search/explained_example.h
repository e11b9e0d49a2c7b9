// A finding of a search, with all that a report says about it.
#pragma once

#include <string>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/search/search.h"

namespace holdfast::search {

struct ExplainedExample : Example {
  std::string name = {};  // Of the scenario and its file.
  // If false, `run` is empty.
  bool is_explained = false;
  bool has_extra_copy = false;  // See model::Load.
  std::vector<model::FaultSpec> faults = {};
  std::string harm = {};  // What the cause did to the user, such as "two holders".
  std::vector<check::Finding> symptoms = {};  // Other findings of the same mistake.
  std::string first_bug = {};                 // For a bug, see first_bug_of().
  plan::FileText text = {};                   // A scenario file with the violation.
  report::ViolationRun run = {};              // The history, its check result and the fixes.

  // The caller of make_findings() sets the fields below.
  std::string live = {};      // The result on real Redis.
  std::string accepted = {};  // Why the lock file accepts the finding, if it does.
  bool fails = false;         // The finding makes the command fail.

  // Returns the entries that "accept" needs for this finding and the bugs in `symptoms`.
  std::vector<std::string> ids() const;

  check::LabelledCause labelled() const {
    return is_explained ? run.labels.at(0) : finding.labelled();
  }
};

}  // namespace holdfast::search
