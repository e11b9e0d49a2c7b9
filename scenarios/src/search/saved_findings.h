// The findings that `holdfast test` keeps for a lock file: those of src/mylock.json are in
// src/mylock.findings/. Each is a scenario, whose clients and faults are replayed against the lock
// and servers that the file has now.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "scenarios/src/search/findings.h"

namespace holdfast::search {

class SavedFindings {
 public:
  // Reads the file `only` or, if that is empty, the whole folder, which need not exist. The folder
  // is in `parent` or, if that is empty, beside the lock file.
  SavedFindings(const plan::Subject& subject, const std::string& parent, const std::string& only);

  // Replays the scenarios. Of their violations, keeps those that fail the test.
  SearchResult replay(const plan::Subject& subject, const SearchOptions& options);

  // Returns the file that reproduces the finding, and writes one if there is none. Replaces only an
  // earlier example of the same finding that this object has saved, and is safe while another
  // process saves. Throws std::runtime_error if it cannot write.
  std::string save(const ExplainedExample& example);

  const std::filesystem::path folder;
  std::vector<model::Scenario> scenarios;  // Each one's `finding` names its saved file.
  // The files that need something that the lock no longer has, such as a second release command.
  std::vector<std::string> outdated;
  bool unfitting = false;  // The faults in the file `only` may no longer hit their commands.
  std::vector<model::ParseError> errors;  // From files that are not valid findings.

 private:
  // The files that replay() has seen fail, and those that save() has written, by Finding::key().
  std::map<std::string, std::string> reproducing_, written_;
};

}  // namespace holdfast::search
