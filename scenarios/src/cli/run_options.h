// The options of `holdfast run`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/worlds/live/network/server_address.h"

namespace holdfast::cli {

struct RunOptions {
  std::vector<std::string> files;                     // The scenarios.
  std::map<std::string, std::string> overrides = {};  // From --set.
  bool sim = true;
  bool live = false;
  std::optional<std::uint64_t> seeds = {};  // Defaults to Scenario::seeds, or 1 for live runs.
  std::uint64_t seed = 1;                   // The first seed.
  std::optional<unsigned> jobs = {};        // Defaults to one per core, or 3 for live runs.
  std::string out = {};                     // The report folder.
  std::string junit = {};
  std::string json = {};
  std::vector<Endpoint> redis = {};              // Existing servers for live runs.
  std::string redis_server = {};                 // The server program for live runs.
  std::optional<double> scale = {};              // Overrides the scenario's live_scale.
  std::optional<std::uint64_t> max_events = {};  // Overrides Scenario::max_events.
  bool explain = false;
  bool trace = false;
};

// Returns the options. Throws Exit after printing the help text or an error.
RunOptions parse_run_options(const Arguments& arguments, Sharding& sharding);

}  // namespace holdfast::cli
