// Writes clients and faults in the syntax of a scenario file. Omits the options that have their
// default value.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "scenarios/src/model/model.h"

namespace holdfast::model {

// The only latency that a workload can have in place of the user's.
inline constexpr Duration kFastLatency = std::chrono::microseconds(1);

// Returns the object from which parse_workload() restores the scenario's clients, faults and time
// limit. It always has the keys "clients", "faults" and "until".
nlohmann::ordered_json write_workload(const Scenario& scenario);

// Formats JSON with one line for each value that fits in about 100 columns. Starts all lines but
// the first with `indent`.
std::string format_json(const nlohmann::ordered_json& value, const std::string& indent = "");

}  // namespace holdfast::model
