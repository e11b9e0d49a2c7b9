// Parses the commands of `holdfast fault`.
#pragma once

#include <optional>
#include <string>

#include "scenarios/src/model/model.h"

namespace holdfast::model {

struct FaultCommand {
  FaultSpec fault = {};
  bool heals = false;      // Heal the faults of this kind and target instead of injecting one.
  std::string error = {};  // If not empty, the command is invalid.
};
// Parses a non-empty command such as "pause n1 5s". Returns nothing if no kind has its verb.
std::optional<FaultCommand> parse_fault_command(const Command& command, const Scenario& scenario);

}  // namespace holdfast::model
