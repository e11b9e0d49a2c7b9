#include "scenarios/cli/parse_arguments.h"

#include <charconv>
#include <iostream>
#include <utility>

#include "scenarios/driver/description.h"
#include "scenarios/format/overrides.h"

namespace holdfast::cli {

namespace po = boost::program_options;

void validate(boost::any& result, const std::vector<std::string>& texts, Count*, int) {
  const std::string& text = po::validators::get_single_string(texts);
  Count count;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, count.value);
  if (error != std::errc() || stop != end) throw po::invalid_option_value(text);
  result = count;
}

std::variant<ParsedArguments, int> parse_arguments(const std::string& command,
                                                   const Arguments& arguments,
                                                   const po::options_description& options) {
  po::options_description all;
  all.add(options).add_options()("positional", po::value<std::vector<std::string>>());
  po::positional_options_description positional;
  positional.add("positional", -1);
  ParsedArguments parsed;
  try {
    po::store(po::command_line_parser(arguments).options(all).positional(positional).run(),
              parsed.values);
    po::notify(parsed.values);
  } catch (const po::error& error) {
    return bad_input(command + ": " + error.what() + "; holdfast " + command +
                     " --help lists the options");
  }
  if (parsed.values.count("help") != 0) {
    std::cout << options;
    return kOk;
  }
  if (parsed.values.count("positional") != 0) {
    parsed.positional = parsed.values["positional"].as<std::vector<std::string>>();
  }
  // Only the user's own command line counts, not the one that `merge` then reads from a file.
  static bool from_user = true;
  if (std::exchange(from_user, false) && parsed.values.contains("allow-exec")) driver::allow_exec();
  return parsed;
}

const char* allow_exec_option() { return driver::is_exec_allowed() ? " --allow-exec" : ""; }

std::optional<std::map<std::string, std::string>> read_overrides(const po::variables_map& values) {
  std::map<std::string, std::string> overrides;
  if (values.count("set") == 0) return overrides;
  for (const std::string& assignment : values["set"].as<Arguments>()) {
    const auto parsed = scenario::parse_override(assignment);
    if (parsed && overrides.insert(*parsed).second) continue;
    bad_input("--set " + assignment +
              (parsed ? ": this path is already set; remove one"
                      : ": expected PATH=VALUE, as in lock.ttl=20s"));
    return std::nullopt;
  }
  return overrides;
}

}  // namespace holdfast::cli
