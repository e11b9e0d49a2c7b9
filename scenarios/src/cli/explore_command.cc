// `holdfast explore` searches for the faults and timing that break a lock.
#include <fmt/format.h>
#include <unistd.h>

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
#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/cli/run_scenario.h"
#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/clients/observer_bridge.h"
#include "scenarios/src/commands/explore/summary.h"
#include "scenarios/src/model/overrides.h"
#include "scenarios/src/model/parse.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/util/stop.h"

namespace holdfast::explore {
HOLDFAST_SHARD_MEMBERS(Example, trial, invariant, rank, first_run)
HOLDFAST_SHARD_MEMBERS(PlannedRun, site, command, fault, state, worst)
HOLDFAST_SHARD_MEMBERS(SearchResult, runs, unfinished, grants, contended_grants, faults, checked,
                       examples, planned, ttl_margin, key_gap, was_planned)
}  // namespace holdfast::explore

namespace holdfast::cli {
namespace {

using std::chrono::steady_clock;

// Shows progress on stderr: in place on a terminal, and otherwise every ten seconds. Each new bug
// gets a line at once. Any thread may call its functions.
class SearchProgress {
 public:
  // Counts a finished run.
  void add(const std::vector<analysis::Violation>& violations) {
    const std::lock_guard lock(mutex_);
    ++runs_;
    for (const analysis::Violation& violation : violations) {
      const bool is_new = groups_[violation.label()].insert(violation.group()).second;
      if (!is_new || !violation.is_bug()) continue;
      show_status("");
      print_note(fmt::format("Found {}: {}", violation.title(), info(violation.cause()).reason));
    }

    using enum report::Label;
    if (!is_due()) return;
    show(fmt::format("runs: {}  bugs: {}  weaknesses: {}  design limits: {}",
                     report::grouped(runs_), groups_[bug].size(), groups_[weakness].size(),
                     groups_[design_limit].size()));
  }

  // Says what the command is doing after the search.
  void note(const std::string& activity) {
    const std::lock_guard lock(mutex_);
    if (is_due()) show(activity);
  }

  bool has_bug() {
    const std::lock_guard lock(mutex_);
    return !groups_[report::Label::bug].empty();
  }

 private:
  bool is_due() const {
    return steady_clock::now() - shown_ >= std::chrono::milliseconds(terminal_ ? 100 : 10'000);
  }
  void show(const std::string& line) {
    shown_ = steady_clock::now();
    terminal_ ? show_status(line) : print_note(line);
  }

  bool terminal_ = isatty(STDERR_FILENO) != 0;
  std::mutex mutex_;
  steady_clock::time_point shown_ = steady_clock::now();
  std::uint64_t runs_ = 0;
  std::map<report::Label, std::set<std::string>> groups_;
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

// Prints the result of one search.
void print_exploration(const ExploreOptions& options, const explore::Exploration& done,
                       const std::string& folder) {
  std::string text = render_findings(done.findings) + done.coverage;
  text += "\n" + done.headline() + ".\n";

  if (!done.findings.empty()) {
    text += fmt::format("Each is a scenario in {}. To see the first step by step:\n  {}\n", folder,
                        done.findings.front().run.reproduce);
  }
  for (const explore::Finding& finding : done.findings) {
    if (!options.baseline) break;
    text += finding.objection ? fmt::format("NEW    {} {}\n", finding.name, *finding.objection)
                              : fmt::format("known  {}\n", finding.name);
  }
  print(text);
}

// Writes the pages, junit.xml and report.md, and prints the path of the index. Returns the first
// error.
std::optional<std::string> write_pages(const std::string& out,
                                       const std::vector<explore::Exploration>& explorations) {
  const std::filesystem::path folder = std::filesystem::path(out) / "explore";
  if (auto problem = report::create_folder(out, "explore")) return problem;
  for (const auto& [file, page] : render_pages(explorations)) {
    if (auto problem = report::write_file(folder / file, page)) return problem;
  }
  print("report: " + folder.string() + "/index.html\n");
  return std::nullopt;
}

// The searches of one command.
struct Explorer {
  const ExploreOptions& options;
  std::string folder;  // For the findings.
  std::vector<explore::Exploration> done = {};
  bool has_environment_failure = false, was_interrupted = false;

  // Returns the end of the subject's time budget, counted from now.
  steady_clock::time_point deadline_of(const explore::Subject& subject) const {
    const auto time = time_for(subject);
    return time ? steady_clock::now() + *time : steady_clock::time_point::max();
  }
  std::optional<Duration> time_for(const explore::Subject& subject) const {
    return uses_drivers(subject.scenario) ? options.time_with_drivers : options.time;
  }

  explore::SearchResult search(const explore::Subject& subject, steady_clock::time_point deadline,
                               analysis::Share share = {}) const {
    // The last quarter of a time budget is for shrinking and for testing fixes. With drivers,
    // the fixes for a bug need another quarter, and a search without bugs needs only a tenth.
    SearchProgress progress;
    const auto search_end = [&] {
      const int bug_parts = options.explain ? 2 : 4;
      const int driver_parts = progress.has_bug() ? bug_parts : 10;
      const int parts = uses_drivers(subject.scenario) ? driver_parts : 4;
      return deadline - time_for(subject).value_or(Duration()) / parts;
    };

    explore::SearchOptions search = options.search;
    search.share = share;
    const auto is_late = [&] { return steady_clock::now() >= search_end(); };
    search.should_stop = [&] { return interrupted || (!options.finishes_plan && is_late()); };
    if (options.finishes_plan) search.should_stop_random = is_late;
    search.on_run = [&](const auto& violations) { progress.add(violations); };
    explore::SearchResult result = explore::search(subject, search);
    show_status("");
    return result;
  }

  // Saves the runs that had violations as they are, because there is no time to replay them.
  void save_examples(const explore::Subject& subject, const explore::SearchResult& result) const {
    for (const auto& [group, example] : result.examples) {
      const std::string file = fmt::format("{}/{}{}.json", folder, finding_prefix(subject), group);
      if (print_error(report::write_file(file, unexplained_file(subject, group, example)))) return;
      print(fmt::format("To see a finding: {} run {} --explain{}\n", program_name,
                        model::shell_word(file), allow_exec_option()));
    }
  }

  // Shrinks, saves and prints the findings.
  void conclude(const explore::Subject& subject, const explore::SearchResult& result,
                steady_clock::time_point deadline) {
    for (const auto& [group, example] : result.examples) {
      const bool is_known = static_cast<std::size_t>(example.invariant) < check::kInvariants;
      if (!is_known) throw explore::NotReproducible();  // A shard is forged.
    }

    explore::SearchOptions search = options.search;
    search.should_stop = [&] { return interrupted || steady_clock::now() >= deadline; };

    SearchProgress progress;
    search.on_progress = [&](const std::string& activity) { progress.note(activity); };
    std::vector<explore::Finding> findings;
    try {
      findings = make_findings(subject, result, search, options.explain);
    } catch (const util::Stopped&) {
      interrupted = true;  // Nothing else stops the replays.
    }

    archive_findings(subject, folder);
    if (findings.empty()) save_examples(subject, result);
    for (explore::Finding& finding : findings) {
      const std::string file = folder + "/" + finding.name + ".json";
      finding.run.reproduce = fmt::format("{} run {} --explain{}", program_name,
                                          model::shell_word(file), allow_exec_option());
      has_environment_failure |= print_error(report::write_file(file, finding.text));

      if (options.baseline) finding.objection = options.baseline->objection(finding);
      const bool is_accepted = options.baseline && !finding.objection;
      finding.fails = !is_accepted && (finding.violation.is_bug() || options.strict);
    }

    for (explore::Finding& finding : findings) {
      if (!options.confirm_live || interrupted) break;
      progress.note("replaying " + finding.name + " on real Redis");
      has_environment_failure |= !confirm_live(subject, finding);
    }
    show_status("");

    was_interrupted = interrupted;
    done.push_back({subject.scenario.name, result, std::move(findings),
                    render_coverage(result, options.search), was_interrupted});
    print_exploration(options, done.back(), folder);
  }
};

// Says what the search will do, and warns about settings that make it slow.
void print_search_plan(const ExploreOptions& options, const explore::Subject& subject) {
  if (&subject != &options.subjects.front()) print("\n");
  print(fmt::format("Exploring {} with {}.\n", report::escape_terminal(subject.scenario.name),
                    subject.workload ? "the file's clients" : "generated clients"));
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

}  // namespace

int explore_command(const Arguments& arguments, Sharding& sharding) {
  const auto options = parse_explore_options(arguments, sharding);
  if (const auto problem = report::create_folder(options.out, "findings")) {
    bad_input("--out: " + *problem);
  }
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
    auto deadline = explorer.deadline_of(subject);
    const auto result = merged.empty() ? explorer.search(subject, deadline) : merged[i];
    // If the planned runs took longer than the default budget, the rest gets as long again.
    const auto end = steady_clock::now();
    if (options.finishes_plan && end + (end - start) / 4 > deadline) deadline = end + (end - start);
    explorer.conclude(subject, result, deadline);
  }

  const auto failing = std::ranges::count_if(explorer.done, &explore::Exploration::fails);
  if (options.subjects.size() > 1) {
    print(fmt::format("\nExplored {}: {} failed.\n", report::counted(explorer.done.size(), "file"),
                      failing));
  }
  const bool is_unwritten = print_error(write_pages(options.out, explorer.done));
  if (explorer.was_interrupted) return kInterrupted;
  if (is_unwritten || explorer.has_environment_failure) return kEnvironmentFailure;
  return failing > 0 ? kNotMet : kOk;
}

}  // namespace holdfast::cli
