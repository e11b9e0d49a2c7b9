#include "scenarios/src/cli/print.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <span>
#include <system_error>
#include <utility>

#include "reports/render/escape.h"
#include "reports/render/outcome.h"
#include "reports/render/secrets.h"
#include "reports/render/terminal.h"
#include "reports/render/wrap.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::cli {
namespace {

std::atomic<int> stdout_errno{0};
thread_local std::string* captured_text = nullptr;  // See printed_by().

std::mutex screen_mutex;  // Keeps a progress line out of other output, and guards the flag.
bool has_status_line = false;

// Erases the progress line. No other is shown until the returned lock is released.
std::unique_lock<std::mutex> take_screen() {
  std::unique_lock lock(screen_mutex);
  if (std::exchange(has_status_line, false)) std::fputs("\r\033[K", stderr);
  return lock;
}

// Returns the length of the line break or colour code at the start of `text`, or 0.
std::size_t formatting_length(std::string_view text, bool colour) {
  if (text.starts_with('\n')) return 1;
  if (!colour || !text.starts_with("\x1b[")) return 0;
  const std::size_t end = text.find_first_not_of("0123456789;", 2);
  return end != text.npos && text[end] == 'm' ? end + 1 : 0;
}

// Escapes everything except line breaks and, if `colour` is set, colour codes.
std::string escape_lines(std::string_view text, bool colour) {
  std::string escaped;
  while (!text.empty()) {
    const std::size_t kept = formatting_length(text, colour);
    const std::string_view part = text.substr(0, kept > 0 ? kept : text.find_first_of("\n\x1b", 1));
    escaped += kept > 0 ? std::string(part) : report::escape_terminal(part);
    text.remove_prefix(part.size());
  }
  return escaped;
}

bool use_colour() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): one thread
  return isatty(STDOUT_FILENO) != 0 && std::getenv("NO_COLOR") == nullptr;
}

}  // namespace

std::size_t terminal_columns() {
  if (isatty(STDOUT_FILENO) == 0) return report::kTerminalColumns;

  const char* const variable = std::getenv("COLUMNS");  // NOLINT(concurrency-mt-unsafe): one thread
  std::size_t columns =
      variable == nullptr ? 0 : model::parse_number<std::size_t>(variable).value_or(0);
  winsize size{};
  if (columns == 0 && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0) columns = size.ws_col;
  return columns == 0 ? report::kTerminalColumns : std::max(columns, report::kFewestColumns);
}

void print(std::string_view text) {
  if (captured_text != nullptr) {
    *captured_text += text;
    return;
  }
  const auto screen = take_screen();
  const std::string escaped = escape_lines(report::masked(text), isatty(STDOUT_FILENO) != 0);
  if (std::fputs(escaped.c_str(), stdout) < 0 || std::fflush(stdout) != 0) stdout_errno = errno;
}

std::string printed_by(const std::function<void()>& work) {
  std::string text;
  const auto restore = [outer = std::exchange(captured_text, &text)](const void*) {
    captured_text = outer;
  };
  const std::unique_ptr<const void, decltype(restore)> scope(&work, restore);
  work();
  return text;
}

void note_short_secrets() {
  for (const std::string& origin : report::take_short_secrets()) {
    print_note(report::escape_terminal(fmt::format(
        "warning: {} has fewer than {} characters, so it is not masked if a program prints it",
        origin, report::kShortestSecret)));
  }
}

void print_escaped_line(std::string_view text) { print(report::escape_terminal(text) + "\n"); }

void print_sentence(std::string_view text) {
  const bool is_terminal = isatty(STDOUT_FILENO) != 0;
  print(report::wrap_after("", text, is_terminal ? terminal_columns() : report::kUnwrapped));
}

void print_note(std::string_view text) {
  const auto screen = take_screen();
  std::fprintf(stderr, "%s\n", escape_lines(report::masked(text), /*colour=*/false).c_str());
}

void print_without_allocating(const char* text) { std::fputs(text, stderr); }

bool shows_status() { return isatty(STDERR_FILENO) != 0; }

void show_status(std::string_view status) {
  if (!shows_status()) return;
  const std::lock_guard lock(screen_mutex);
  // A line that wraps could not be replaced.
  const std::string line =
      report::shortened(report::escape_terminal(status), terminal_columns() - 1);
  has_status_line = !line.empty();
  std::fprintf(stderr, "\r\033[K%s", line.c_str());
}

void Progress::show(const std::function<std::string()>& text, Clock::duration first_pause) {
  using namespace std::chrono_literals;
  static const bool is_terminal = shows_status();
  const std::lock_guard lock(mutex_);
  const Clock::duration pause_in_log =
      shown_ == start_ ? first_pause : std::clamp<Clock::duration>(shown_ - start_, 10s, 30s);
  if (Clock::now() - shown_ < (is_terminal ? 100ms : pause_in_log)) return;
  shown_ = Clock::now();
  is_terminal ? show_status(text()) : print_note(text());
}

bool print_error(const std::optional<std::string>& problem) {
  if (!problem) return false;
  // Errors quote misplaced arguments, which may be URLs with credentials.
  std::string text = *problem;
  const std::size_t first = text.find("://");
  const std::size_t last = text.rfind('@');
  if (last != text.npos && first < last) text.replace(first, last - first, "://***");
  print_note("holdfast: " + report::escape_terminal(text));
  return true;
}

bool print_all(const std::vector<model::ParseError>& messages) {
  constexpr std::size_t kMostLines = 100;
  for (const auto& message : std::span(messages).first(std::min(messages.size(), kMostLines))) {
    print_note(report::escape_terminal(message.text()));
  }
  if (messages.size() > kMostLines) print_note("Further messages are not shown.");
  return !messages.empty();
}

void print_warnings(const model::Scenario& scenario) {
  print_all(warnings_for_run(scenario));
  if (!scenario.has_default_clients) return;
  print_note(report::escape_terminal(scenario.file) +
             " has no \"clients\", so it runs the default workload: " +
             std::to_string(scenario.clients.size()) + " workers contend for one lock." +
             (scenario.faults.empty() ? " To inject faults, use holdfast test." : ""));
}

std::optional<std::string> output_error() {
  const int reason = stdout_errno;
  if (reason == 0 || reason == EPIPE) return std::nullopt;
  return "cannot write to standard output: " + std::generic_category().message(reason);
}

void print_line(const report::ScenarioResult& result, std::size_t name_width) {
  print(render_line(result, name_width, use_colour(), terminal_columns()));
}

void print_violations(const report::ScenarioResult& result) {
  for (const auto& violation : result.violations) {
    print(render_violation(result, violation, use_colour(), terminal_columns()) + "\n");
  }
  if (const report::ViolationRun* const blocked = result.blocked_run()) {
    print(render_violation(result, *blocked, use_colour(), terminal_columns()) + "\n");
  }
}

void print_report(const report::Report& report, bool explain) {
  print("\n" + render_details(report, use_colour(), terminal_columns()));
  for (const report::ScenarioResult* one : failures_first(report)) {
    const report::ScenarioResult& result = *one;
    if (explain) print_violations(result);
    for (const report::ViolationRun& trace : result.traces) {
      const bool was_printed = explain && std::ranges::count(result.violations, trace.seed,
                                                             &report::ViolationRun::seed) > 0;
      if (!was_printed && !trace.output.empty()) print(render_output(trace) + "\n");
    }
  }
  print(render_summary(report, terminal_columns()));
}

}  // namespace holdfast::cli
