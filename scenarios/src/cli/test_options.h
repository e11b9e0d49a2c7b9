// The options of `holdfast test`.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/cli/print.h"
#include "scenarios/src/search/findings.h"
#include "scenarios/src/suite/measure/rows.h"

namespace holdfast::cli {

struct TestOptions {
  std::vector<plan::Subject> subjects;
  // For each subject, what suite::search_without_waiting() has found. It then has no shortcuts.
  std::vector<std::optional<search::SearchResult>> immediate_bugs;
  std::string finding;  // If set, only this saved finding of the one subject is replayed.
  // If set, only these rows of the table are measured, or all if it is empty. There is no search.
  std::optional<std::set<suite::Row>> rows;
  search::SearchOptions search;
  std::string search_words;      // The options that repeat this search, each after a space.
  std::optional<Duration> time;  // The budget of each subject, unless it is a number of runs.
  bool confirm_live = false;
  bool updates_baseline = false;
  std::optional<unsigned> live_jobs;  // The value of --jobs, if it was given.
  search::Depth depth = search::Depth::mistakes;
  bool is_verbose = false;  // Print every finding in full.
  std::string out;
  std::string save_in;  // The folder for each NAME.findings. If empty, that of the lock file.
  std::string junit;    // Where to write a copy of junit.xml. May be empty.
};

// Returns the options and the parsed files. Throws Exit after printing the help or an error.
// Parsing simulates a few runs.
TestOptions parse_test_options(const Arguments& arguments, Sharding& sharding);

}  // namespace holdfast::cli
