#include "scenarios/src/cli/parse_arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <sstream>
#include <thread>

#include "reports/render/output_files.h"
#include "reports/render/secrets.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/model/text/nearest_name.h"
#include "sim/os/variables.h"

namespace holdfast::cli {

namespace {

// Returns a hint such as " (did you mean --seeds?)", or "".
std::string option_hint(std::string name, const po::options_description& options) {
  name.erase(0, name.find_first_not_of('-'));
  name = name.substr(0, name.find('='));
  std::vector<std::string> known;
  for (const auto& option : options.options()) known.push_back(option->long_name());

  std::string meant = model::nearest_name(name, known);
  const auto has = [&](const char* option) { return std::ranges::count(known, option) > 0; };
  const bool asks_for_redis = name == "live" || name == "confirm-live" || name == "world";
  if (asks_for_redis && has("world")) meant = "world live";
  if (asks_for_redis && has("confirm-live")) meant = "confirm-live";
  if (name == "lock" && has("world")) meant = "set lock_file=FILE";
  return meant.empty() ? "" : " (did you mean --" + meant + "?)";
}

}  // namespace

void validate(boost::any& result, const std::vector<std::string>& texts, Count*, int) {
  const std::string& text = po::validators::get_single_string(texts);
  const auto count = model::parse_number<std::uint64_t>(text);
  if (!count) throw po::invalid_option_value(text);
  result = Count{*count};
}

void learn_secrets(const Arguments& arguments) {
  const auto passed = os::passed_variables();
  report::Variables variables(passed.begin(), passed.end());
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread.
  if (const char* const password = std::getenv("REDISCLI_AUTH")) {
    variables.emplace_back("", password);
  }
  report::add_secrets(variables, arguments);
  report::add_public_path(".");
}

ParsedArguments parse_arguments(const std::string& command, Arguments arguments,
                                po::options_description options) {
  // The commands that Holdfast prints have masks, and must work as they are.
  for (std::string& argument : arguments) argument = report::unmasked(argument);
  options.add_options()("help,h", "print this help");

  // `all` adds a hidden option for the positional arguments, which the help must not list.
  ParsedArguments parsed;
  po::options_description all;
  all.add(options).add_options()("positional", po::value(&parsed.positional));
  po::positional_options_description positional;
  positional.add("positional", -1);

  try {
    const auto given = po::command_line_parser(arguments).options(all).positional(positional).run();
    po::store(given, parsed.values);
    po::notify(parsed.values);
    for (const po::option& option : given.options) {
      if (option.string_key == "positional") continue;
      for (const char* output : {"out", "junit", "json"}) {
        if (option.string_key == output) report::add_public_path(option.value.at(0));
      }
      const std::string value = option.value.empty() ? "" : "=" + option.value.front();
      parsed.options.push_back("--" + option.string_key + value);
    }
  } catch (const po::error& error) {
    const auto* const unknown = dynamic_cast<const po::unknown_option*>(&error);
    const std::string hint =
        unknown != nullptr ? option_hint(unknown->get_option_name(), options) : "";
    bad_input(command + ": " + error.what() + hint + "; holdfast " + command +
              " --help lists the options");
  }

  if (parsed.values.count("help") != 0) {
    std::ostringstream help;
    help << options;
    print(help.str());
    throw Exit{kOk};
  }
  if (parsed.values.contains("allow-exec")) model::allow_exec();
  return parsed;
}

const char* allow_exec_option() { return model::is_exec_allowed() ? " --allow-exec" : ""; }

std::optional<std::uint64_t> read_count(const po::variables_map& values, const std::string& name,
                                        std::uint64_t min, std::uint64_t max) {
  if (!values.contains(name)) return std::nullopt;
  const std::uint64_t count = values[name].as<Count>().value;
  if (count >= min && count <= max) return count;
  if (max == UINT64_MAX) bad_input(fmt::format("--{} {}: expected at least {}", name, count, min));
  bad_input(fmt::format("--{} {}: expected {} to {}", name, count, min, max));
}

unsigned core_count() { return std::max(1U, std::thread::hardware_concurrency()); }

unsigned read_jobs(const po::variables_map& values) {
  const auto jobs = read_count(values, "jobs", 1, 1024);
  return jobs ? static_cast<unsigned>(*jobs) : core_count();
}

std::string read_path(const po::variables_map& values, const std::string& name) {
  const auto& path = values[name].as<std::string>();
  if (path.empty() && !values[name].defaulted()) bad_input("--" + name + ": expected a path");
  return path;
}

std::string read_out(const po::variables_map& values) {
  std::string out = read_path(values, "out");
  if (!values["out"].defaulted()) return out;
  if (const auto problem = report::check_no_links("", out)) bad_input(*problem);
  return out;
}

BudgetOption read_budget(const po::variables_map& values, bool sharded) {
  const auto budget = values["budget"].as<std::string>();
  std::int64_t runs = 0;
  const char* unit = std::from_chars(budget.data(), budget.data() + budget.size(), runs).ptr;
  if (runs > 0 && std::string_view(unit) == "runs") return {{}, static_cast<std::uint64_t>(runs)};

  const auto time = model::parse_duration(budget);
  if (!time || *time <= Duration::zero()) {
    bad_input("--budget " + budget + ": expected a positive time (30s) or count (10000runs)");
  }
  if (sharded) bad_input("--budget " + budget + ": --shard needs a count, such as 10000runs");
  return {time};
}

std::map<std::string, std::string> read_overrides(const po::variables_map& values) {
  std::map<std::string, std::string> overrides;
  if (values.count("set") == 0) return overrides;
  for (const std::string& assignment : values["set"].as<Arguments>()) {
    const auto parsed = model::parse_override(assignment);
    if (parsed && overrides.insert(*parsed).second) continue;
    bad_input("--set " + assignment +
              (parsed ? ": this path is already set; remove one"
                      : ": expected PATH=VALUE, as in lock.ttl=20s"));
  }
  return overrides;
}

}  // namespace holdfast::cli
