#include "scenarios/src/cli/explore_options.h"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/commands/explore/placements.h"
#include "scenarios/src/model/duration.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/nearest_name.h"

namespace holdfast::cli {

namespace {

po::options_description explore_options_description() {
  po::options_description options(
      "usage: holdfast explore SCENARIO [options]\n"
      "Searches for faults and client timing that break the lock, and saves each finding as a\n"
      "small scenario. The file needs only \"servers\" and \"lock\". Exits with 1 if it finds a "
      "bug.\n\nexample: holdfast explore my-lock.json --budget 30s\n\noptions");
  auto add = options.add_options();
  add("budget", po::value<std::string>()->default_value("10s"),
      "a time (1m with drivers), or a count: 10000runs");
  add("strategy", po::value<std::string>()->default_value("swarm"),
      "swarm (random) or exhaustive (every command and failpoint)");
  add("faults", po::value<std::string>(), "use only these kinds, as in pause,partition");
  add("max-faults", po::value<Count>(), "per run (default: 50 swarm, 2 exhaustive)");
  add("invariant", po::value<std::string>(), "check only this invariant; implies --strict");
  add("strict", po::bool_switch(), "also exit with 1 for weaknesses and design limits");
  add("baseline", po::value<std::string>(), "fail only on findings that are not in this folder");
  add("confirm-live", po::bool_switch(), "replay the findings on real Redis");
  add("seed", po::value<Count>(), "swarm: the random seed (default: 1)");
  add("set", po::value<Arguments>(), kSetHelp);
  add("allow-exec", kAllowExecHelp);
  add("jobs", po::value<Count>(), "parallel jobs (default: one per core)");
  add("shard", po::value<std::string>(), kShardHelp);
  add("out", po::value<std::string>()->default_value("reports-out"), "folder for findings/");
  return options;
}

void read_search_options(const po::variables_map& values, bool sharded, ExploreOptions& options) {
  explore::SearchOptions& search = options.search;

  const BudgetOption budget = read_budget(values, sharded);
  options.time = budget.time;
  if (!budget.time) search.runs = budget.runs;

  const auto strategy = values["strategy"].as<std::string>();
  search.exhaustive = strategy == "exhaustive";
  if (!search.exhaustive && strategy != "swarm") {
    bad_input("--strategy " + strategy + ": expected swarm or exhaustive");
  }
  if (search.exhaustive && values.count("seed")) bad_input("--seed needs --strategy swarm");
  search.seed = read_count(values, "seed").value_or(search.seed);

  // The default for a swarm is also the upper limit.
  std::size_t& most = search.filter.max_faults;
  most = read_count(values, "max-faults", 0, most).value_or(search.exhaustive ? 2 : most);
  search.jobs = read_jobs(values);
  search.invariant = read_invariant(values);
}

// Parses the one scenario file, or prints its errors and throws Exit.
void read_subject(const ParsedArguments& parsed, ExploreOptions& options) {
  const auto& files = parsed.positional;
  if (files.size() != 1) bad_input("explore needs one scenario; see holdfast explore --help");
  const auto text = model::read_text_file(files.front());
  if (!text) bad_input(files.front() + ": the file cannot be read");

  auto subject = explore::parse_subject(*text, files.front(), read_overrides(parsed.values));
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&subject)) {
    print_all(*errors);
    throw Exit{kBadInput};
  }
  options.subject = std::get<explore::Subject>(std::move(subject));
  print_all(options.subject.scenario.warnings);
}

// Reads --faults, a comma-separated list. Accepts only the kinds that the strategy can inject into
// the subject.
void read_fault_filter(const std::string& list, ExploreOptions& options) {
  std::vector<std::string> usable;
  for (const model::FaultKind& kind : model::fault_kinds()) {
    const explore::FaultFilter filter{.kinds = {std::string(kind.name())}};
    const bool applies = options.search.exhaustive ? !fault_menu(options.subject, filter).empty()
                                                   : has_random_faults(options.subject, filter);
    if (applies) usable.emplace_back(kind.name());
  }

  // The extra comma turns an empty list or a trailing comma into an empty name, which is an error.
  std::istringstream names(list + ",");
  for (std::string name; std::getline(names, name, ',');) {
    if (std::ranges::count(usable, name) == 0) {
      bad_input("--faults: \"" + name + "\" is not a fault that this search can inject" +
                model::suggestion(name, usable));
    }
    options.search.filter.kinds.insert(name);
  }
}

}  // namespace

ExploreOptions parse_explore_options(const Arguments& arguments, Sharding& sharding) {
  const auto parsed = sharding.parse("explore", arguments, explore_options_description());
  const po::variables_map& values = parsed.values;
  ExploreOptions options;
  options.out = read_out(values);
  options.strict = values["strict"].as<bool>() || values.count("invariant");
  options.confirm_live = values["confirm-live"].as<bool>();

  if (values.count("baseline")) {
    const auto folder = values["baseline"].as<std::string>();
    std::string problem = explore::read_baseline(folder, options.baseline.emplace());

    // A baseline that contains the output would accept every finding in the next search.
    const auto findings = std::filesystem::absolute(options.out) / "findings";
    if (problem.empty() && *std::filesystem::relative(findings, folder).begin() != "..") {
      problem = "the search would add its findings to this folder; choose another --out";
    }
    if (!problem.empty()) bad_input("--baseline " + folder + ": " + problem);
  }

  read_search_options(values, sharding.is_sharded(), options);
  read_subject(parsed, options);
  if (values.count("faults")) read_fault_filter(values["faults"].as<std::string>(), options);
  if (values["budget"].defaulted() && uses_drivers(options.subject.scenario)) {
    options.time = std::chrono::minutes(1);
  }
  return options;
}

}  // namespace holdfast::cli
