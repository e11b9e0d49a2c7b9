// Parses and validates scenario files.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "scenarios/src/model/model.h"

namespace holdfast::model {

// A valid scenario, or all errors found, sorted by position.
using ParseResult = std::variant<Scenario, std::vector<ParseError>>;

// `sim_only` removes "live" from the scenario's worlds, so the limits of live runs do not apply.
enum class Worlds : std::uint8_t { as_written, sim_only };

// Parses a scenario after applying the overrides in `set` (see overrides.h).
ParseResult parse_file(const std::string& path, const std::map<std::string, std::string>& set = {},
                       Worlds worlds = Worlds::as_written);
ParseResult parse_text(std::string_view text, const std::string& file,
                       const std::map<std::string, std::string>& set = {},
                       Worlds worlds = Worlds::as_written);

// Returns the overrides with which the scenario's text gives it again: its own, and one for each
// measured setting.
std::map<std::string, std::string> all_overrides(const Scenario& scenario);

// Returns `base` with other clients and faults. `text` is an object with the keys "clients" and,
// optionally, "abort_on_loss", "faults", "network" and "until". The result has no text and no
// warnings.
ParseResult parse_workload(Scenario base, std::string_view text);

// Does the same for clients and faults that a program has built. Derives what the parser derives,
// such as the order of a link's ends and the keys that guard each resource. The caller must choose
// targets and options that the parser accepts. Returns nullopt if a client has a server's name or
// restarts too often, or if a step, a fault or the run is longer than kMaxDuration.
std::optional<Scenario> with_workload(Scenario base, std::vector<ClientSpec> clients,
                                      std::vector<FaultSpec> faults, Duration until);

}  // namespace holdfast::model
