#include "scenarios/src/cli/explore_options.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>
#include <utility>

#include "reports/text/plain_text.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/commands/explore/plan.h"
#include "scenarios/src/model/catalogue_files.h"
#include "scenarios/src/model/document.h"
#include "scenarios/src/model/duration.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/file_text.h"
#include "scenarios/src/model/nearest_name.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::cli {

namespace {

constexpr const char* kKeepGoingHelp = "search on after the first bug";

po::options_description explore_options_description() {
  po::options_description options(
      "usage: holdfast explore SCENARIO... [options]\n"
      "Searches for faults and client timing that break the lock, and saves each finding as a\n"
      "small scenario. SCENARIO is a file or a folder. A file needs only \"servers\" and "
      "\"lock\".\n"
      "Exits with 1 for a bug or an incomplete search.\n\nexample: holdfast explore my-lock.json "
      "--budget "
      "30s\n\noptions");
  auto add = options.add_options();
  add("budget", po::value<std::string>(),
      "per file: a time (30s), a count (10000runs), or \"sites\" for no random runs "
      "(default: all sites, then random runs up to 10s, or 1m with drivers)");
  add("keep-going", po::bool_switch(), kKeepGoingHelp);
  add("faults", po::value<std::string>(), "use only these kinds, as in pause,partition");
  add("max-faults", po::value<Count>(), "per run (default: 50)");
  add("invariant", po::value<std::string>(), "check only this invariant; implies --strict");
  add("strict", po::bool_switch(), "also exit with 1 for weaknesses and design limits");
  add("baseline", po::value<std::string>(),
      "fail only on findings that are not in this folder, or have become worse");
  add("explain", po::bool_switch(),
      "explain every finding, also design limits, and test settings as fixes (slow)");
  add("confirm-live", po::bool_switch(), "replay the findings on real Redis");
  add("seed", po::value<Count>(), "selects the random runs (default: 1)");
  add("set", po::value<Arguments>(), kSetHelp);
  add("allow-exec", kAllowExecHelp);
  add("jobs", po::value<Count>(), "parallel jobs (default: one per core)");
  add("shard", po::value<std::string>(), kShardHelp);
  add("out", po::value<std::string>()->default_value("reports-out"),
      "folder for findings/ and explore/");
  return options;
}

po::options_description test_options_description() {
  po::options_description options(
      "usage: holdfast test [FILE|DIR...] [options]\n"
      "Tests each lock file: replays the findings that are saved beside it, and then tries each\n"
      "fault at each command that the lock sends. Stops at the first bug, saves it beside the\n"
      "file, and exits with 1. The default is the working directory. This runs the project's "
      "code.\n\n"
      "example: holdfast test mylock.json\n\noptions");
  auto add = options.add_options();
  add("budget", po::value<std::string>()->default_value("sites"),
      "per file: a time (5m) or a count (1000runs), which adds random runs");
  add("keep-going", po::bool_switch(), kKeepGoingHelp);
  add("set", po::value<Arguments>(), kSetHelp);
  add("jobs", po::value<Count>(), "parallel jobs (default: one per core)");
  add("junit", po::value<std::string>()->default_value(""), "also write JUnit XML to this file");
  add("out", po::value<std::string>()->default_value("reports-out"), "folder for the reports");
  return options;
}

// Returns the lock files below a project's folder. Other JSON files are not ours, and those of the
// project's dependencies must not run.
std::vector<std::string> lock_files_in(const std::string& folder) {
  std::vector<std::string> files;
  std::uint64_t scenarios = 0;
  for (const std::string& file : model::catalogue_files(folder)) {
    const auto below = std::filesystem::path(file).lexically_relative(folder);
    const auto is_dependency = [](const auto& name) {
      return name == "site-packages" || name == "vendor";
    };
    const std::string text = model::read_text_file(file).value_or("");
    const bool may_be_ours =
        text.find(R"("servers")") != text.npos &&
        (text.find(R"("lock")") != text.npos || text.find(R"("app")") != text.npos);
    if (!may_be_ours || std::any_of(below.begin(), below.end(), is_dependency)) continue;

    // A file with a syntax error is kept, so that it gets its message.
    model::Errors ignored;
    const auto document = model::read_document(text, file, ignored);
    const auto has = [&](const char* key) { return document && document->find(key) != nullptr; };
    if (has("finding") || (document && !has("servers") && !has("lock"))) continue;
    if (has("faults") || has("expect")) {
      ++scenarios;
    } else {
      files.push_back(std::filesystem::path(file).lexically_normal());
    }
  }

  if (scenarios > 0) {
    print_note("Skipped " + report::counted(scenarios, "scenario") +
               R"( with "faults" or "expect"; use holdfast run for those.)");
  }
  if (files.empty())
    bad_input("test: " + folder +
              " has no lock file; start one with holdfast new mylock --driver LANGUAGE");
  return files;
}

void read_search_options(const po::variables_map& values, bool sharded, ExploreOptions& options) {
  explore::SearchOptions& search = options.search;

  // A shard cannot know whether another has an earlier bug, and a baseline is compared with all.
  options.keeps_going = values["keep-going"].as<bool>() || sharded || options.baseline;

  options.finishes_plan = values.count("budget") == 0;
  if (options.finishes_plan) {
    if (sharded) bad_input("--shard needs --budget with a count, such as 10000runs");
    options.time = std::chrono::seconds(10);
    options.time_with_drivers = std::chrono::minutes(1);
  } else if (values["budget"].as<std::string>() == "sites") {
    if (values.count("seed")) bad_input("--seed has no effect with --budget sites; remove one");
    search.should_stop_random = [] { return true; };
  } else {
    const BudgetOption budget = read_budget(values, sharded);
    options.time = options.time_with_drivers = budget.time;
    if (!budget.time) search.runs = budget.runs;
  }
  search.seed = read_count(values, "seed").value_or(search.seed);

  // The default is also the upper limit.
  std::size_t& most = search.filter.max_faults;
  most = read_count(values, "max-faults", 0, most).value_or(most);
  search.jobs = read_jobs(values);
  search.invariant = read_invariant(values);
}

// Returns true if the file has the key "finding".
bool is_finding(const std::string& text, const std::string& file) {
  model::Errors ignored;
  const auto document = model::read_document(text, file, ignored);
  return document && document->find("finding") != nullptr;
}

// Parses a file, which simulates its own clients once. Throws Exit if that outlasts a time budget.
auto parse_within_budget(const std::string& text, const std::string& file,
                         const po::variables_map& values, const ExploreOptions& options) {
  const auto is_late = [&, start = std::chrono::steady_clock::now()] {
    const bool is_timed = options.time && !options.finishes_plan;
    return is_timed && std::chrono::steady_clock::now() - start >= *options.time;
  };
  std::variant<explore::Subject, std::vector<model::ParseError>> result;
  const auto parse = [&] { result = explore::parse_subject(text, file, read_overrides(values)); };
  if (util::run_unless(is_late, parse)) return result;
  if (!is_late()) throw Exit{kInterrupted};

  print_error(file +
              ": nothing was tested, because the start and one run take longer than --budget " +
              values["budget"].as<std::string>() + "; raise it");
  throw Exit{kNotMet};
}

// Parses the scenario files, or prints their errors and throws Exit. A folder may also hold the
// findings of earlier searches, so a finding is explored only if it is the only file.
void read_subjects(const ParsedArguments& parsed, ExploreOptions& options) {
  bool failed = false;
  std::map<std::string, std::string> files_by_prefix;
  for (const std::string& file : parsed.positional) {
    const auto text = model::read_text_file(file);
    if (!text) bad_input(file + ": the file cannot be read");
    if ((parsed.positional.size() > 1 || options.is_test) && is_finding(*text, file)) continue;

    auto result = parse_within_budget(*text, file, parsed.values, options);
    if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
      failed = print_all(*errors);
      continue;
    }
    const auto& subject =
        options.subjects.emplace_back(std::get<explore::Subject>(std::move(result)));
    print_all(subject.scenario.warnings);
    const auto [other, is_first] = files_by_prefix.emplace(finding_prefix(subject), file);
    if (!is_first) {
      bad_input("the findings of " + other->second + " and " + file +
                " would have the same names; rename one file");
    }
  }

  if (failed) throw Exit{kBadInput};
  if (options.subjects.empty()) {
    bad_input(
        "all of these files are findings; pass their lock file, or replay them with holdfast run");
  }
  // Find a missing driver before the first search, not after it.
  for (const explore::Subject& subject : options.subjects) {
    external::check_drivers(subject.scenario);
  }
}

// Reads --faults, a comma-separated list. Accepts only the kinds that the search can inject into
// some subject.
void read_fault_filter(const std::string& list, bool has_random_runs, ExploreOptions& options) {
  std::set<std::string_view> planned;
  for (std::size_t i = 0; !has_random_runs && i < options.subjects.size(); ++i) {
    for (const explore::PlannedTrial& one : plan_trials(options.subjects[i], {})) {
      for (const model::FaultSpec& fault : one.trial.faults) planned.insert(kind_of(fault).name());
    }
  }

  std::vector<std::string> usable;
  for (const model::FaultKind& kind : model::fault_kinds()) {
    const explore::FaultFilter filter{.kinds = {std::string(kind.name())}};
    const auto applies = [&](const explore::Subject& subject) {
      return has_random_runs ? has_random_faults(subject, filter) : planned.contains(kind.name());
    };
    if (std::ranges::any_of(options.subjects, applies)) usable.emplace_back(kind.name());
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
  options.is_verbose = values["explain"].as<bool>() || options.confirm_live;
  if (options.strict || options.confirm_live || values.count("baseline")) {
    options.depth = explore::Depth::design_limits;
  }
  if (values["explain"].as<bool>()) options.depth = explore::Depth::all_fixes;

  if (values.count("baseline")) {
    const auto folder = values["baseline"].as<std::string>();
    std::string problem = options.baseline.emplace().read(folder);

    // A baseline that contains the output would accept every finding in the next search.
    const auto findings = std::filesystem::absolute(options.out) / "findings";
    if (problem.empty() && *std::filesystem::relative(findings, folder).begin() != "..") {
      problem = "the search would add its findings to this folder; choose another --out";
    }
    if (!problem.empty()) bad_input("--baseline " + folder + ": " + problem);
  }

  read_search_options(values, sharding.is_sharded(), options);
  read_subjects(parsed, options);
  if (values.count("faults")) {
    read_fault_filter(values["faults"].as<std::string>(), !options.search.should_stop_random(),
                      options);
  }
  return options;
}

ExploreOptions parse_test_options(const Arguments& arguments) {
  ParsedArguments parsed = parse_arguments("test", arguments, test_options_description());
  model::allow_exec();
  ExploreOptions options;
  options.is_test = true;
  options.out = read_out(parsed.values);
  options.junit = read_path(parsed.values, "junit");
  read_search_options(parsed.values, /*sharded=*/false, options);

  const Arguments paths = std::exchange(parsed.positional, {});
  for (const std::string& path : paths.empty() ? Arguments{"."} : paths) {
    if (!std::filesystem::exists(path)) bad_input("test: " + path + ": no such file or folder");
    const auto files =
        std::filesystem::is_directory(path) ? lock_files_in(path) : scenario_files({path});
    parsed.positional.insert(parsed.positional.end(), files.begin(), files.end());
  }
  read_subjects(parsed, options);
  return options;
}

}  // namespace holdfast::cli
