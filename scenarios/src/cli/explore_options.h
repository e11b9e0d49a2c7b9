// The options of `holdfast explore`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/commands/explore/baseline.h"

namespace holdfast::cli {

struct ExploreOptions {
  std::vector<explore::Subject> subjects;
  explore::SearchOptions search;
  // The budget of each subject, unless it is a number of runs.
  std::optional<Duration> time, time_with_drivers;
  bool finishes_plan = false;  // That time limits only the random runs.
  std::string out;
  std::optional<explore::Baseline> baseline;
  bool strict = false;  // Design limits also set exit code 1.
  bool confirm_live = false;
  bool explain = false;  // Test fixes for bugs, too.
};

// Returns the options and the parsed files. Throws Exit after printing the help or an error.
ExploreOptions parse_explore_options(const Arguments& arguments, Sharding& sharding);

}  // namespace holdfast::cli
