#include "scenarios/src/cli/run_options.h"

#include <utility>

#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/worlds/live/backends/redis/server_binary.h"

namespace holdfast::cli {

namespace {

po::options_description run_options_description() {
  po::options_description options(
      "usage: holdfast run [SCENARIO...] [options]\n"
      "Runs scenarios and checks their invariants. SCENARIO is a file, a folder (searched\n"
      "recursively) or a name from `holdfast list`. The default is the whole catalogue.\n\n"
      "example: holdfast run gc-pause --seeds 10000 --explain\n\noptions");
  auto add = options.add_options();
  add("world", po::value<std::string>()->default_value("sim"),
      "sim (simulated), live (real Redis) or both");
  add("set", po::value<Arguments>(), kSetHelp);
  add("allow-exec", kAllowExecHelp);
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
      "live: use existing servers (host:port or redis://user:password@host:port/db, separated by "
      "commas); the default password is $REDISCLI_AUTH");
  add("max-events", po::value<Count>(),
      "stop a simulated run after this many events (default: 10000000)");
  add("shard", po::value<std::string>(), kShardHelp);
  add("redis-server", po::value<std::string>(),
      "live: the server program (default: redis-server or valkey-server on the PATH)");
  add("explain", po::bool_switch(), "explain each violation and test fixes against it");
  add("trace", po::bool_switch(),
      "write the timeline of the first run as HTML and as Chrome trace JSON");
  return options;
}

// Throws Exit if a server is listed twice. It would get two quorum votes, or store both the lock
// and the guarded data.
void reject_duplicates(const std::vector<Endpoint>& servers) {
  for (std::size_t i = 0; i < servers.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      const std::string start = "--redis lists " + servers[j].name;
      if (servers[i].name == servers[j].name) bad_input(start + " twice");
      if (live::same_address(servers[i], servers[j])) {
        bad_input(start + " and " + servers[i].name + ", which are the same server");
      }
    }
  }
}

// Reads --redis and --redis-server. Throws Exit if they are invalid.
void read_servers(const po::variables_map& values, RunOptions& options) {
  const bool existing = !values["redis"].defaulted();
  if (values.count("redis-server")) {
    if (!options.live) bad_input("--redis-server needs --world live or both");
    if (existing) bad_input("--redis starts no server; remove --redis or --redis-server");
    options.redis_server = values["redis-server"].as<std::string>();
    if (live::find_program(options.redis_server).empty()) {
      bad_input("--redis-server " + options.redis_server +
                ": expected the path of an executable file");
    }
  }

  if (!existing) return;
  if (!options.live) bad_input("--redis needs --world live or both");
  auto addresses = live::parse_server_addresses(values["redis"].as<std::string>());
  if (const auto* problem = std::get_if<std::string>(&addresses)) bad_input("--redis " + *problem);
  options.redis = std::get<std::vector<Endpoint>>(std::move(addresses));
  reject_duplicates(options.redis);

  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  const char* const password = std::getenv("REDISCLI_AUTH");
  for (Endpoint& server : options.redis) {
    if (password != nullptr && server.password.empty()) server.password = password;
  }
}

}  // namespace

RunOptions parse_run_options(const Arguments& arguments, Sharding& sharding) {
  const auto parsed = sharding.parse("run", arguments, run_options_description());
  const po::variables_map& values = parsed.values;
  RunOptions options{parsed.positional, read_overrides(values)};

  const auto world = values["world"].as<std::string>();
  if (world != "sim" && world != "live" && world != "both") {
    bad_input("--world " + world + ": expected sim, live or both");
  }
  options.sim = world != "live";
  options.live = world != "sim";

  options.seeds = read_count(values, "seeds", 1);
  options.seed = read_count(values, "seed").value_or(options.seed);
  const std::uint64_t further_seeds =
      options.seeds.value_or(options.sim ? model::Scenario().seeds : 1) - 1;
  if (options.seed > UINT64_MAX - further_seeds) {
    bad_input("--seed " + std::to_string(options.seed) +
              ": the last seed would exceed 2^64 - 1; use a smaller value");
  }

  if (values.count("jobs")) options.jobs = read_jobs(values);
  options.out = read_out(values);
  options.junit = read_path(values, "junit");
  options.json = read_path(values, "json");

  if (values.count("scale")) {
    if (!options.live) bad_input("--scale needs --world live or both");
    options.scale = values["scale"].as<double>();
    if (!(*options.scale > 0 && *options.scale <= 1)) {
      bad_input("--scale: expected a number above 0 and up to 1");
    }
  }
  read_servers(values, options);

  options.max_events = read_count(values, "max-events", 1);
  if (values.count("shard") && options.live) bad_input("--shard needs --world sim");
  options.explain = values["explain"].as<bool>();
  options.trace = values["trace"].as<bool>();
  return options;
}

}  // namespace holdfast::cli
