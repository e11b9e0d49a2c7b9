// The options of `holdfast explore`.
#pragma once

#include <optional>
#include <string>

#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/commands/explore/findings.h"

namespace holdfast::cli {

struct ExploreOptions {
  explore::Subject subject;
  explore::SearchOptions search;
  std::optional<Duration> time;  // The budget, unless it is a number of runs.
  std::string out;
  std::optional<explore::Baseline> baseline;
  bool strict = false;  // Design limits also set exit code 1.
  bool confirm_live = false;
};

// Returns the options and the parsed file. Throws Exit after printing the help or an error.
ExploreOptions parse_explore_options(const Arguments& arguments, Sharding& sharding);

}  // namespace holdfast::cli
