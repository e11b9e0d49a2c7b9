// All terminal output of the program. Any text may quote a scenario, a history or a driver, so
// every printed line is escaped with report::escape_terminal(). tests/project/lint forbids other
// ways to print.
#pragma once

#include <chrono>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reports/report.h"
#include "scenarios/src/model/model.h"

namespace holdfast::cli {

// Returns the terminal's width, which COLUMNS overrides. Redirected output has a fixed width.
std::size_t terminal_columns();

// Prints `text` to stdout and flushes it. If stdout is a terminal, keeps the colours of painted().
void print(std::string_view text);

// Calls `work`, and returns what it would have printed to stdout from this thread.
std::string printed_by(const std::function<void()>& work);

// Warns once of each secret that is too short to mask. Call it before a driver starts.
void note_short_secrets();

// Prints `text` to stdout as one line, even if it contains line breaks.
void print_escaped_line(std::string_view text);

// Likewise, but wraps it on a terminal. In a log it stays one line, which a script can search for.
void print_sentence(std::string_view text);

// Prints a line, or the lines of a stack trace, to stderr.
void print_note(std::string_view text);

// Prints a fixed text to stderr, even if no memory is left.
void print_without_allocating(const char* text);

// Returns true if stderr is a terminal.
bool shows_status();

// Replaces the progress line on stderr, if shows_status(). Any other output erases that line.
void show_status(std::string_view status);

// Shows progress on stderr: in place on a terminal, and otherwise as a line after 10, 20 and 40
// seconds, and then every 30, which keeps a log short. Thread-safe.
class Progress {
 public:
  void show(const std::function<std::string()>& text) { show(text, std::chrono::seconds(10)); }
  // The same, but a log gets its first line after 2 s. Use it to announce a long wait.
  void show_early(const std::function<std::string()>& text) { show(text, std::chrono::seconds(2)); }

 private:
  using Clock = std::chrono::steady_clock;
  void show(const std::function<std::string()>& text, Clock::duration first_pause);

  std::mutex mutex_;
  Clock::time_point start_ = Clock::now(), shown_ = start_;
};

// Prints `problem`, if there is one, as one line on stderr. Returns true if there is.
bool print_error(const std::optional<std::string>& problem);

// Prints the first 100 errors or warnings, each as one line on stderr. Returns true if there are
// any.
bool print_all(const std::vector<model::ParseError>& messages);

// Prints the warnings of a scenario that is about to run, and says if it uses the default clients.
void print_warnings(const model::Scenario& scenario);

// Returns why stdout could not be written, or nullopt. A closed pipe, as in `holdfast list | head`,
// is not an error.
std::optional<std::string> output_error();

// Prints and flushes the one-line result of a scenario, padding its name to `name_width`.
// On a terminal, results are coloured unless NO_COLOR is set.
void print_line(const report::ScenarioResult& result, std::size_t name_width);

// Prints what follows those lines: details, explanations if `explain` is set, and the summary.
void print_report(const report::Report& report, bool explain);
void print_violations(const report::ScenarioResult& result);  // Only the explanations.

}  // namespace holdfast::cli
