// The lock and servers under test. A *trial* adds clients and faults to them. It is the text of a
// JSON object with the scenario keys "abort_on_loss", "clients", "faults" and "until".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "scenarios/src/commands/explore/workload.h"
#include "scenarios/src/model/model.h"

namespace holdfast::explore {

// The search simulates every trial with this seed, so its text alone determines the run.
inline constexpr std::uint64_t kTrialSeed = 1;

struct Subject {
  model::Scenario scenario;               // Has no faults and no expectations.
  std::string setup = {};                 // A JSON object with the keys that all trials share.
  std::optional<Workload> workload = {};  // The file's own clients, if it has any.
  std::vector<std::string> ignored = {};  // The keys of the file that the search replaces.

  // Returns the scenario of a trial, or nullopt if the trial is invalid.
  std::optional<model::Scenario> parse(const std::string& trial) const;
  // Returns a self-contained scenario file for a trial. `patch` is a JSON merge patch (RFC 7386).
  std::string file_text(const std::string& trial, const std::string& patch = "{}") const;
};

// Parses a scenario in which only "servers" and "lock" are required. See overrides.h for `set`.
std::variant<Subject, std::vector<model::ParseError>> parse_subject(
    const std::string& text, const std::string& file, std::map<std::string, std::string> set = {});

}  // namespace holdfast::explore
