// Names the commands of one driver process as triggers do, such as "release GET", and counts those
// with each name. Unlike "the 5th command", "the first GET of a release" is still the same command
// if the lock polls more often on real Redis, or if an edit of the lock adds a command.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "reports/history/event.h"
#include "scenarios/src/model/model.h"

namespace holdfast::faults {

// Returns a command's name in upper case, or "script" for any form of EVAL.
std::string command_name(std::string first_word);

class CommandCounter {
 public:
  // Follows the calls of all callers in the process. Takes each of its events, in order.
  void observe(const history::Event& event);

  // Counts a command that `process` has just sent, and returns the trigger that it fires. `name` is
  // from command_name(). The command belongs to a release if one is in progress, else to an acquire
  // if one is, and else it counts as a renewal.
  model::Trigger::OnFailpoint count(const std::string& process, const std::string& name);

 private:
  std::int64_t incarnation_ = 0;
  int acquires_ = 0, releases_ = 0;  // The calls in progress.
  std::map<std::string, std::uint64_t> counts_;
};

}  // namespace holdfast::faults
