// `holdfast new` prints a commented starter scenario.
#include <algorithm>
#include <cctype>
#include <cstdio>

#include "scenarios/cli/command_line.h"
#include "scenarios/format/starter.h"

namespace holdfast::cli {

int new_command(const Arguments& arguments) {
  if (arguments.size() != 1 || arguments[0] == "--help") {
    std::puts(
        "usage: holdfast new NAME\n"
        "Prints a commented starter scenario. Redirect it to a file and edit it.\n\n"
        "example: holdfast new my-lock > my-lock.json && holdfast run my-lock.json");
    return arguments.size() == 1 ? kOk : kBadInput;
  }
  const std::string& name = arguments[0];
  const bool good = !name.empty() && std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
  if (!good || name.starts_with("-")) {
    return bad_input("new: '" + name + "': expected a name of letters, digits, '-', '_' and '.'");
  }
  std::fputs(scenario::starter_scenario(name).c_str(), stdout);
  return kOk;
}

}  // namespace holdfast::cli
