#include "scenarios/cli/run_options.h"

#include <array>
#include <charconv>
#include <utility>

#include "scenarios/cli/parse_arguments.h"

namespace holdfast::cli {

namespace po = boost::program_options;

namespace {

constexpr std::uint64_t kMaxJobs = 1024;

// A non-negative integer option. Boost's own parser would accept "-1" as 18446744073709551615.
struct Count {
  std::uint64_t value = 0;
};

// Parses a Count. Boost.Program_options finds this function by argument-dependent lookup.
void validate(boost::any& result, const std::vector<std::string>& texts, Count*, int) {
  const std::string& text = po::validators::get_single_string(texts);
  Count count;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, count.value);
  if (error != std::errc() || stop != end) throw po::invalid_option_value(text);
  result = count;
}

po::options_description run_options_description() {
  po::options_description options(
      "usage: holdfast run [SCENARIO...] [options]\n"
      "Runs scenarios and checks their invariants. SCENARIO is a file, a folder (searched\n"
      "recursively) or a name from `holdfast list`. The default is the whole catalogue.\n\n"
      "example: holdfast run gc-pause --seeds 10000 --explain\n\noptions");
  auto add = options.add_options();
  add("world", po::value<std::string>()->default_value("sim"),
      "sim (simulated), live (real Redis) or both");
  add("seeds", po::value<Count>(), "runs per scenario (default: 1000 sim, 1 live)");
  add("seed", po::value<Count>(), "first random seed (default: 1)");
  add("jobs", po::value<Count>(), "parallel jobs (default: one per core; 3 live)");
  add("out", po::value<std::string>()->default_value("reports-out"), "folder for the reports");
  add("junit", po::value<std::string>()->default_value(""), "also write JUnit XML to this file");
  add("json", po::value<std::string>()->default_value(""),
      "also write the JSON report to this file");
  add("scale", po::value<double>(),
      "live: multiply durations by this factor (0.1 is ten times faster)");
  add("redis", po::value<std::string>()->default_value(""),
      "live: use existing servers (host:port,...); supports only client and client-link faults");
  add("explain", po::bool_switch(), "print the explanation of each violation");
  add("help", "print this help");
  return options;
}

// Describes the first server that is listed twice. A duplicate would get two quorum votes, or store
// both the lock and the guarded data.
std::optional<std::string> find_duplicate_endpoint(
    const std::vector<live::ServerAddress>& servers) {
  for (std::size_t i = 0; i < servers.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (servers[i].text() == servers[j].text()) return servers[i].text() + " twice";
      if (live::same_server(servers[i], servers[j])) {
        return servers[j].text() + " and " + servers[i].text() + ", which are the same server";
      }
    }
  }
  return std::nullopt;
}

std::variant<RunOptions, int> read(ParsedArguments parsed) {
  const po::variables_map& values = parsed.values;
  RunOptions options;
  options.paths = std::move(parsed.positional);
  const auto world = values["world"].as<std::string>();
  if (world != "sim" && world != "live" && world != "both") {
    return bad_input("--world " + world + ": expected sim, live or both");
  }
  options.sim = world != "live";
  options.live = world != "sim";
  if (values.count("seeds")) options.seeds = values["seeds"].as<Count>().value;
  if (options.seeds == 0U) return bad_input("--seeds 0: expected at least 1");
  if (values.count("seed")) options.seed = values["seed"].as<Count>().value;
  const std::uint64_t more = options.seeds.value_or(options.sim ? kDefaultSeeds : 1) - 1;
  if (options.seed + more < more) {
    return bad_input("--seed " + std::to_string(options.seed) +
                     ": the last seed would exceed 2^64 - 1; use a smaller value");
  }
  if (values.count("jobs")) {
    const std::uint64_t jobs = values["jobs"].as<Count>().value;
    if (jobs == 0 || jobs > kMaxJobs) {
      return bad_input("--jobs: expected 1 to " + std::to_string(kMaxJobs));
    }
    options.jobs = static_cast<unsigned>(jobs);
  }
  const std::array<std::pair<const char*, std::string*>, 3> paths{
      {{"out", &options.out}, {"junit", &options.junit}, {"json", &options.json}}};
  for (const auto& [name, path] : paths) {
    *path = values[name].as<std::string>();
    if (path->empty() && !values[name].defaulted()) {
      return bad_input("--" + std::string(name) + ": expected a path");
    }
  }
  if (values.count("scale")) {
    if (!options.live) return bad_input("--scale needs --world live or both");
    options.scale = values["scale"].as<double>();
    if (!(*options.scale > 0 && *options.scale <= 1)) {
      return bad_input("--scale: expected a number above 0 and up to 1");
    }
  }
  const auto redis = values["redis"].as<std::string>();
  if (!values["redis"].defaulted()) {
    if (!options.live) return bad_input("--redis needs --world live or both");
    auto addresses = live::parse_server_addresses(redis);
    if (const auto* problem = std::get_if<std::string>(&addresses)) {
      return bad_input("--redis " + *problem);
    }
    options.redis = std::get<std::vector<live::ServerAddress>>(std::move(addresses));
    if (const auto twice = find_duplicate_endpoint(options.redis)) {
      return bad_input("--redis lists " + *twice);
    }
  }
  options.explain = values["explain"].as<bool>();
  return options;
}

}  // namespace

std::variant<RunOptions, int> parse_run_options(const Arguments& arguments) {
  auto parsed = parse_arguments("run", arguments, run_options_description());
  if (const int* code = std::get_if<int>(&parsed)) return *code;
  return read(std::get<ParsedArguments>(std::move(parsed)));
}

}  // namespace holdfast::cli
