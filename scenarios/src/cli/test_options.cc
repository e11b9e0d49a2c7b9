#include "scenarios/src/cli/test_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>
#include <utility>

#include "reports/render/secrets.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/files/checkout.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/files/user_text.h"
#include "scenarios/src/model/json/document.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/read/read.h"
#include "scenarios/src/model/text/nearest_name.h"
#include "scenarios/src/plan/first_calls.h"
#include "scenarios/src/plan/plan.h"
#include "scenarios/src/plan/shortcuts.h"
#include "scenarios/src/suite/course.h"
#include "scenarios/src/suite/requirements.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::cli {

namespace {

po::options_description test_options_description() {
  po::options_description options(
      "usage: holdfast test [FILE|DIR...] [options]\n"
      "       holdfast test FINDING\n"
      "Tests each lock file: replays the findings that are saved beside it, and then tries each\n"
      "fault at each command that the lock sends. Prints each bug, and a table of how much of "
      "each\n"
      "fault the lock survives. Exits with 1 for a bug, a missed requirement, or a result that is\n"
      "worse than in NAME.baseline.json. The default is the working directory. This runs the\n"
      "project's code. "
      "A saved finding is replayed step by step. If its faults no longer fit\n"
      "the lock's commands, a search takes its place.\n\n"
      "example: holdfast test mylock.json\n\noptions");
  auto add = options.add_options();
  add("update", po::bool_switch(), "record the table as NAME.baseline.json; go on after a bug");
  add("row", po::value<Arguments>(),
      "skip the search, measure only this row, and print its run; or \"all\" for the whole table");
  add("fail-fast", po::bool_switch(), "stop at the first bug or row that fails");
  add("budget", po::value<std::string>(),
      "time (5m) or runs (2000runs) per file: first the planned runs, then further ones");
  add("seed", po::value<Count>(), "selects the random runs (default: 1)");
  add("strict", po::bool_switch(), "also fail on weaknesses and design limits");
  add("explain", po::bool_switch(),
      "print every finding in full, and test settings as fixes (slow)");
  add("confirm-live", po::bool_switch(), "repeat the findings and the table's runs on real Redis");
  add("every-poll", po::bool_switch(), "skip no poll, heartbeat or timer (slow)");
  add("faults", po::value<std::string>(), "use only these kinds, as in pause,partition");
  add("max-faults", po::value<Count>(), "per run (default: 50)");
  add("set", po::value<Arguments>(), kSetHelp);
  add("jobs", po::value<Count>(), "parallel jobs (default: one per core; 3 live)");
  add("shard", po::value<std::string>(), kShardHelp);
  add("junit", po::value<std::string>()->default_value(""), "also write JUnit XML to this file");
  add("out", po::value<std::string>()->default_value("reports-out"), "folder for the reports");
  add("save-in", po::value<std::string>()->default_value(""),
      "keep NAME.findings in this folder, not beside the lock file");
  return options;
}

void read_search_options(const po::variables_map& values, bool sharded, TestOptions& options) {
  search::SearchOptions& search = options.search;

  search.has_random_runs = values.contains("budget");
  if (search.has_random_runs) {
    const BudgetOption budget = read_budget(values, sharded);
    options.time = budget.time;
    if (!budget.time) search.runs = budget.runs;
  } else if (values.contains("seed")) {
    bad_input("--seed selects random runs, but there are none; add --budget");
  }
  search.seed = read_count(values, "seed").value_or(search.seed);

  // The default is also the upper limit.
  std::size_t& most = search.filter.max_faults;
  most = read_count(values, "max-faults", 0, most).value_or(most);
  search.jobs = read_jobs(values);
  if (values.contains("jobs")) options.live_jobs = search.jobs;
}

// Returns the options, other than --set, that decide what a search finds.
std::string search_words(const Arguments& options) {
  constexpr std::array kNames{"--budget",     "--seed",   "--faults",
                              "--max-faults", "--strict", "--every-poll"};
  std::string words;
  for (const std::string& option : options) {
    if (std::ranges::count(kNames, option.substr(0, option.find('='))) == 0) continue;
    words += " " + model::shell_word(option);
  }
  return words;
}

// Returns the lock file and the overrides from which a finding comes, or nullopt for another file.
std::optional<model::FindingSource> source_of_finding(const std::string& file) {
  model::Errors errors;
  const auto document =
      model::read_document(model::read_user_text(file, errors).value_or(""), file, errors);
  if (!document || document->find("finding") == nullptr) return std::nullopt;

  if (document->find("expect") != nullptr && document->find("finding")->find("cause") == nullptr) {
    bad_input(file + " is the evidence of a table; pass it to holdfast run");
  }

  model::Scenario scenario;
  scenario.file = file;
  model::read_finding(*document->find("finding"), scenario, errors);
  if (print_all(errors.sorted())) throw Exit{kBadInput};
  if (!model::is_file(scenario.finding->file)) {
    bad_input(file + ": its lock file " + scenario.finding->file +
              R"( is missing; correct "file" in "finding")");
  }
  return scenario.finding;
}

// Rejects the arguments that the replay of one finding would ignore.
void check_replay_arguments(const ParsedArguments& parsed, const std::string& finding) {
  if (parsed.positional.size() > 1) {
    bad_input(finding + " is a finding; pass it alone, or its lock file to replay all");
  }
  for (const char* name :
       {"budget", "update", "fail-fast", "faults", "max-faults", "shard", "row"}) {
    if (!parsed.values.contains(name) || parsed.values[name].defaulted()) continue;
    bad_input(fmt::format("--{} has no effect on the replay of a finding; remove it", name));
  }
}

// Calls `work`, which simulates. Throws Exit if that outlasts a time budget.
void start_within_budget(const std::string& file, const TestOptions& options,
                         const std::function<void()>& work) {
  const auto is_late = [&, start = std::chrono::steady_clock::now()] {
    return options.time && std::chrono::steady_clock::now() - start >= *options.time;
  };
  if (util::run_unless(is_late, work)) return;

  // A file that has tested nothing fails.
  if (is_late()) {
    print_error(file +
                ": nothing was tested, because the start and one run take longer than "
                "--budget; raise it");
  }
  throw Exit{engine::exit_code({.was_interrupted = !is_late(), .has_passed = false})};
}

// Parses a file, and tries its clients and calls once.
auto parse_within_budget(const std::string& text, const std::string& file,
                         const std::map<std::string, std::string>& set,
                         const TestOptions& options) {
  std::variant<plan::Subject, std::vector<model::ParseError>> result;
  const auto parse = [&] {
    result = plan::parse_subject(text, file, set, /*finds_shortcuts=*/false);
    const auto* const subject = std::get_if<plan::Subject>(&result);
    if (subject != nullptr && subject->scenario.lock.driver() != nullptr) {
      plan::require_working_calls(subject->scenario);
      external::require_ttl(subject->scenario);
    }
  };
  start_within_budget(file, options, parse);
  return result;
}

// Finds the shortcuts of each lock. That takes a waiter through every poll of a TTL, so the bugs
// that need no waiting are looked for first.
void prepare_searches(const po::variables_map& values, TestOptions& options) {
  const bool searches_all = !values.contains("row") && !values.contains("faults");
  options.immediate_bugs.resize(options.subjects.size());
  engine::for_each_index(options.subjects.size(), options.search.jobs, [&](std::size_t i) {
    plan::Subject& subject = options.subjects[i];
    if (subject.scenario.application) return;
    start_within_budget(subject.scenario.file, options, [&] {
      if (searches_all) {
        options.immediate_bugs[i] = suite::search_without_waiting(subject, options.search.ending);
      }
      if (options.immediate_bugs[i] || values["every-poll"].as<bool>()) return;
      subject.shortcuts = plan::find_shortcuts(subject.scenario);
    });
  });
}

// Parses the lock files, or prints their errors and throws Exit.
void read_subjects(const ParsedArguments& parsed, TestOptions& options) {
  bool failed = false;
  std::set<std::string> files;
  for (std::string file : parsed.positional) {
    std::map<std::string, std::string> set = read_overrides(parsed.values);

    // A finding points to another file, so follow it only if the input is trusted, unlike a shard.
    if (auto source = model::is_exec_allowed() ? source_of_finding(file) : std::nullopt) {
      check_replay_arguments(parsed, file);
      options.finding = std::exchange(
          file,
          std::filesystem::path(source->file).lexically_proximate(std::filesystem::current_path()));
      set.merge(source->set);
    }

    model::Errors unreadable;
    const auto text = model::read_user_text(file, unreadable);
    if (!text) bad_input(unreadable.sorted().front().text());

    report::add_secrets_of_file(file, *text);
    note_short_secrets();
    auto result = parse_within_budget(*text, file, set, options);
    if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
      failed = print_all(*errors);
      continue;
    }
    const auto& subject = options.subjects.emplace_back(std::get<plan::Subject>(std::move(result)));
    failed |= print_all(suite::check_requirements(subject));
    if (!files.insert(model::path_in_checkout(file)).second) {
      bad_input(file + " is given twice; remove one");
    }
  }

  if (failed) throw Exit{kBadInput};
  make_names_unique(options.subjects);

  // Find a missing driver before the first search, not after it.
  for (const plan::Subject& subject : options.subjects) {
    external::check_drivers(subject.scenario);
  }
}

// Reads --faults, a comma-separated list. Accepts only the kinds that the search can inject into
// some subject.
void read_fault_filter(const std::string& list, TestOptions& options) {
  const bool has_random_runs = options.search.has_random_runs;
  std::set<std::string_view> planned;
  for (std::size_t i = 0; !has_random_runs && i < options.subjects.size(); ++i) {
    for (const plan::PlannedTrial& one : plan_trials(options.subjects[i], {})) {
      for (const model::FaultSpec& fault : one.trial.faults) planned.insert(kind_of(fault).name());
    }
  }

  std::vector<std::string> usable;
  for (const model::FaultKind& kind : model::fault_kinds()) {
    const plan::FaultFilter filter{.kinds = {std::string(kind.name())}};
    const auto applies = [&](const plan::Subject& subject) {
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

// Reads --row. Accepts only the rows that every lock file has.
std::set<suite::Row> read_rows(const po::variables_map& values, const TestOptions& options) {
  for (const char* name : {"budget", "strict", "faults", "max-faults", "shard"}) {
    if (!values.contains(name) || values[name].defaulted()) continue;
    bad_input(fmt::format("--row skips the search, so --{} has no effect; remove it", name));
  }

  const auto& names = values["row"].as<Arguments>();
  for (const plan::Subject& subject : options.subjects) {
    const std::string& file = subject.scenario.file;
    if (subject.scenario.application) {
      bad_input(file + ": an application has no table; remove --row");
    }

    std::vector<std::string> known{"all"};
    for (const suite::Row row : suite::applicable_rows(subject)) known.emplace_back(info(row).name);
    for (const std::string& name : names) {
      if (std::ranges::count(known, name) > 0) continue;
      bad_input(fmt::format(R"(--row: the table of {} has no row "{}"{})", file, name,
                            model::suggestion(name, known)));
    }
  }

  std::set<suite::Row> rows;
  if (std::ranges::count(names, "all") > 0) return rows;
  for (const std::string& name : names) rows.insert(suite::find_row(name)->id);
  return rows;
}

// Rejects the options with which --update would not record the whole table of the lock file.
void check_update_arguments(const po::variables_map& values) {
  for (const char* name : {"faults", "max-faults", "set", "row"}) {
    if (!values.contains(name)) continue;
    bad_input(
        fmt::format("--update records the whole test of the file as it is; remove --{}", name));
  }
}

}  // namespace

TestOptions parse_test_options(const Arguments& arguments, Sharding& sharding) {
  // A forged shard must not get a merge to run programs.
  if (!sharding.is_merging()) model::allow_exec();
  const auto parsed = sharding.parse("test", arguments, test_options_description(), lock_files);
  const po::variables_map& values = parsed.values;

  TestOptions options;
  options.search_words = search_words(parsed.options);
  options.out = read_out(values);
  options.save_in = read_path(values, "save-in");
  options.junit = read_path(values, "junit");
  options.search.is_strict = values["strict"].as<bool>();
  options.confirm_live = values["confirm-live"].as<bool>();
  options.is_verbose = values["explain"].as<bool>() || options.confirm_live;
  options.updates_baseline = values["update"].as<bool>();
  if (options.updates_baseline) check_update_arguments(values);
  // To record a baseline, the user must accept every bug, and so has to see them all.
  if (!options.updates_baseline) options.search.ending = search::Ending::once_failed;
  if (values["fail-fast"].as<bool>()) options.search.ending = search::Ending::at_first_failure;
  read_search_options(values, sharding.is_sharded(), options);
  options.search.filter.only_for_bugs = !options.search.is_strict && !values.contains("faults");
  read_subjects(parsed, options);
  const auto has_table = [](const plan::Subject& one) { return !one.scenario.application; };
  if (options.updates_baseline && std::ranges::none_of(options.subjects, has_table)) {
    bad_input("an application has no table that a baseline could record; remove --update");
  }
  if (values.contains("row")) options.rows = read_rows(values, options);
  prepare_searches(values, options);
  if (values.contains("faults")) read_fault_filter(values["faults"].as<std::string>(), options);

  if (options.search.is_strict || options.confirm_live || !options.finding.empty()) {
    options.depth = search::Depth::design_limits;
  }
  if (values["explain"].as<bool>()) options.depth = search::Depth::all_fixes;
  return options;
}

}  // namespace holdfast::cli
