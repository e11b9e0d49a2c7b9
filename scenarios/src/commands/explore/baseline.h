// The findings that the user has accepted. See scenarios/docs/explore.md.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/commands/explore/findings.h"

namespace holdfast::explore {

class Baseline {
 public:
  // Adds the scenarios in `folder` and its subfolders. Returns an error message, or "".
  std::string read(const std::string& folder);

  // Returns nullopt if the baseline accepts the finding. Otherwise returns how it is worse than the
  // accepted one with its name, as in "needs 0 faults instead of 1", or that there is none.
  std::optional<std::string> objection(const Finding& finding) const;

 private:
  struct Known {
    std::vector<check::Invariant> violated;
    std::size_t faults = 0;
    std::string command;  // As in report::FaultyCommand::guarded_id(). May be empty.
  };
  std::multimap<std::string, Known> known_;  // By name.
};

}  // namespace holdfast::explore
