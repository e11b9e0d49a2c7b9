// The gate decides every exit code that depends on results. It reads counts and labels, and no
// text. reports/check has already labelled each finding: a *bug* is harm that a correct lock avoids
// under the same faults, a *design limit* is harm that it does not, and the rest are *weaknesses*.
//
//   1. A bug fails, unless the file names it: by its cause, or in "accept". Its harm alone names
//      it only if no correct lock ever has that harm, so "two holders" and "a blocked lock" do not.
//   2. Other harm fails a scenario, unless "expect" names it. It fails a test if a cell of the
//      table misses its limit, or with --strict. That limit is the file's requirement, or else the
//      baseline. In CI, a table without any limit fails too.
//   3. A scenario also fails if something that it expects did not occur, or if a run leaves the
//      lock blocked for longer than "max_blocked", and that is not expected.
//   4. A file fails if its runs tested nothing. So does a scenario with too few runs that went as
//      it intends, and a test that did not finish its plan, as with a small --budget.
//   5. Runs that a known gap of the model touches meet no requirement, expectation or target.
//   6. A sweep counts violations, and they do not fail it. If the user has passed --target, it
//      fails unless some value is shown to meet that.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "scenarios/src/engine/tally.h"
#include "scenarios/src/model/model.h"

namespace holdfast::engine {

inline constexpr int kOk = 0;
inline constexpr int kFailed = 1;
inline constexpr int kBadInput = 2;            // The command line or a file is invalid.
inline constexpr int kEnvironmentFailure = 3;  // Of a driver, a real server or the disk.
inline constexpr int kInterrupted = 130;

// How a command has ended. `merge` ends like the command whose shards it combines.
struct Ending {
  bool was_interrupted = false;
  bool has_environment_failure = false;
  bool has_passed = false;  // Every file has, by the rules below.
};
int exit_code(const Ending& ending);

// -- `holdfast run`

// Returns true if the finding is a bug that neither "expect" nor "accept" names.
bool is_unnamed_bug(const model::Scenario& scenario, const check::Finding& finding);

// Returns true if the run violates the check, and "expect" does not allow that harm. `findings` are
// the run's diagnosed findings. They may be omitted if "expect" names no cause.
bool is_unexpected(const model::Scenario& scenario, const check::CheckResult& run,
                   check::Check check, std::span<const check::Finding> findings = {});

// Returns for how long callers may be refused a lock that nobody uses, before a report leads with
// that. Without "max_blocked", it is a minute more than the lock is meant to stay taken.
Duration longest_blocked_time(const model::Scenario& scenario);
// Returns the blocked time above which a run has "a blocked lock". Without "max_blocked", that is
// any time that a report mentions.
Duration least_blocked_time(const model::Scenario& scenario);

// Returns true if the run has "a blocked lock", whether or not the lock is to blame: it violates
// `progress`, exceeds least_blocked_time(), or has a caller that waited for long in vain.
bool has_blocked_lock(const model::Scenario& scenario, const check::CheckResult& run);

struct ScenarioFailure {
  enum class Reason : std::uint8_t {
    environment,       // A run could not be made.
    too_few_runs,      // Fewer than "min_checked" of the runs went as the scenario intends.
    idle_fault,        // An optional fault never took effect. See `fault`.
    known_gap,         // See model::gap_touching_runs().
    unnamed_bug,       // These four are about `check`.
    unexpected_harm,   //
    missing_harm,      //
    rarely_checked,    //
    wrong_cause,       // `cause` occurred more or less often than "expect" says.
    uncaught_control,  // A negative control did not violate what it must.
    blocked_too_long,  // A run exceeded "max_blocked".
  };
  Reason reason = Reason::environment;
  std::optional<check::Check> check = {};
  std::size_t fault = 0;  // An index into Scenario::faults.
  std::string cause = {};
};
// Returns every reason for which the scenario fails. It passes if there is none.
std::vector<ScenarioFailure> judge_scenario(const model::Scenario& scenario, history::World world,
                                            const Tally& tally);

// -- `holdfast test`

// Returns true if the finding fails the test of the lock file. A saved finding that the user has
// asked for by its path fails as long as it reproduces, whatever its label is.
bool fails_test(const model::Scenario& lock_file, const check::Finding& finding, bool is_strict,
                bool is_asked_for);

// How far the search of a lock file has come.
struct Coverage {
  Totals totals = {};
  bool is_replay = false;        // Only saved findings ran.
  bool has_ended_early = false;  // On purpose, because the test can no longer pass.
  bool was_planned = true;       // False if --budget or a signal ended the planning.
  std::uint64_t unfinished_runs = 0;
  std::size_t planned = 0, planned_not_run = 0, planned_unfinished = 0;
  bool lacks_sites = false;  // The lock sent no command at which a fault could be tried.
  bool checked_any_property = false;
  bool lacks_application_check = false;  // No run had the evidence for a check of "app".
};
enum class Gap : std::uint8_t {
  not_planned,      // The search was stopped before its first run.
  no_finished_run,  // Each run exceeded the event budget.
  no_grant,         // Nobody acquired the lock, and no job ran.
  no_contention,    // No two clients wanted the lock at once.
  no_command,       // See `lacks_sites`.
  no_property,      // No run could check any property.
  runs_left,        // The search was stopped before the end of its plan.
  runs_too_long,    // Some planned runs exceeded the event budget.
  no_evidence,      // See `lacks_application_check`.
  empty_plan,       // No run can be planned for this lock.
};
std::optional<Gap> why_untested(const Coverage& coverage);    // The search has tested nothing.
std::optional<Gap> why_incomplete(const Coverage& coverage);  // It has tested less than its plan.

// Returns true if a row of the table fails the test. --update says that results which are worse
// than the baseline are intended, but it cannot change what the file requires.
inline bool fails_row(bool misses_requirement, bool is_worse, bool updates_baseline) {
  return misses_requirement || (is_worse && !updates_baseline);
}
// Returns true if a table fails because it guards nothing. In CI, nobody reads a green log.
inline bool lacks_limits(bool is_in_ci, bool has_baseline, bool has_requirement) {
  return is_in_ci && !has_baseline && !has_requirement;
}
// Returns true if the test fails as a whole, whatever its findings and rows are. A test passes if
// neither this, nor a finding, nor a row fails it. JUnit has one test case for each of those.
// `has_failing_part` says whether a finding or a row does.
bool fails_as_a_whole(const Coverage& coverage, bool has_failing_part, bool has_no_limits);

// -- `holdfast sweep`

// `meets_target` is nullopt without --target.
inline bool passes_sweep(bool has_grant, std::optional<bool> meets_target) {
  return has_grant && meets_target.value_or(true);
}

}  // namespace holdfast::engine
