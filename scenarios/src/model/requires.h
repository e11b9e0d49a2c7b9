// Parses and evaluates "requires": the facts that must occur for a run to count.
//
//   fact     := NAME event [at least N times] [relation] | NAME never event [relation]
//   relation := while NAME is STATE | (before | after) (NAME event | DURATION)
//
// scenarios/scenario.schema.json defines the events and states.
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "reports/history/history.h"
#include "scenarios/src/model/fact.h"
#include "scenarios/src/model/model.h"

namespace holdfast::model {

// Returns the parsed fact or an error message. Does not check that the names exist.
std::variant<Fact, std::string> parse_fact(std::string_view text);

// Returns an error message if the fact is malformed or does not fit the names in `scenario`.
std::optional<std::string> validate_fact(const std::string& text, const Scenario& scenario);

// Returns true if the history satisfies the fact. Times in the fact are scaled like the run.
bool occurred(const Fact& fact, const history::History& history);

}  // namespace holdfast::model
