// Lists what happened in a run: the calls in order, the commands of each, and the faults. Unlike a
// cause, the list is true whatever the lock's design.
#pragma once

#include <map>
#include <vector>

#include "reports/check/record/record.h"
#include "reports/report.h"

namespace holdfast::report {

// Returns about one screen of rows, up to the harm of `finding` or, if that is null, to the end of
// the run. Marks the row of `faulty`. The rows have no source lines yet. `more` are rows for events
// that only a replay shows.
Transcript transcribe(const Record& record, const check::Finding* finding,
                      const FaultyCommand& faulty, const std::vector<Transcript::Row>& more = {});

// Returns the caller that sent the command or, if that is unknown, "A's process".
std::string caller_name(const Record& record, const history::Message& command);

// Names each token or long value after the caller that sent it first: "<A's token>".
class ValueNames {
 public:
  explicit ValueNames(const Record& record);
  std::string in(std::string text) const;  // Returns the text with names in place of digests.

 private:
  std::map<std::string, std::string> names_;
};

}  // namespace holdfast::report
