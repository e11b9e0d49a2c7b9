// The options of `holdfast explore`.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "scenarios/cli/command_line.h"
#include "scenarios/explore/search.h"

namespace holdfast::cli {

struct ExploreOptions {
  explore::Subject subject;
  explore::SearchOptions search;
  std::optional<Duration> time;  // The budget, unless it is a number of runs.
  std::string out;
  bool strict = false;  // Design limits also set exit code 1.
  bool confirm_live = false;
};

// Returns the options and the parsed file, or an exit code after printing the help or an error.
std::variant<ExploreOptions, int> parse_explore_options(const Arguments& arguments, bool sharded);

}  // namespace holdfast::cli
