// Parses and validates scenario files.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "scenarios/format/model.h"

namespace holdfast::scenario {

// A valid scenario, or all errors found, sorted by position.
using ParseResult = std::variant<Scenario, std::vector<ParseError>>;

// Parses a scenario after applying the overrides in `set` (see overrides.h).
ParseResult parse_file(const std::string& path, const std::map<std::string, std::string>& set = {});
ParseResult parse_text(std::string_view text, const std::string& file,
                       const std::map<std::string, std::string>& set = {});

}  // namespace holdfast::scenario
