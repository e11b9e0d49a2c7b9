// Checks a recorded history in any of the forms of scenarios/docs/check.md.
#pragma once

#include <map>
#include <variant>

#include "reports/read/history_json.h"
#include "reports/report.h"

namespace holdfast::report {

struct HistoryError {
  std::size_t line = 0;  // Starts at 1.
  std::string message;
};

// What applies only to a lock log.
struct LogOptions {
  // The largest difference between two clients' clocks, from 0 to a year.
  std::optional<history::Nanos> clock_skew = {};
  // The name that the log has for "client", "lock", "event" or "time", if it has another.
  std::map<std::string, std::string> fields = {};
  // If the log has several files: the name of the first, and the others.
  std::string first_name = {};
  std::vector<std::pair<std::string, std::istream*>> more = {};
};

// Returns the result without `name` and `file`, or the first error.
std::variant<ScenarioResult, HistoryError> check_history(std::istream& in,
                                                         const LogOptions& options = {});

// Computes the run's check result and explanation from its history. See explain() for `focus`.
void check_and_explain(ViolationRun& run, std::optional<check::Check> focus = {});

// Lock logs and Jepsen histories have uncertain times and any number of locks and clients, so they
// do not fit into a History. Their checkers produce a History only for the excerpt that proves a
// violation. Both start at the current line and throw FormatError.
void check_lock_log(LineReader& lines, const LogOptions& options, ScenarioResult& result);
void check_jepsen_history(LineReader& lines, ScenarioResult& result);

// The grant ids of the two parties in an excerpt. A semaphore's other holders have higher ids.
inline constexpr history::GrantId kEarlierGrant = 1, kViolatingGrant = 2;
struct ExcerptStep {
  history::Nanos at = 0;
  history::Kind kind = history::Kind::none;
  history::GrantId grant = kEarlierGrant;
  std::string client, text;
};

// Adds a violation that `steps` prove. Times in its report count from the earliest step.
void add_excerpt(ScenarioResult& result, check::Check check, const std::string& lock,
                 std::string summary, std::vector<ExcerptStep> steps);
// Adds a check's verdict. Without a violation, a `reason` means that it was not checked.
void add_verdict(ScenarioResult& result, check::Check check, bool violated,
                 const std::string& reason);

}  // namespace holdfast::report
