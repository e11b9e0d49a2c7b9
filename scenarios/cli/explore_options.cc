#include "scenarios/cli/explore_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <sstream>
#include <thread>

#include "scenarios/cli/parse_arguments.h"
#include "scenarios/cli/sharding.h"
#include "scenarios/explore/placements.h"
#include "scenarios/format/duration.h"
#include "scenarios/format/enum_names.h"
#include "scenarios/format/fault_kinds.h"
#include "scenarios/format/file_text.h"
#include "scenarios/format/nearest_name.h"

namespace holdfast::cli {

namespace po = boost::program_options;

namespace {

po::options_description explore_options_description() {
  po::options_description options(
      "usage: holdfast explore SCENARIO [options]\n"
      "Searches for faults and client timing that break the lock, and saves each finding as a\n"
      "small scenario. The file needs only \"servers\" and \"lock\". Exits with 1 if it finds a "
      "bug.\n\nexample: holdfast explore my-lock.json --budget 30s\n\noptions");
  auto add = options.add_options();
  add("budget", po::value<std::string>()->default_value("10s"), "a time, or a count: 10000runs");
  add("strategy", po::value<std::string>()->default_value("swarm"),
      "swarm (random) or exhaustive (every command and failpoint)");
  add("faults", po::value<std::string>(), "use only these kinds, as in pause,partition");
  add("max-faults", po::value<Count>(), "per run (default: 50 swarm, 2 exhaustive)");
  add("invariant", po::value<std::string>(), "check only this invariant; implies --strict");
  add("strict", po::bool_switch(), "also exit with 1 for design limits");
  add("confirm-live", po::bool_switch(), "replay the findings on real Redis");
  add("seed", po::value<Count>(), "swarm: the random seed (default: 1)");
  add("set", po::value<Arguments>(), kSetHelp);
  add("allow-exec", kAllowExecHelp);
  add("jobs", po::value<Count>(), "parallel jobs (default: one per core)");
  add("shard", po::value<std::string>(), kShardHelp);
  add("out", po::value<std::string>()->default_value("reports-out"), "folder for findings/");
  add("help", "print this help");
  return options;
}

// This and the next two functions return kOk, or kBadInput after printing an error.
int read_search_options(const po::variables_map& values, bool sharded, ExploreOptions& options) {
  explore::SearchOptions& search = options.search;
  const auto budget = values["budget"].as<std::string>();
  std::int64_t runs = 0;
  const char* unit = std::from_chars(budget.data(), budget.data() + budget.size(), runs).ptr;
  options.time = scenario::parse_duration(budget);
  if (runs > 0 && std::string_view(unit) == "runs") {
    search.runs = static_cast<std::uint64_t>(runs);
  } else if (options.time <= Duration::zero()) {
    return bad_input("--budget " + budget +
                     ": expected a positive time (30s) or count (10000runs)");
  } else if (sharded) {
    return bad_input("--budget " + budget + ": --shard needs a count, such as 10000runs");
  }
  const auto strategy = values["strategy"].as<std::string>();
  search.exhaustive = strategy == "exhaustive";
  if (!search.exhaustive && strategy != "swarm") {
    return bad_input("--strategy " + strategy + ": expected swarm or exhaustive");
  }
  if (search.exhaustive && values.count("seed")) return bad_input("--seed needs --strategy swarm");
  const auto count = [&](const char* name, std::uint64_t fallback) {
    return values.count(name) ? values[name].as<Count>().value : fallback;
  };
  search.seed = count("seed", search.seed);
  const std::size_t most = search.filter.max_faults;
  search.filter.max_faults = count("max-faults", search.exhaustive ? 2 : most);
  if (search.filter.max_faults > most) {
    return bad_input(
        fmt::format("--max-faults {}: expected 0 to {}", search.filter.max_faults, most));
  }
  const std::uint64_t jobs = count("jobs", std::max(1U, std::thread::hardware_concurrency()));
  if (jobs == 0 || jobs > kMaxJobs) {
    return bad_input(fmt::format("--jobs {}: expected 1 to {}", jobs, kMaxJobs));
  }
  search.jobs = static_cast<unsigned>(jobs);
  if (!values.count("invariant")) return kOk;
  const auto name = values["invariant"].as<std::string>();
  if (check::find_invariant(name) == check::kInvariants) {
    return bad_input("--invariant " + name + ": no such invariant" +
                     scenario::suggestion(name, scenario::invariant_names()));
  }
  search.invariant = static_cast<check::Invariant>(check::find_invariant(name));
  return kOk;
}

int read_subject(const ParsedArguments& parsed, ExploreOptions& options) {
  std::string problem;
  const auto files = scenario_files(parsed.positional, problem);
  if (!problem.empty()) return bad_input(problem);
  if (files.size() != 1)
    return bad_input("explore needs one scenario; see holdfast explore --help");
  const auto text = scenario::read_text_file(files.front());
  if (!text) return bad_input(files.front() + ": the file cannot be read");
  const auto set = read_overrides(parsed.values);
  if (!set) return kBadInput;
  auto subject = explore::parse_subject(*text, files.front(), *set);
  const auto* errors = std::get_if<std::vector<scenario::ParseError>>(&subject);
  if (errors == nullptr) options.subject = std::get<explore::Subject>(subject);
  for (const auto& message : errors != nullptr ? *errors : options.subject.scenario.warnings) {
    std::fprintf(stderr, "%s\n", message.text().c_str());
  }
  return errors != nullptr ? kBadInput : kOk;
}

int read_fault_filter(const std::string& list, ExploreOptions& options) {
  std::vector<std::string> usable;
  for (const scenario::FaultKind& kind : scenario::fault_kinds()) {
    const explore::FaultFilter filter{.kinds = {std::string(kind.name())}};
    const bool applies = options.search.exhaustive ? !fault_menu(options.subject, filter).empty()
                                                   : has_random_faults(options.subject, filter);
    if (applies) usable.emplace_back(kind.name());
  }
  std::istringstream names(list + ",");
  for (std::string name; std::getline(names, name, ',');) {
    if (std::ranges::count(usable, name) == 0) {
      return bad_input("--faults: \"" + name + "\" is not a fault that this search can inject" +
                       scenario::suggestion(name, usable));
    }
    options.search.filter.kinds.insert(name);
  }
  return kOk;
}

}  // namespace

std::variant<ExploreOptions, int> parse_explore_options(const Arguments& arguments, bool sharded) {
  const auto result = parse_arguments("explore", arguments, explore_options_description());
  if (const int* code = std::get_if<int>(&result)) return *code;
  const auto& parsed = std::get<ParsedArguments>(result);
  const po::variables_map& values = parsed.values;
  ExploreOptions options;
  options.out = values["out"].as<std::string>();
  if (options.out.empty()) return bad_input("--out: expected a path");
  options.strict = values["strict"].as<bool>() || values.count("invariant");
  options.confirm_live = values["confirm-live"].as<bool>();
  int code = read_search_options(values, sharded, options);
  if (code == kOk) code = read_subject(parsed, options);
  if (code == kOk && values.count("faults")) {
    code = read_fault_filter(values["faults"].as<std::string>(), options);
  }
  if (code != kOk) return code;
  return options;
}

}  // namespace holdfast::cli
