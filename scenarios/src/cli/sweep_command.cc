// `holdfast sweep` measures a scenario for each value of one setting.
#include <fmt/format.h>

#include <atomic>

#include "reports/render/output_files.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/commands/sweep/table.h"
#include "scenarios/src/model/overrides.h"
#include "scenarios/src/model/parse.h"

namespace holdfast::sweep {

HOLDFAST_SHARD_MEMBERS(Durations::Bucket, ended, censored)
HOLDFAST_SHARD_MEMBERS(Durations, buckets)
HOLDFAST_SHARD_MEMBERS(Measurement::Run, seed, violations, checked, acquisitions, failed_calls,
                       commands, nanoseconds)
HOLDFAST_SHARD_MEMBERS(Measurement, runs, waits, holder_recovery, server_recovery, remarks)

}  // namespace holdfast::sweep

namespace holdfast::cli {

namespace {

po::options_description sweep_options() {
  po::options_description options(
      "usage: holdfast sweep SCENARIO --vary PATH=VALUES [options]\n"
      "Simulates the scenario with each value. Measures violation rates, waits,\n"
      "throughput, Redis load and recovery times.\n\n"
      "example: holdfast sweep workers.json --vary lock.ttl=1s..60s\n\noptions");
  auto add = options.add_options();
  add("vary", po::value<std::string>(),
      "PATH=A,B,C, PATH=FROM..TO (in steps of 1, 2, 5, 10, ...) or PATH=FROM..TO:STEP");
  add("set", po::value<Arguments>(), kSetHelp);
  add("allow-exec", kAllowExecHelp);
  add("invariant", po::value<std::string>(), "what to count (default: mutual-exclusion)");
  add("target", po::value<double>(), "acceptable violations per day (default: 1)");
  add("seeds", po::value<Count>()->default_value({100}, "100"), "runs per value");
  add("seed", po::value<Count>()->default_value({1}, "1"), "first random seed");
  add("jobs", po::value<Count>(), "parallel jobs (default: one per core)");
  add("max-events", po::value<Count>(), "the event budget of each run");
  add("shard", po::value<std::string>(), kShardHelp);
  add("out", po::value<std::string>()->default_value("reports-out"),
      "folder for sweep.csv and sweep.html");
  return options;
}

// Adds a scenario to `sweep` for each value of its parameter. Prints the errors of the first
// invalid one and throws Exit.
void load_variants(const std::string& file, const po::variables_map& values, sweep::Sweep& sweep) {
  const auto max_events = read_count(values, "max-events", 1, 4'000'000'000);
  if (max_events) sweep.run_options += fmt::format(" --max-events {}", *max_events);
  const auto fixed = read_overrides(values);

  for (const std::string& value : sweep.parameter.values) {
    const std::string assignment = sweep.parameter.path + '=' + value;
    auto overrides = fixed;
    if (!overrides.insert(model::parse_override(assignment).value()).second) {
      bad_input("both --set and --vary name " + sweep.parameter.path + "; remove one");
    }
    if (overrides.contains("/seeds")) bad_input("sweep does not read \"seeds\"; use --seeds");

    auto parsed = model::parse_file(file, overrides, model::Worlds::sim_only);
    if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
      for (const auto& error : *errors) {
        print_all({{error.origin, fmt::format("{} (with {})", error.with_advice(), assignment)}});
      }
      throw Exit{kBadInput};
    }
    auto& variant = sweep.scenarios.emplace_back(std::get<model::Scenario>(std::move(parsed)));
    if (!variant.sim) bad_input(file + ": sweep only simulates; add \"sim\" to \"worlds\"");
    variant.max_events = max_events.value_or(variant.max_events);
  }
  print_all(sweep.scenarios.back().warnings);
}

// Returns the sweep that the arguments describe, without measurements. Throws Exit on bad input.
sweep::Sweep plan_sweep(const ParsedArguments& parsed) {
  const po::variables_map& values = parsed.values;
  sweep::Sweep sweep;
  const auto& files = parsed.positional;
  if (files.size() != 1 || !values.contains("vary")) {
    bad_input("sweep: expected one scenario and --vary; see holdfast sweep --help");
  }

  const auto& vary = values["vary"].as<std::string>();
  const auto parameter = sweep::parse_parameter(vary);
  if (const auto* error = std::get_if<std::string>(&parameter)) {
    bad_input("--vary " + vary + ": " + *error);
  }
  sweep.parameter = std::get<sweep::Parameter>(parameter);

  if (values.contains("target")) sweep.target = values["target"].as<double>();
  if (sweep.target && !(sweep.target >= 1e-9 && sweep.target <= 1e9)) {
    bad_input(fmt::format("--target {}: expected 1e-9 to 1e9", *sweep.target));
  }
  sweep.invariant = read_invariant(values).value_or(sweep.invariant);
  sweep.run_options = allow_exec_option();
  load_variants(files.front(), values, sweep);
  return sweep;
}

}  // namespace

int sweep_command(const Arguments& arguments, Sharding& sharding) {
  const auto parsed = sharding.parse("sweep", arguments, sweep_options());
  const po::variables_map& values = parsed.values;
  const std::string out = read_out(values);
  const std::uint64_t seed = *read_count(values, "seed", 0, INT64_MAX);
  const std::uint64_t seeds = *read_count(values, "seeds", 2, 1'000'000);
  const unsigned jobs = read_jobs(values);

  sweep::Sweep sweep = plan_sweep(parsed);
  if (const auto problem = report::create_folder(out)) bad_input("--out: " + *problem);

  // All values use the same seeds.
  const auto measure_row = [&](std::size_t row, analysis::Share share) {
    const std::uint64_t runs = share.size(seeds);
    std::atomic<std::uint64_t> finished{0};
    const auto show_progress = [&] {
      const std::uint64_t count = ++finished;
      if (count % (runs / 100 + 1) != 0) return;  // Shows at most 100 updates.
      show_status(fmt::format("value {} of {}, run {} of {}", row + 1, sweep.scenarios.size(),
                              count, runs));
    };
    auto measured = measure_seeds(sweep.scenarios[row], sweep::Seeds{seed, seeds, share},
                                  sweep.invariant, jobs, interrupted, show_progress);
    show_status("");
    return measured;
  };
  sweep.measurements = sharding.collect(sweep.scenarios, out, measure_row);

  sweep::Table table = tabulate(sweep, program_name);
  if (interrupted) table.notes.emplace_back("Interrupted: these are the results so far.");
  print(render_text(table));
  exit_on_error(report::write_file(out + "/sweep.csv", render_csv(table)));
  exit_on_error(
      report::write_file(out + "/sweep.html", render_html(table, sweep.scenarios.front().text)));
  print("report: " + out + "/sweep.html\n");
  return interrupted ? kInterrupted : kOk;
}

}  // namespace holdfast::cli
