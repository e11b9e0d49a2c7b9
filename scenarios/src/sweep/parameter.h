// Parses the argument of --vary.
#pragma once

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace holdfast::sweep {

struct Parameter {
  std::string path;
  std::vector<std::string> values;  // Between 1 and 100 values, as --set accepts them.
};

// Parses "PATH=A,B,C", "PATH=FROM..TO:STEP" or "PATH=FROM..TO". The last form has the steps 1, 2,
// 5, 10, 20 and so on. Ranges include both ends, which are durations or whole numbers. Returns an
// error message if the text is invalid.
std::variant<Parameter, std::string> parse_parameter(std::string_view text);

}  // namespace holdfast::sweep
