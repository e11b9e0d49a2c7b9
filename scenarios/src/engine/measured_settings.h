// Reads the TTL, the watchdog and a slow poll of a user's driver from simulated runs.
#pragma once

#include <string>
#include <vector>

#include "scenarios/src/model/read/parse.h"

namespace holdfast::engine {

// Measures the settings that a file leaves to its driver, and parses the file again with them. A
// driver that passes on the TTL that it is given keeps the default. A setting that no run shows
// stays `omitted`. Throws external::Failure if that is the TTL, and the driver ignores the default
// that it gets. Also throws like SimRun::run().
model::ParseResult with_measured_settings(model::ParseResult parsed, model::Worlds worlds);

// Returns "a TTL of 30 s, and no watchdog" for the settings that were measured, or "".
std::string measured_settings_text(const model::LockSpec& lock);

// Returns a clause for each declared setting that runs of the user's driver refute, such as
// `"ttl" is 30 s, but the lock has a TTL of 15 s`. A declared watchdog that does not renew is left
// to the checker. Throws like SimRun::run().
std::vector<std::string> refuted_settings(const model::Scenario& scenario);

}  // namespace holdfast::engine
