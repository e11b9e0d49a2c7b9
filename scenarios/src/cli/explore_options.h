// The options of `holdfast explore` and `holdfast test`.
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
  bool keeps_going = false;  // Search on after a bug.
  explore::Depth depth = explore::Depth::mistakes;
  bool is_verbose = false;  // Print every finding in full.
  bool is_test = false;     // Replay the findings beside each file first, and save new ones there.
  std::string junit;        // Where to write a copy of junit.xml. May be empty.
};

// These return the options and the parsed files. They throw Exit after printing the help or an
// error.
ExploreOptions parse_explore_options(const Arguments& arguments, Sharding& sharding);
ExploreOptions parse_test_options(const Arguments& arguments);

}  // namespace holdfast::cli
