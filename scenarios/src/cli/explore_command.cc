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
#include "scenarios/src/commands/explore/fixed_trials.h"
#include "scenarios/src/commands/explore/placements.h"
#include "scenarios/src/commands/explore/summary.h"
#include "scenarios/src/model/parse.h"
#include "scenarios/src/model/trust.h"
#include "scenarios/src/model/write.h"

namespace holdfast::explore {
HOLDFAST_SHARD_MEMBERS(Example, trial, invariant, rank, first_run, is_fixed)
HOLDFAST_SHARD_MEMBERS(SearchResult, runs, unfinished, grants, contended_grants, faults, checked,
                       examples, incomplete_depth)
}  // namespace holdfast::explore

namespace holdfast::cli {
namespace {

using std::chrono::steady_clock;

// Shows progress on stderr: in place on a terminal, and otherwise as a line for each new bug and
// every ten seconds. Any thread may call its functions.
class SearchProgress {
 public:
  // Counts a finished run.
  void add(const std::vector<analysis::Violation>& violations) {
    const std::lock_guard lock(mutex_);
    ++runs_;
    bool has_new_bug = false;
    for (const analysis::Violation& violation : violations) {
      const bool is_new = groups_[violation.label()].insert(violation.group()).second;
      has_new_bug = has_new_bug || (is_new && violation.is_bug());
    }

    using enum report::Label;
    if (!is_due() && !has_new_bug) return;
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

// Returns why the search tested nothing, or "".
std::string why_untested(const explore::SearchResult& result) {
  if (!result.examples.empty()) return "";
  if (result.unfinished == result.runs) return "no run finished";
  if (result.grants == 0) return "no client acquired the lock. `run` shows why";
  return result.checked.empty() ? "no run could check the invariant" : "";
}

// Returns true for a new bug. With --strict, a new weakness or design limit fails the command, too.
bool fails_command(const ExploreOptions& options, const explore::Finding& finding) {
  const bool is_known = options.baseline && !is_new(finding, *options.baseline);
  return !is_known && (finding.violation.is_bug() || options.strict);
}

// Prints the result and returns the exit code.
int print_findings(const ExploreOptions& options, const explore::SearchResult& result,
                   const std::vector<explore::Finding>& findings, const std::string& folder) {
  std::string text = render_findings(findings) + render_coverage(result, options.search);
  if (!options.search.exhaustive) {
    const std::size_t fixed = fixed_trials(options.subject, options.search.filter).size();
    if (result.runs < fixed) {
      text += fmt::format(
          "\nThe search ended before its {} fixed trials had run. Raise --budget.\n", fixed);
    }
  }

  const std::string untested = why_untested(result);
  text += "\n" + (untested.empty() ? count_findings(findings) : "Nothing was tested: " + untested) +
          ".\n";

  if (!findings.empty()) {
    text += fmt::format(
        "Each is a scenario in {0}. To see the first step by step:\n  {1} run {0}/{2}.json "
        "--explain{3}\n",
        folder, program_name, findings.front().name, allow_exec_option());
  }

  bool failed = !untested.empty();
  for (const explore::Finding& finding : findings) {
    if (options.baseline) {
      text += (is_new(finding, *options.baseline) ? "NEW    " : "known  ") + finding.name + "\n";
    }
    failed = failed || fails_command(options, finding);
  }
  print(text);
  return failed ? kNotMet : kOk;
}

// Writes the HTML pages and junit.xml, and prints the path of the index. Returns the first error.
std::optional<std::string> write_pages(const ExploreOptions& options,
                                       const explore::SearchResult& result,
                                       const std::vector<explore::Finding>& findings) {
  const std::filesystem::path folder = std::filesystem::path(options.out) / "explore";
  if (auto problem = report::create_folder(options.out, "explore")) return problem;
  const std::string& subject = options.subject.scenario.name;
  auto pages = render_pages(subject, findings, result, options.search);
  const auto fails = [&](const explore::Finding& one) { return fails_command(options, one); };
  pages["junit.xml"] = render_junit(subject, findings, fails, why_untested(result));

  for (const auto& [file, page] : pages) {
    if (auto problem = report::write_file(folder / file, page)) return problem;
  }
  print("report: " + folder.string() + "/index.html\n");
  return std::nullopt;
}

// Shrinks, saves and prints the findings. Returns the exit code.
int conclude_search(const ExploreOptions& options, const explore::SearchResult& result,
                    steady_clock::time_point deadline, const std::string& folder) {
  // After Ctrl-C, spend a moment on shrinking. Another Ctrl-C ends that, too.
  const bool was_interrupted = interrupted.exchange(false);
  if (was_interrupted) deadline = steady_clock::now() + std::chrono::seconds(2);
  explore::SearchOptions search = options.search;
  search.should_stop = [&] { return interrupted || steady_clock::now() >= deadline; };

  SearchProgress progress;
  search.on_progress = [&](const std::string& activity) { progress.note(activity); };
  auto findings = make_findings(options.subject, result, search);

  archive_findings(options.subject, folder);
  bool failed = false;
  for (explore::Finding& finding : findings) {
    const std::string file = folder + "/" + finding.name + ".json";
    finding.run.reproduce =
        fmt::format("{} run {} --explain{}", program_name, file, allow_exec_option());
    failed |= print_error(report::write_file(file, finding.text));
  }

  for (explore::Finding& finding : findings) {
    if (!options.confirm_live || was_interrupted || interrupted) break;
    progress.note("replaying " + finding.name + " on real Redis");
    if (!confirm_live(options.subject, finding)) failed = true;
  }
  show_status("");

  const int code = print_findings(options, result, findings, folder);
  failed |= print_error(write_pages(options, result, findings));
  if (was_interrupted || interrupted) return kInterrupted;
  return failed ? kEnvironmentFailure : code;
}

// Says what the search will do, and warns about settings that make it slow.
void print_search_plan(const ExploreOptions& options) {
  const explore::Subject& subject = options.subject;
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

  if (options.search.exhaustive) {
    print("At every command and failpoint of a CLIENT, it tries these faults:\n");
    for (const model::FaultSpec& fault : fault_menu(subject, options.search.filter)) {
      print("  " + model::format_json(write_fault(fault), "  ") + "\n");
    }
  }
}

}  // namespace

int explore_command(const Arguments& arguments, Sharding& sharding) {
  const auto start = steady_clock::now();
  const auto options = parse_explore_options(arguments, sharding);
  const std::string folder = std::filesystem::path(options.out) / "findings";
  if (const auto problem = report::create_folder(options.out, "findings")) {
    bad_input("--out: " + *problem);
  }
  print_search_plan(options);

  // The last quarter of a time budget is for shrinking and for testing fixes. With drivers, only
  // bugs get those, and need half. The other findings then need a tenth.
  const auto deadline = options.time ? start + *options.time : steady_clock::time_point::max();
  const auto search_end = [&](bool has_bug) {
    const int driver_parts = has_bug ? 2 : 10;
    const int parts = uses_drivers(options.subject.scenario) ? driver_parts : 4;
    return deadline - options.time.value_or(Duration()) / parts;
  };

  const auto compute = [&](std::size_t, analysis::Share share) {
    SearchProgress progress;
    explore::SearchOptions search = options.search;
    search.share = share;
    search.should_stop = [&] {
      return interrupted || steady_clock::now() >= search_end(progress.has_bug());
    };
    search.on_run = [&](const auto& violations) { progress.add(violations); };
    explore::SearchResult partial = explore::search(options.subject, search);
    show_status("");
    return partial;
  };
  const explore::SearchResult result =
      sharding.collect({&options.subject.scenario, 1}, options.out, compute).front();
  for (const auto& [group, example] : result.examples) {
    const bool is_known = static_cast<std::size_t>(example.invariant) < check::kInvariants;
    if (!is_known) throw explore::NotReproducible();  // A shard is forged.
  }
  return conclude_search(options, result, deadline, folder);
}

}  // namespace holdfast::cli
