// The findings that `holdfast test` keeps beside a lock file: those of src/mylock.json are in
// src/mylock.findings/. Each is a scenario, whose clients and faults are replayed against the lock
// and servers that the file has now.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/commands/explore/findings.h"

namespace holdfast::explore {

struct SavedFindings {
  // Reads the folder, which need not exist.
  explicit SavedFindings(const Subject& subject);

  // Returns the bugs of the replays that the lock file does not accept.
  SearchResult failing_replays(const SearchOptions& options) const;
  // Returns the saved file from which a finding of failing_replays() comes, or "" if that file
  // had another cause.
  std::string file_of(const Finding& finding) const;
  // Returns a path for a new finding. An earlier one with its name remains a test.
  std::string new_file(const Finding& finding) const;

  const Subject& subject;
  const std::string folder;
  std::vector<model::Scenario> scenarios;  // Each `finding` has the saved file and its cause.
  // The files that need something that the lock no longer has, such as a second release command.
  std::vector<std::string> outdated;
  std::vector<model::ParseError> errors;  // Of files that are no findings.
};

}  // namespace holdfast::explore
