// `holdfast explore` searches for the faults and timing that break a lock. `holdfast test` is the
// same search, with the findings that are saved beside the lock file before it.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <mutex>
#include <set>

#include "reports/render/escape.h"
#include "reports/render/output_files.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/cli/explore_options.h"
#include "scenarios/src/cli/output_copy.h"
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/run_scenario.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/clients/observer_bridge.h"
#include "scenarios/src/commands/explore/first_calls.h"
#include "scenarios/src/commands/explore/saved_findings.h"
#include "scenarios/src/commands/explore/summary.h"
#include "scenarios/src/model/overrides.h"
#include "scenarios/src/model/parse.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::explore {
HOLDFAST_SHARD_MEMBERS(Example, trial, invariant, rank, first_run, seed)
HOLDFAST_SHARD_MEMBERS(PlannedRun, site, command, fault, state, worst)
HOLDFAST_SHARD_MEMBERS(SearchResult, runs, unfinished, grants, contended_grants, jobs, faults,
                       checked, examples, planned, ttl_margin, key_gap, was_planned, lacks_sites,
                       stopped_at_bug)
}  // namespace holdfast::explore

namespace holdfast::cli {
namespace {

using std::chrono::steady_clock;

// Counts the runs of a search, and gives each new bug a line at once. Thread-safe.
class SearchProgress {
 public:
  SearchProgress(const explore::Subject& subject, Progress& progress)
      : subject_(subject), progress_(progress) {}

  void add(const std::vector<analysis::Violation>& violations) {
    const std::lock_guard lock(mutex_);
    ++runs_;
    for (const analysis::Violation& violation : violations) {
      if (!violation.is_bug() || subject_.accepted.contains(violation.title())) continue;
      if (!bugs_.insert(violation.title()).second) continue;
      show_status("");
      print_note(fmt::format("Found {}: {}", violation.title(), violation.reason()));
      break;  // The run's other bugs may be the same mistake.
    }
    progress_.show([&] {
      const std::string rest = runs_ <= planned ? " of " + report::grouped(planned) : ", at random";
      return fmt::format("run {}{}: {}", report::grouped(runs_), rest,
                         report::counted(bugs_.size(), "bug"));
    });
  }

  bool has_bug() {
    const std::lock_guard lock(mutex_);
    return !bugs_.empty();
  }

  std::size_t planned = 0;  // Set before the first run.

 private:
  const explore::Subject& subject_;
  Progress& progress_;
  std::mutex mutex_;
  std::uint64_t runs_ = 0;
  std::set<std::string> bugs_;
};

// Replays a finding on real Redis and records the result. Returns false if the environment failed.
bool confirm_live(const explore::Subject& subject, explore::Finding& finding) {
  const model::LockSpec& lock = subject.scenario.lock;
  std::map<std::string, std::string> set{{"/worlds", R"(["live"])"}};

  // A live run needs an explicit request timeout, so pass the one that the simulation used.
  if (!lock.options.request_timeout && !lock.driver()) {
    set["/lock/request_timeout"] =
        fmt::format(R"("{}ns")", clients::request_timeout(lock.options).count());
  }

  // Freshly started nodes must be able to vote. That changes nothing else unless a node restarts.
  const bool restarts = std::ranges::any_of(finding.faults, [](const model::FaultSpec& fault) {
    return fault.is<model::Restart>() || fault.restart_after();
  });
  if (lock.algorithm == model::LockSpec::Algorithm::redlock && !restarts) {
    set["/lock/durable_nodes"] = "true";
  }

  const auto parsed = model::parse_text(finding.text, finding.name, set);
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    finding.live = "not run: " + errors->front().message;  // The advice is for a file's author.
    return true;
  }

  report::ScenarioResult result;
  try {
    result = run_live(std::get<model::Scenario>(parsed), RunOptions());
  } catch (const external::Failure& failure) {
    if (failure.exit_code != external::Failure::kRejected) throw;
    finding.live = std::string("not run: ") + failure.what();
    return true;
  } catch (const model::NotPermitted& error) {
    finding.live = std::string("not run: ") + error.what();
    return true;
  }

  const bool confirmed = std::ranges::any_of(result.invariants, [&](const auto& count) {
    return count.invariant == finding.violation.invariant && count.violated > 0;
  });
  finding.live = confirmed ? "confirmed" : "not reproduced in one run";
  if (result.interrupted) finding.live = "interrupted";
  if (result.environment_failures > 0) finding.live = "failed: " + result.environment_failure;
  return result.environment_failures == 0;
}

// Prints the result of one search, and ends with its worst finding.
void print_exploration(const ExploreOptions& options, const explore::Subject& subject,
                       const explore::Exploration& done, bool is_replay) {
  std::string text = is_replay ? "" : render_overview(done, options.is_verbose);
  for (const explore::Finding& finding : done.findings) {
    if (!options.baseline) break;
    text += finding.objection ? fmt::format("NEW    {} {}\n", finding.name, *finding.objection)
                              : fmt::format("known  {}\n", finding.name);
  }
  for (const auto& [title, reason] : subject.accepted) {
    const auto title_of = [](const explore::Finding& one) { return one.violation.title(); };
    if (done.fails() || std::ranges::count(done.findings, title, title_of) > 0) continue;
    text += fmt::format("{} was not found; you can remove it from \"accept\".\n", title);
  }

  const auto index = std::filesystem::path(options.out) / "explore/index.html";
  if (&subject == &options.subjects.back()) text += "report: " + index.string() + "\n";
  print(text + render_findings(done.findings, options.is_verbose));
}

// Writes the pages, junit.xml and report.md. Returns the first error.
std::optional<std::string> write_pages(const ExploreOptions& options,
                                       const std::vector<explore::Exploration>& explorations) {
  const std::filesystem::path folder = std::filesystem::path(options.out) / "explore";
  if (auto problem = report::create_folder(options.out, "explore")) return problem;
  const std::map<std::string, std::string> pages = render_pages(explorations);
  for (const auto& [file, page] : pages) {
    if (auto problem = report::write_file(folder / file, page)) return problem;
  }
  return options.junit.empty() ? std::nullopt : write_copy(options.junit, pages.at("junit.xml"));
}

// The searches of one command.
struct Explorer {
  const ExploreOptions& options;
  std::string folder;  // For the findings.
  std::vector<explore::Exploration> done = {};
  bool has_environment_failure = false, was_interrupted = false;
  Progress status = {};
  // For a test: the saved findings of the current file, and whether a replay has failed.
  const explore::SavedFindings* saved = nullptr;
  bool is_replay = false;

  // Returns the end of the subject's time budget, counted from `start`.
  steady_clock::time_point deadline_of(const explore::Subject& subject,
                                       steady_clock::time_point start) const {
    const auto time = time_for(subject);
    return time ? start + *time : steady_clock::time_point::max();
  }
  std::optional<Duration> time_for(const explore::Subject& subject) const {
    return uses_drivers(subject.scenario) ? options.time_with_drivers : options.time;
  }

  explore::SearchResult search(const explore::Subject& subject, steady_clock::time_point deadline,
                               analysis::Share share = {}) {
    // The last quarter of a time budget is for shrinking and for testing fixes. With drivers,
    // the fixes for a bug need another quarter, and a search without bugs needs only a tenth.
    SearchProgress progress(subject, status);
    const auto search_end = [&] {
      const int bug_parts = options.depth == explore::Depth::all_fixes ? 2 : 4;
      const int driver_parts = progress.has_bug() ? bug_parts : 10;
      const int parts = uses_drivers(subject.scenario) ? driver_parts : 4;
      return deadline - time_for(subject).value_or(Duration()) / parts;
    };

    explore::SearchOptions search = options.search;
    search.share = share;
    const auto is_late = [&] { return steady_clock::now() >= search_end(); };
    search.should_stop = [&] { return interrupted || (!options.finishes_plan && is_late()); };
    if (options.finishes_plan) search.should_stop_random = is_late;
    search.ends_search = [&](const analysis::Violation& one) {
      return !options.keeps_going && one.is_bug() && !subject.accepted.contains(one.title());
    };
    search.on_plan = [&](std::size_t runs) { progress.planned = runs; };
    search.on_run = [&](const auto& violations) { progress.add(violations); };
    explore::SearchResult result = explore::search(subject, search);
    show_status("");
    return result;
  }

  // Returns the replays of the saved findings if one fails, and otherwise the result of a search.
  explore::SearchResult test(const explore::Subject& subject, steady_clock::time_point deadline) {
    for (const std::string& file : saved->outdated) {
      print(file + " no longer applies to this lock; you can delete it.\n");
    }
    explore::SearchResult replays =
        saved->failing_replays({.should_stop = [] { return interrupted.load(); }});
    is_replay = !replays.examples.empty();
    if (!saved->scenarios.empty() && !interrupted) {
      print(fmt::format(
          "Replayed {}{}.\n", report::counted(saved->scenarios.size(), "saved finding"),
          is_replay ? ". The search will follow once no replay fails" : " without a failure"));
    }
    return is_replay ? replays : search(subject, deadline);
  }

  // Decides whether the finding fails the command, and saves it.
  void judge_and_save(const explore::Subject& subject, explore::Finding& finding) {
    const auto accepted = subject.accepted.find(finding.violation.title());
    if (accepted != subject.accepted.end()) finding.accepted = accepted->second;
    if (options.baseline) finding.objection = options.baseline->objection(finding);
    const bool is_known = !finding.accepted.empty() || (options.baseline && !finding.objection);
    finding.fails = !is_known && (finding.violation.is_bug() || options.strict);

    std::string file = folder + "/" + finding.name + ".json";
    has_environment_failure |= print_error(report::write_file(file, finding.text));
    if (saved != nullptr && finding.fails) {
      file = is_replay ? saved->file_of(finding) : "";
      if (file.empty()) {
        file = saved->new_file(finding);
        has_environment_failure |= print_error(report::create_folder(saved->folder)) ||
                                   print_error(report::write_file(file, finding.text));
      }
    }
    finding.run.reproduce = fmt::format("{} run {} --explain{}", program_name,
                                        model::shell_word(file), allow_exec_option());
  }

  // Returns the findings of a search that began at `start`.
  std::vector<explore::Finding> findings_of(const explore::Subject& subject,
                                            explore::SearchResult& result,
                                            steady_clock::time_point start) {
    for (const auto& [group, example] : result.examples) {
      const bool is_known = static_cast<std::size_t>(example.invariant) < check::kInvariants;
      if (!is_known || example.seed - 1 >= explore::kSeedsPerFinding)
        throw explore::NotReproducible();  // A shard is forged.
    }

    // If the planned runs took longer than the default budget, the rest gets as long again.
    auto deadline = deadline_of(subject, start);
    const auto end = steady_clock::now();
    if (options.finishes_plan && end + (end - start) / 4 > deadline) deadline = end + (end - start);

    explore::SearchOptions search = options.search;
    search.should_stop = [&] { return interrupted || steady_clock::now() >= deadline; };
    search.on_progress = [&](const std::string& activity) {
      status.show([&] { return activity; });
    };

    // A user who has a bug to fix does not wait for design limits.
    explore::SearchOptions confirming = search;
    if (result.stopped_at_bug) confirming.should_stop = [] { return true; };
    confirm_design_limits(subject, confirming, result);
    return make_findings(subject, result, search, options.depth);
  }

  // Shrinks and saves the findings, and adds the search to `done`.
  void conclude(const explore::Subject& subject, explore::SearchResult result,
                steady_clock::time_point start) {
    const auto search_end = steady_clock::now();
    std::vector<explore::Finding> findings = findings_of(subject, result, start);

    archive_findings(subject, folder);
    for (explore::Finding& finding : findings) judge_and_save(subject, finding);

    for (explore::Finding& finding : findings) {
      if (!options.confirm_live || interrupted) break;
      status.show([&] { return "replaying " + finding.name + " on real Redis"; });
      has_environment_failure |= !confirm_live(subject, finding);
    }
    show_status("");

    was_interrupted = interrupted;
    done.push_back({subject.scenario.name, result, std::move(findings),
                    render_coverage(result, options.search), was_interrupted,
                    subject.scenario.file});
    const model::LockSpec& lock = subject.scenario.lock;
    done.back().lacks_watchdog = lock.driver() != nullptr && !lock.options.watchdog;
    done.back().seconds_after_search = analysis::seconds_since(search_end);
  }
};

// Returns the driver's interpreter and the versions of its packages, each after a comma.
std::string environment_text(const model::Scenario& scenario) {
  if (scenario.lock.driver() == nullptr) return "";
  const external::Description& driver = external::describe(scenario, *scenario.lock.driver());
  std::string text = driver.interpreter.empty() ? "" : ", " + driver.interpreter;
  for (const auto& [package, version] : driver.versions)
    text += fmt::format(", {} {}", package, version);
  return text;
}

// Says what the search will do, and warns about settings that are wrong or make it slow. Throws if
// a call of the lock does not work at all.
void print_search_plan(const ExploreOptions& options, const explore::Subject& subject) {
  if (&subject != &options.subjects.front()) print("\n");
  print(report::escape_terminal(fmt::format(
            "{} {}{}{}", options.is_test ? "Testing" : "Exploring", subject.scenario.file,
            subject.workload && !subject.scenario.application ? " with its own clients" : "",
            environment_text(subject.scenario))) +
        "\n");
  if (subject.scenario.lock.driver() != nullptr) {
    explore::require_working_calls(subject.scenario);
    for (const std::string& sentence : explore::find_contradictions(subject.scenario)) {
      print(report::escape_terminal(sentence) + "\n");
    }
  }
  if (!subject.ignored.empty()) {
    print("The search replaces the file's " + report::listed(subject.ignored) + ".\n");
  }

  const LockOptions& lock = subject.scenario.lock.options;
  if (const auto retries = lock.ttl / lock.retry; retries > 1'000) {
    print(fmt::format(
        "Runs are slow, because a waiter retries {} times per TTL. Lower lock.ttl or raise "
        "lock.retry with --set.\n",
        retries));
  }
}

// Finds unwritable outputs before the search.
void prepare_output(const ExploreOptions& options) {
  if (const auto problem = report::create_folder(options.out, "findings")) {
    bad_input("--out: " + *problem);
  }
  if (!options.junit.empty()) exit_on_error(check_copy_path(options.junit, options.out));
  if (options.out == "reports-out")
    exit_on_error(report::write_file("reports-out/.gitignore", "*\n"));
}

int search_all(const ExploreOptions& options, Sharding& sharding) {
  std::vector<explore::SavedFindings> saved;
  for (std::size_t i = 0; options.is_test && i < options.subjects.size(); ++i) {
    if (print_all(saved.emplace_back(options.subjects[i]).errors)) return kBadInput;
  }
  prepare_output(options);
  Explorer explorer{options, std::filesystem::path(options.out) / "findings"};

  // A sharded search has no time budget. Without shards, each file is concluded within its own.
  std::vector<explore::SearchResult> merged;
  if (sharding.is_sharded()) {
    std::vector<model::Scenario> inputs(options.subjects.size());
    std::ranges::transform(options.subjects, inputs.begin(), &explore::Subject::scenario);
    merged = sharding.collect(inputs, options.out, [&](std::size_t i, analysis::Share share) {
      return explorer.search(options.subjects[i], steady_clock::time_point::max(), share);
    });
  }

  for (std::size_t i = 0; i < options.subjects.size() && !explorer.was_interrupted; ++i) {
    const explore::Subject& subject = options.subjects[i];
    print_search_plan(options, subject);
    const auto start = steady_clock::now();
    const auto deadline = explorer.deadline_of(subject, start);
    explore::SearchResult result;
    if (options.is_test) {
      explorer.saved = &saved[i];
      result = explorer.test(subject, deadline);
    } else {
      result = merged.empty() ? explorer.search(subject, deadline) : merged[i];
    }
    explorer.conclude(subject, std::move(result), start);
    explorer.done.back().seconds = analysis::seconds_since(start);
    print_exploration(options, subject, explorer.done.back(), explorer.is_replay);
  }

  const auto failing = std::ranges::count_if(explorer.done, &explore::Exploration::fails);
  if (options.subjects.size() > 1) {
    print(fmt::format("\n{} {}: {} failed.\n", options.is_test ? "Tested" : "Explored",
                      report::counted(explorer.done.size(), "file"), failing));
  }
  const bool is_unwritten = print_error(write_pages(options, explorer.done));
  if (explorer.was_interrupted) return kInterrupted;
  if (is_unwritten || explorer.has_environment_failure) return kEnvironmentFailure;
  return failing > 0 ? kNotMet : kOk;
}

}  // namespace

int explore_command(const Arguments& arguments, Sharding& sharding) {
  return search_all(parse_explore_options(arguments, sharding), sharding);
}

int test_command(const Arguments& arguments) {
  Sharding none;
  return search_all(parse_test_options(arguments), none);
}

}  // namespace holdfast::cli
