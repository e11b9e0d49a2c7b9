// Parses a subcommand's arguments with Boost.Program_options.
#pragma once

#include <boost/program_options.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "scenarios/cli/command_line.h"

namespace holdfast::cli {

inline constexpr std::uint64_t kMaxJobs = 1024;

// A non-negative integer option. Boost's own parser would accept "-1" as 18446744073709551615.
struct Count {
  std::uint64_t value = 0;
};

// Parses a Count. Boost.Program_options finds this function by argument-dependent lookup.
void validate(boost::any& result, const std::vector<std::string>& texts, Count*, int);

struct ParsedArguments {
  boost::program_options::variables_map values;
  std::vector<std::string> positional;
};

// Returns the parsed arguments, or an exit code after printing the help text or an error. `options`
// must define --help.
std::variant<ParsedArguments, int> parse_arguments(
    const std::string& command, const Arguments& arguments,
    const boost::program_options::options_description& options);

inline constexpr const char* kAllowExecHelp =
    "let the scenario run drivers that are not shipped, with your permissions";

// Returns " --allow-exec" if the user passed that option, or "".
const char* allow_exec_option();

inline constexpr const char* kSetHelp =
    "PATH=VALUE: override a value of the scenario, as in lock.ttl=20s; may be repeated";

// Returns the overrides of all --set options for parse_file(), or nullopt after printing an error.
std::optional<std::map<std::string, std::string>> read_overrides(
    const boost::program_options::variables_map& values);

}  // namespace holdfast::cli
