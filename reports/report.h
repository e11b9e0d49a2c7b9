// The data that every report format (terminal, JSON, JUnit, Markdown, HTML) presents. The runner
// fills it in from histories and check results.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "reports/check/checker.h"
#include "reports/check/finding.h"
#include "reports/check/label.h"
#include "reports/driver_evidence.h"
#include "reports/history/history.h"
#include "reports/tested_fix.h"

namespace holdfast::report {

// One step on the way from the injected faults to a violation.
struct CausalStep {
  history::Nanos at = 0;
  std::string text;
  std::uint32_t event = 0;  // An index into History::events.
  std::uint32_t fault = 0;  // The number (from 1) of the responsible fault, or 0.
};

// The parts of the sentence that describes a violation.
struct Summary {
  std::string headline;                   // What was violated, by whom and when.
  std::vector<std::string> details = {};  // Further clauses, such as the consequences.

  // Join the clauses with semicolons.
  std::string details_text() const;
  std::string sentence() const;
};

// The Redis command that made the mistake, or the call that stayed blocked. All of it is empty for
// a design limit, if the cause is not known, or if the history has no messages.
struct FaultyCommand {
  // The sender and the command, as in "release DEL" or "background script". It does not depend on
  // clients, keys, tokens or times.
  std::string id = {};
  std::string failed_script = {};  // The shortened source of a script that ended with an error.
  // An index into History::messages, if there is a command.
  std::optional<std::size_t> message = {};
  // If the mistake is that the caller stayed blocked: when that ended, or the run did.
  std::optional<history::Nanos> blocked_at = {};
  history::ActorId process = 0;  // The process that was blocked.
};

// The calls, commands and faults of a run, in order. All text is untrusted.
struct Transcript {
  struct Row {
    enum class Kind : std::uint8_t {
      call,     // A call with its result, or other work of a process. Its commands follow.
      command,  // Or a silence.
      event,    // Such as a fault, or the expiry of a key.
    };
    history::Nanos at = 0;
    Kind kind = Kind::event;
    std::string text = {};
    std::optional<std::size_t> message = {};  // As in FaultyCommand.
    bool is_faulty = false;
    std::string line = {};  // Such as "store.py:8, from lock.py:21". Empty if it is unknown.
    bool is_wait = false;   // `line` is where the harmed caller waits.
    check::EventIndex error = check::kNoEvent;  // Set if the row shows an uncaught error.
    bool is_fault = false;                      // An injected fault begins.
  };
  std::string note = {};  // Such as which callers share a process. May be empty.
  std::vector<Row> rows = {};
};

// What kept a waiter from a lock that nobody held. See check::Measurement::blocked.
struct Blockage {
  enum class Kind : std::uint8_t {
    unknown,
    idle_waiter,  // Nothing that the history shows was in the waiter's way.
    restart_delay,
    unavailable_master,  // It is paused, cut off, or down until a restart or a failover.
    dead_master,
    server_error,
    missing_replica,
    key,
    key_of_failed_acquire,
    rejected_token,
  };
  Kind kind = Kind::unknown;                  // Of the longest part of the wait.
  std::string reason = {};                    // Whole sentences. Empty for Kind::unknown.
  std::string remedy = {};                    // Whole sentences. May be empty.
  check::EventIndex event = check::kNoEvent;  // What created the obstacle, if that is known.
};

// Describes one violation and how it came about.
struct Explanation {
  std::string sentence;            // The text of `summary`.
  check::Finding finding = {};     // With its diagnosis. It has no events if nothing was violated.
  std::vector<CausalStep> causes;  // At most 7, in chronological order.
  // Lists the injected faults that `causes` does not mention. May be empty.
  std::string other_faults = {};
  // Another check that the same run violated. `also` lists the most severe first.
  struct Also {
    check::Check check = check::Check::mutual_exclusion;
    std::string sentence;
    CausalStep cause =
        {};  // The decisive step, which may be one of `causes`. Its text may be empty.
  };
  std::vector<Also> also = {};
  Summary summary = {};
  FaultyCommand command = {};
  Transcript transcript = {};  // Empty if the run shows only design limits, or is an application's.
  std::optional<Blockage> blockage = {};  // Set if this explains a blocked lock, and no violation.
};

// What is not needed to reproduce a violation. Both lists are sorted.
struct Redundancy {
  std::vector<std::uint32_t> faults = {};  // Fault numbers, from 1.
  std::vector<std::uint32_t> clocks = {};  // The event indices of initial clock offsets and drifts.
};
// This is nullopt unless the run was replayed without each fault, which requires a simulation.
using RedundantFaults = std::optional<Redundancy>;

// Explains the violation of `focus`. If `focus` is unset or was not violated, explains the most
// severe violation instead.
Explanation explain(const history::History& history, const check::CheckResult& check_result,
                    std::optional<check::Check> focus = std::nullopt,
                    const RedundantFaults& redundant_faults = std::nullopt);

// Explains one finding of the run, which must have its diagnosis.
Explanation explain(const history::History& history, const check::CheckResult& check_result,
                    const check::Finding& finding,
                    const RedundantFaults& redundant_faults = std::nullopt);

// Explains the longest time for which the lock was blocked. The run must have such a time.
Explanation explain_blocked_lock(const history::History& history,
                                 const check::Measurement& measured);

// The full record of a run that violated a check or was traced.
struct ViolationRun {
  std::uint64_t seed = 0;
  std::string reproduce;         // The command line that repeats the run.
  bool rerun_identical = false;  // True if a replay had the same fingerprint.
  history::History history;
  check::CheckResult check_result;
  RedundantFaults redundant_faults = {};
  Explanation explanation;
  std::string html_path = {};  // Empty until the HTML page has been written.
  std::vector<TestedFix> fixes = {};
  bool is_trace = false;  // The page shows the whole run, which need not have a violation.
  // The cause of the explained violation, and then the run's other bugs and weaknesses. Empty if
  // the history does not come from a scenario.
  std::vector<check::LabelledCause> labels = {};
  // Only simulated drivers have these.
  SourceLocation location = {};
  std::vector<OutputLine> output = {};
  std::string versions = {};  // Of Holdfast and the servers. Drivers have theirs in the history.
  std::string on_real_redis =
      {};  // For a simulated run that was also tried live, the result there.
};

struct CheckCount {
  check::Check check = check::Check::mutual_exclusion;
  std::string expected;  // "holds", "violated" or "can-be-violated".
  std::uint64_t held = 0, violated = 0, not_checked = 0;
  bool met = true;
  std::string not_checked_reason = {};
  std::optional<std::uint64_t> first_violated_seed = {};
  std::optional<std::uint64_t> first_bug_seed = {};
};

struct ScenarioResult {
  std::string name, description, file;
  history::World world = history::World::unknown;
  std::string server = {};     // See history::Setup::server.
  std::string libraries = {};  // What a shipped driver loads: "redis 8.2.1 (pinned by Holdfast)".
  std::vector<std::string> source;
  std::uint64_t first_seed = 1, runs = 0, checked = 0, vacuous = 0, out_of_budget = 0;
  std::uint64_t environment_failures = 0;
  // The finished runs that lack an entry of `requires`. Unlike `vacuous`, it includes violated
  // runs.
  std::uint64_t missed_facts = 0;
  std::uint64_t grants = 0, contended_grants = 0;
  std::uint64_t kernel_events = 0;
  double seconds = 0;  // Wall-clock time. It does not affect the verdict.
  std::vector<CheckCount> checks;
  std::string expectation_text;  // For example, "stale-write violated".
  std::string verdict_text;      // For example, "violated in 1,000 of 1,000".
  bool met = false;
  bool is_fenced = false;  // It has guarded resources, and they all check fencing tokens.
  // What protects its guarded resources, as in "the version check". Empty if one has nothing.
  std::vector<std::string> protections = {};
  // Nothing was violated but the lock was blocked, or it was blocked for long. See gate.h.
  bool starved = false;
  history::Nanos blocked_for = 0;          // With `starved`: the longest such time.
  bool has_warning = false;                // `verdict_text` must be shown even after a pass.
  std::vector<std::string> warnings = {};  // About the file. Each starts with its position.
  bool has_gap = false;  // The runs lack something of the user's servers, so they show no safety.
  // True if a signal ended the scenario early. It then counts as neither passed nor failed.
  bool interrupted = false;
  std::string not_met_reason = {};
  std::vector<std::string> unnamed_bugs = {};  // The titles of the bugs that fail the scenario.
  // If "expect" is the only thing that is not met: a value that would be met, as JSON.
  std::string fitting_expect = {};
  // The largest Measurement::blocked of the runs, or 0 if it is negligible.
  history::Nanos blocked = 0;
  bool is_blocked_too_long = false;  // It exceeds "max_blocked". `replay` then shows that run.
  std::string vacuous_reason = {};
  // Set if `vacuous_reason` is about an entry of `requires`.
  std::string unmet_requirement = {};
  // For a failed simulation without a violation: the first call or lease that went wrong, if any,
  // and the command that traces that run.
  std::string missed_because = {}, replay = {};
  std::string environment_failure = {};
  std::string retry_reason = {};  // Why a live run was retried, or empty.
  history::Nanos lateness = 0;    // How late a live run was, if that may have changed its timing.
  // One example for each violated check and, if it has any, for its bugs. Unexpected violations
  // come first.
  std::vector<ViolationRun> violations;
  std::string text = {};  // The scenario's source text. If empty, it is read from `file`.
  // The first run, if it was asked for or nothing was violated. If the lock was blocked for too
  // long, the last entry is the run that shows it.
  std::vector<ViolationRun> traces = {};

  // Returns the run that explains why the lock was blocked for too long, or null.
  const ViolationRun* blocked_run() const {
    return traces.empty() || !traces.back().explanation.blockage ? nullptr : &traces.back();
  }
};

// A scenario that did not run in a requested world. It counts as neither passed nor failed.
struct SkippedScenario {
  std::string name, file;
  history::World world = history::World::unknown;
  std::string reason;
};

struct Report {
  std::string program_version;
  std::vector<ScenarioResult> scenarios;
  bool interrupted = false;
  std::size_t requested = 0;    // The number of (scenario, world) pairs that were requested.
  std::string index_path = {};  // Empty until index.html has been written.
  std::vector<SkippedScenario> skipped = {};
};

}  // namespace holdfast::report
