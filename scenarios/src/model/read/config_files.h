// Turns the files in a server's "config" into the directives that can affect a lock.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "scenarios/src/model/json/document.h"

namespace holdfast::model {

// Applies `overrides` to the document, and replaces each server's "config" with one object that
// maps directives to strings. An override may change such a directive. Findings and baselines store
// that object, so it has no password, and nothing that a lock cannot notice. Adds the paths to
// Scenario::included_files. A server also gets the "version" of its Compose service's image.
void include_config_files(const std::map<std::string, std::string>& overrides, Value& document,
                          Scenario& scenario, Errors& errors);

// Returns true if a member of such a "config" is a default that no file sets.
bool is_implied(const Value& directive, const Value& config);

// Returns where the scenario's files set a directive of the server, regardless of any override.
// Returns nullopt if none does. The scenario must have its text.
std::optional<Origin> origin_of_directive(const Scenario& scenario, const std::string& server,
                                          const std::string& directive);

}  // namespace holdfast::model
