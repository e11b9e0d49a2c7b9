// Reads distributions of durations and their sample files.
#pragma once

#include <optional>
#include <string_view>

#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/json/fields.h"

namespace holdfast::model {

// Reads `key` as a distribution, or as a fixed duration. Returns null if it is absent or invalid.
RandomDuration read_distribution(Fields& fields, std::string_view key, LowerBound min);
// Reads `key` into `duration`. If it is a distribution, stores its median and sets `random`.
void read_random_duration(Fields& fields, std::string_view key, LowerBound min,
                          std::optional<Duration>& duration, RandomDuration& random);
// Replaces each "samples": "FILE" in `value` by the lines of that file, which is relative to the
// scenario's file. Adds the path to Scenario::included_files.
void include_sample_files(Value& value, Scenario& scenario, Errors& errors);

}  // namespace holdfast::model
