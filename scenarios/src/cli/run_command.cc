// `holdfast run` runs scenarios in the requested worlds and writes the reports.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include <holdfast/version.h>

#include "reports/render/escape.h"
#include "reports/render/formats.h"
#include "reports/render/masked_json.h"
#include "reports/render/outcome.h"
#include "reports/render/output_files.h"
#include "reports/render/secrets.h"
#include "reports/render/write.h"
#include "scenarios/src/cli/command_line.h"
#include "scenarios/src/cli/output_copy.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/run_scenario.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/engine/measured_settings.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/files/user_text.h"
#include "scenarios/src/model/json/document.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/model/scale.h"
#include "scenarios/src/run/disagreement.h"
#include "scenarios/src/run/expectations.h"
#include "scenarios/src/run/expected_milestones.h"
#include "scenarios/src/run/negative_controls.h"
#include "scenarios/src/util/stop.h"
#include "scenarios/src/worlds/live/backends/redis/existing_servers.h"
#include "scenarios/src/worlds/live/backends/redis/server_binary.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "sim/os/environment_failure.h"

namespace holdfast::engine {

HOLDFAST_SHARD_MEMBERS(Tally::Count, held, violated, not_checked, first_violated_seed,
                       first_not_checked_seed, first_bug_seed, first_unexpected_seed,
                       first_unnamed_bug_seed, leads, not_checked_reason, had_key_gap)
HOLDFAST_SHARD_MEMBERS(Tally, totals, checked, vacuous, out_of_budget, environment_failures,
                       runs_violated, violated_vacuous, missed_facts, first_vacuous_seed,
                       vacuous_reason, unmet_requirement, checks, named, bugs, unnamed_bugs,
                       unserved, starved, timed_out, down_without_failover, promoted_with_key,
                       random_faults, blocked, blocked_seed, starved_for, runs_blocked,
                       kernel_events, fingerprints, seconds, environment_failure, uncaught_control)

}  // namespace holdfast::engine

namespace holdfast::cli {

using model::Scenario;

namespace {

po::options_description run_options_description() {
  po::options_description options(
      "usage: holdfast run [SCENARIO...] [options]\n"
      "Runs scenarios and checks their properties. SCENARIO is a file, a folder (searched\n"
      "recursively) or a name from `holdfast list`. The default is the whole catalogue.\n\n"
      "example: holdfast run gc-pause --seeds 10000 --explain\n\noptions");
  auto add = options.add_options();
  add("world", po::value<std::string>()->default_value("sim"),
      "sim (simulated), live (real Redis) or both");
  add("set", po::value<Arguments>(), kSetHelp);
  add("allow-exec", kAllowExecHelp);
  add("seeds", po::value<Count>(), "runs per scenario (default: the file's \"seeds\", or 1 live)");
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
      "live: the server program (default: redis-server or valkey-server on the PATH, or "
      "Debian's redis-check-rdb, which is the same program)");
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

// Returns the options. Throws Exit after printing the help text or an error.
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

// Returns the version of the server that live runs use, or nothing if there is none that responds.
// The live run reports that.
std::optional<model::RedisVersion> installed_version(const RunOptions& options) try {
  if (options.redis.empty()) return live::find_server_binary(options.redis_server).family;
  const auto info = live::CommandConnection(options.redis.front())
                        .try_call({"INFO", "server"}, std::chrono::seconds(2));
  if (!info || info->is_error()) return std::nullopt;
  return live::parse_server_version(info->text).family;
} catch (const os::EnvironmentFailure&) {
  return std::nullopt;
}

// Learns the values of "env" from the lock file that a finding or an evidence names.
void learn_lock_file(const std::string& file, const std::string& text) {
  model::Errors ignored;
  const auto document = model::read_document(text, file, ignored);
  const model::Value* const finding = document ? document->find("finding") : nullptr;
  const model::Value* const source = finding != nullptr ? finding->find("file") : nullptr;
  if (source == nullptr) return;
  const std::string lock_file = model::find_in_checkout(report::unmasked(source->text), file);
  report::add_secrets_of_file(lock_file, model::read_user_text(lock_file, ignored).value_or(""));
}

// Parses a file in which Holdfast may have masked the values of variables, such as a saved finding.
model::ParseResult parse_unmasked(const std::string& file,
                                  const std::map<std::string, std::string>& set,
                                  model::Worlds worlds) {
  model::Errors ignored;  // parse_file() reports them.
  const std::string written =
      model::is_file(file) ? model::read_user_text(file, ignored).value_or("") : "";
  report::add_secrets_of_file(file, written);
  if (model::is_exec_allowed() && report::has_named_mask(written)) learn_lock_file(file, written);
  const std::string text = report::unmasked_json(written);
  if (text == written) return model::parse_file(file, set, worlds);
  if (!model::is_exec_allowed()) {
    bad_input(file +
              ": it needs the value of a variable in HOLDFAST_PASS_ENV; if you trust it, pass "
              "--allow-exec");
  }
  return model::parse_text(text, file, set, worlds);
}

// Parses a file. If it names no version, it gets `installed`, as an override that the commands to
// replay its runs then show.
model::ParseResult parse_one(const std::string& file, const RunOptions& options,
                             std::optional<model::RedisVersion> installed) {
  const bool as_written = options.live || options.overrides.empty();
  const auto worlds = as_written ? model::Worlds::as_written : model::Worlds::sim_only;
  auto result = parse_unmasked(file, options.overrides, worlds);
  const Scenario* const parsed = std::get_if<Scenario>(&result);
  for (const std::string& included : parsed ? parsed->included_files : Arguments()) {
    if (!model::has_json_extension(included)) continue;
    model::Errors ignored;
    report::add_secrets_of_file(included, model::read_user_text(included, ignored).value_or(""));
  }
  note_short_secrets();
  if (!installed || !parsed || !parsed->sim || !parsed->live || parsed->servers.front().version) {
    return engine::with_measured_settings(std::move(result), worlds);
  }

  auto overrides = options.overrides;
  overrides.insert(
      *model::parse_override(fmt::format("/servers/{}/version={}", parsed->servers.front().name,
                                         model::kVersionNames.word(*installed))));
  return engine::with_measured_settings(parse_unmasked(file, overrides, worlds), worlds);
}

// Parses all files and prints their errors and warnings. Throws Exit if any file is invalid.
std::vector<Scenario> parse_all(const RunOptions& options) {
  const auto installed = options.sim && options.live ? installed_version(options) : std::nullopt;

  std::vector<Scenario> scenarios;
  bool failed = false;
  for (const auto& file : options.files) {
    auto result = parse_one(file, options, installed);
    if (auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
      failed |= print_all(*errors);
    } else {
      print_warnings(scenarios.emplace_back(std::move(std::get<Scenario>(result))));
    }
  }

  if (failed) throw Exit{kBadInput};
  return scenarios;
}

// Names the scenarios that share a name after their paths, as in "orders-pause".
void name_namesakes(std::vector<Scenario>& scenarios) {
  std::multiset<std::string> names;
  for (const Scenario& one : scenarios) names.insert(one.name);
  for (Scenario& one : scenarios) {
    if (names.count(one.name) == 1) continue;
    std::filesystem::path path = model::path_in_checkout(one.file);
    one.name = report::file_name(path.replace_extension().lexically_normal().string());
  }
}

// Says how long a live run will take, if the user might otherwise think that it hangs.
void announce_if_long(const Scenario& scenario, double scale, Duration simulated) {
  const auto length = std::chrono::round<std::chrono::seconds>(
      simulated * scale + required_uptime(for_live_run(scenario, scale)));
  if (length < std::chrono::minutes(1)) return;
  const bool can_shrink = model::why_unscaled(scenario, scale / 2).empty();
  print_note(fmt::format("{} takes about {} s on real Redis{}.",
                         report::escape_terminal(scenario.file), length.count(),
                         can_shrink ? "; --scale shortens it" : ""));
}

// Returns an error if the requested time scale would change what a live run of the scenario tests,
// or if the run would record too many events.
std::optional<std::string> check_live_scale(const Scenario& scenario, const RunOptions& options) {
  const double requested = requested_scale(scenario, options),
               scale = live_scale(scenario, options);
  if (const auto refused = model::validate_scale(scenario, requested)) return refused->text();
  if (scale != requested) {
    print_note(fmt::format("{} runs unscaled on real Redis, because {}.",
                           report::escape_terminal(scenario.file),
                           model::why_unscaled(scenario, requested)));
  }
  if (uses_drivers(scenario) && !scenario.sim) return std::nullopt;
  try {
    simulated::SimRun run(scenario);
    if (run.run(1).verdict == check::RunVerdict::out_of_budget) {
      return scenario.file +
             ": the scenario exceeds the event budget; shorten its loops or raise --max-events";
    }
    announce_if_long(scenario, scale, Duration(run.history().events.back().at));
  } catch (const simulated::NotSimulated&) {
    return std::nullopt;
  }

  if (scale >= 1) return std::nullopt;
  const auto lost = run::milestone_lost_at_scale(scenario, scale);
  if (!lost) return std::nullopt;
  return fmt::format(
      "{}: scale {} changes the outcome: at full scale {}, but not at this scale, because the "
      "timers of Redis and TCP are not scaled; use a larger --scale",
      scenario.file, scale, *lost);
}

// Returns why the installed server cannot stand in for one of the scenario's, or "".
std::string version_mismatch(const Scenario& scenario, std::string program) {
  for (const model::ServerSpec& server : scenario.servers) {
    if (!server.version) continue;
    if (program.empty() && server.version >= model::RedisVersion::valkey_8) {
      program = "valkey-server";
    }
    const live::ServerBinary binary = live::find_server_binary(program);
    if (server.version == binary.family) continue;
    return fmt::format(R"(the "version" of {} differs from the installed {}; use --redis-server)",
                       server.name, binary.version);
  }
  return "";
}

// Returns what prevents a live run, beyond what the parser can know, or "".
std::string obstacle_to_live_run(const Scenario& scenario, const RunOptions& options) try {
  if (const auto refused =
          options.scale ? validate_scale(scenario, *options.scale) : std::nullopt) {
    return refused->message;
  }
  if (!options.redis.empty()) {
    const auto refused = live::validate_for_existing_servers(scenario, options.redis);
    return refused.empty() ? "" : refused.front().message;
  }
  if (std::string other = version_mismatch(scenario, options.redis_server); !other.empty()) {
    return other;
  }
  if (!uses_drivers(scenario)) return "";

  external::check_drivers(scenario);
  simulated::SimRun(scenario).run(1);
  const auto obstacle = external::find_live_obstacle(scenario);
  return obstacle ? fmt::format("its driver {}", obstacle->problem) : "";
} catch (const simulated::NotSimulated&) {
  return "";  // Only a live run can test this lock.
}

// Decides whether a file without "worlds" runs live. It is skipped if there is an obstacle, whereas
// for a file that lists "live" an obstacle is an error.
void choose_worlds(Scenario& scenario, const RunOptions& options) {
  if (!options.live || !scenario.live || scenario.lists_worlds) return;
  scenario.why_not_live = obstacle_to_live_run(scenario, options);
  scenario.live = scenario.why_not_live.empty();

  // Without a simulation, the live run must meet every expectation, as if the file had asked for
  // it.
  scenario.lists_worlds = !options.sim;
}

std::vector<report::SkippedScenario> skipped_scenarios(const std::vector<Scenario>& scenarios,
                                                       const RunOptions& options) {
  std::vector<report::SkippedScenario> skipped;
  for (const Scenario& one : scenarios) {
    if (options.sim && !one.sim) {
      skipped.push_back(
          {one.name, one.file, history::World::sim, R"("worlds" does not list "sim")"});
    }
    if (options.live && !one.live) {
      skipped.push_back({one.name, one.file, history::World::live, one.why_not_live});
    }
  }
  return skipped;
}

// Checks that the scenarios can run with these options. If not, prints the errors and returns
// false.
bool validate_scenarios(const std::vector<Scenario>& scenarios, const RunOptions& options) {
  bool good = true;
  bool any_runs = false;
  for (const auto& scenario : scenarios) {
    const bool runs = (options.sim && scenario.sim) || (options.live && scenario.live);
    any_runs = any_runs || runs;
    if (runs) external::check_drivers(scenario);

    // Each negative control must be a valid scenario, too.
    for (const auto& control : scenario.negative_controls) {
      const auto parsed = run::parse_control(scenario, control);
      if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
        print_all({errors->front()});
        good = false;
      } else if (runs) {
        Scenario variant = std::get<Scenario>(parsed);
        variant.sim = true;  // Controls are always simulated.
        external::check_drivers(variant);
      }
    }

    if (!options.live || !scenario.live) continue;
    if (!options.redis.empty()) {
      good &= !print_all(live::validate_for_existing_servers(scenario, options.redis));
    }
    if (const auto refused = check_live_scale(scenario, options)) {
      print_note(report::escape_terminal(*refused));
      good = false;
    }
  }

  if (any_runs) return good;
  std::string reasons;
  for (const auto& one : skipped_scenarios(scenarios, options)) reasons += skipped_text(one) + "; ";
  bad_input(
      fmt::format("nothing to run: {}use --world {}", reasons, options.live ? "sim" : "live"));
}

using Scenarios = std::vector<const Scenario*>;

// Runs live scenarios concurrently and prints their results in order. Each needs only about 3 % of
// a core, so the default is three at a time.
void run_all_live(const Scenarios& wanted, const RunOptions& options, std::size_t name_width,
                  std::vector<report::ScenarioResult>& results) {
  // A live run watches for Ctrl-C itself, so that it can stop its servers and report.
  const auto run = [&](std::uint64_t i) {
    return interrupted ? std::nullopt : std::optional(run_live(*wanted[i], options));
  };
  const auto add = [&](std::uint64_t, std::optional<report::ScenarioResult> result) {
    if (result) print_line(results.emplace_back(std::move(*result)), name_width);
    return engine::Next::go_on;
  };
  engine::run_trials(wanted.size(), {.jobs = options.jobs.value_or(kLiveJobs)}, run, add);
}

// Evaluates the tally of a merge, or else simulates the scenario. A command that the simulator
// lacks fails only this result, so that the other scenarios and the live runs still take place.
report::ScenarioResult run_simulated(const Scenario& scenario, const RunOptions& options,
                                     const engine::Tally* merged) {
  try {
    return evaluate_tally(scenario, options,
                          merged != nullptr ? *merged : simulate(scenario, options));
  } catch (const simulated::NotSimulated& missing) {
    engine::Tally failed;
    failed.totals.runs = failed.environment_failures = 1;
    failed.environment_failure = missing.what();
    return run::conclude(scenario, history::World::sim, options.seed, failed);
  }
}

// Runs and prints the simulated scenarios, and then the live ones. During a merge, `merged` has the
// tally of each scenario, and replaces its simulation.
report::Report run_all(const std::vector<Scenario>& scenarios, const RunOptions& options,
                       const std::vector<engine::Tally>& merged) {
  Scenarios live;
  report::Report report{HOLDFAST_VERSION, {}};
  std::size_t name_width = 0;
  for (const Scenario& scenario : scenarios) {
    if (options.sim && scenario.sim) ++report.requested;
    if (options.live && scenario.live) live.push_back(&scenario);
    name_width = std::max(name_width, scenario.name.size());
  }
  report.requested += live.size();
  report.skipped = skipped_scenarios(scenarios, options);

  for (std::size_t i = 0; i < scenarios.size() && !interrupted; ++i) {
    if (!options.sim || !scenarios[i].sim) continue;
    try {
      report.scenarios.push_back(
          run_simulated(scenarios[i], options, merged.empty() ? nullptr : &merged[i]));
    } catch (const util::Stopped&) {
      break;  // The earlier scenarios still get their reports.
    }
    print_line(report.scenarios.back(), name_width);
  }

  run_all_live(live, options, name_width, report.scenarios);
  compare_worlds(report);
  run::note_disagreements(report);
  report.interrupted = interrupted;
  return report;
}

// Writes the report files, prints the summary and returns the exit code.
int write_results(report::Report& report, const RunOptions& options) {
  bool failed = print_error(report::write_reports(report, options.out));
  if (!options.junit.empty()) {
    failed |= print_error(write_copy(options.junit, render_junit(report)));
  }
  if (!options.json.empty()) failed |= print_error(write_copy(options.json, render_json(report)));
  print_report(report, options.explain);

  engine::Ending ending{report.interrupted, failed, /*has_passed=*/true};
  for (const report::ScenarioResult& result : report.scenarios) {
    ending.has_environment_failure |= result.environment_failures > 0;
    ending.has_passed &= result.met;
  }
  return engine::exit_code(ending);
}

}  // namespace

int run_command(const Arguments& arguments, Sharding& sharding) {
  const auto options = parse_run_options(arguments, sharding);
  auto scenarios = parse_all(options);
  name_namesakes(scenarios);
  for (Scenario& one : scenarios) one.max_events = options.max_events.value_or(one.max_events);
  for (Scenario& one : scenarios) choose_worlds(one, options);
  if (!validate_scenarios(scenarios, options)) return kBadInput;

  // Find unwritable outputs before the runs, which can take hours.
  exit_on_error(report::create_folder(options.out));
  for (const std::string& file : {options.junit, options.json}) {
    if (!file.empty()) exit_on_error(check_copy_path(file, options.out));
  }

  // Without shards, run_all() simulates, so that each verdict is printed as soon as it is known.
  std::vector<engine::Tally> merged;
  if (sharding.is_sharded()) {
    merged = sharding.collect(scenarios, options.out, [&](std::size_t i, engine::Share share) {
      return scenarios[i].sim ? simulate(scenarios[i], options, share) : engine::Tally();
    });
  }

  report::Report report = run_all(scenarios, options, merged);
  return write_results(report, options);
}

}  // namespace holdfast::cli
