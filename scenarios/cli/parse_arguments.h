// Parses a subcommand's arguments with Boost.Program_options.
#pragma once

#include <boost/program_options.hpp>
#include <string>
#include <variant>
#include <vector>

#include "scenarios/cli/command_line.h"

namespace holdfast::cli {

struct ParsedArguments {
  boost::program_options::variables_map values;
  std::vector<std::string> positional;
};

// Returns the parsed arguments, or an exit code after printing the help text or an error. `options`
// must define --help.
std::variant<ParsedArguments, int> parse_arguments(
    const std::string& command, const Arguments& arguments,
    const boost::program_options::options_description& options);

}  // namespace holdfast::cli
