#include "scenarios/src/cli/test_progress.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "reports/render/escape.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/suite/render/table_text.h"
#include "scenarios/src/util/work.h"

namespace holdfast::cli {
namespace {

using Seconds = std::chrono::duration<double>;

constexpr std::chrono::milliseconds kTick{100};
constexpr std::chrono::seconds kPauseInLog{4};
// A test that ends within this time shows only its required and failing rows ahead of the table.
constexpr std::chrono::seconds kQuickTest{2};

}  // namespace

void TestProgress::File::start(std::optional<Duration> budget) {
  const std::lock_guard lock(whole_.mutex_);
  state_ = State::running;
  earliest_end_ = Clock::now() + budget.value_or(Duration());
  left_ = {0, kRunsOfWarmUp};
}

void TestProgress::File::expect_runs(std::uint64_t count) {
  const std::lock_guard lock(whole_.mutex_);
  expected_runs_ = count;
  left_.expect_more(static_cast<double>(count));
}

void TestProgress::File::expect_table(std::size_t rows, double effort) {
  const std::lock_guard lock(whole_.mutex_);
  expected_rows_ = rows;
  left_.expect_more(effort);
}

void TestProgress::File::expect_only(double effort) {
  const std::lock_guard lock(whole_.mutex_);
  left_.expect_only(effort);
}

void TestProgress::File::count_run() {
  const std::lock_guard lock(whole_.mutex_);
  ++runs_;
  left_.count(1);
  activity_.clear();
}

void TestProgress::File::count_form(double effort, const suite::TableRow* finished_row,
                                    bool has_failed) {
  const std::lock_guard lock(whole_.mutex_);
  left_.count(effort);
  activity_.clear();
  if (finished_row == nullptr) return;

  const suite::TableRow& row = *finished_row;
  rows_ = std::min(rows_ + 1, expected_rows_);
  std::string remarks = suite::remarks_text(row);
  const suite::TableRow& part = has_failed ? row.failing_part() : row;
  if (has_failed && !row.misses_requirement()) {
    remarks += "; before: " + suite::figures_text(part.before);
  }
  const std::string title = row.name() + (&part == &row ? "" : " (" + part.form_name() + ")");
  whole_.held_rows_.push_back(whole_.stamped(fmt::format("{}: {}: {}{}{}", name_, title,
                                                         suite::figures_text(part.measured.figures),
                                                         remarks.empty() ? "" : "; ", remarks)));
  const bool is_quick = Clock::now() - whole_.start_ < kQuickTest;
  if (row.survives || row.max_blocked || has_failed || !is_quick) whole_.print_held_rows();
}

void TestProgress::File::announce(const std::string& news) {
  const std::lock_guard lock(whole_.mutex_);
  whole_.print_held_rows();
  print_note(whole_.stamped(name_ + ": " + news));
}

void TestProgress::File::set_activity(const std::string& text) {
  const std::lock_guard lock(whole_.mutex_);
  activity_ = text;
}

void TestProgress::File::finish() {
  const std::lock_guard lock(whole_.mutex_);
  state_ = State::finished;
}

double TestProgress::File::seconds_left() const {
  return std::max(left_.seconds(), Seconds(earliest_end_ - Clock::now()).count());
}

// Returns "" while the runs are being planned.
std::string TestProgress::File::text() const {
  if (expected_runs_ == 0 && left_.finished() == 0 && activity_.empty()) return "";
  std::vector<std::string> parts;
  if (runs_ > expected_runs_) {
    parts.push_back(fmt::format("run {}, beyond the plan", report::grouped(runs_)));
  } else if (expected_runs_ > 0) {
    parts.push_back(
        fmt::format("run {} of {}", report::grouped(runs_), report::grouped(expected_runs_)));
  }
  if (expected_rows_ > 0) parts.push_back(fmt::format("{} of {} rows", rows_, expected_rows_));
  if (!activity_.empty()) parts.push_back(activity_);
  return fmt::format("{}: {}", name_, fmt::join(parts, ", "));
}

TestProgress::TestProgress() : ticker_([this] { tick(); }) {}

TestProgress::File& TestProgress::add_file(const std::string& name) {
  const std::lock_guard lock(mutex_);
  return files_.emplace_back(*this, name);
}

void TestProgress::end() {
  if (const std::lock_guard lock(mutex_); std::exchange(has_ended_, true)) return;
  ended_.notify_all();
  ticker_.join();
  show_status("");
}

void TestProgress::tick() {
  std::unique_lock lock(mutex_);
  while (!ended_.wait_for(lock, kTick, [this] { return has_ended_; })) {
    if (Clock::now() - start_ >= kQuickTest) print_held_rows();
    show_status_of_files();
  }
}

void TestProgress::print_held_rows() {
  for (const std::string& line : std::exchange(held_rows_, {})) print_note(line);
}

std::string TestProgress::stamped(const std::string& text) const {
  const auto seconds = (Clock::now() - start_) / std::chrono::seconds(1);
  return fmt::format("[{}:{:02}] {}", seconds / 60, seconds % 60, report::escape_terminal(text));
}

// Describes the first file that is being tested.
void TestProgress::show_status_of_files() {
  const auto running = std::ranges::find(files_, File::State::running, &File::state_);
  const auto finished = std::ranges::count(files_, File::State::finished, &File::state_);
  std::string text = running == files_.end() ? "" : running->text();
  if (finished > 0 && finished == std::ssize(files_)) {
    text = "writing the reports";
  } else if (text.empty()) {
    text = "planning the runs; " + report::counted(util::total_work.simulations, "simulation") +
           " so far";
  }
  std::string of_files;
  if (files_.size() > 1) of_files = fmt::format("; {} of {} files done", finished, files_.size());

  const double seconds = running == files_.end() ? 0 : running->seconds_left();
  const std::string line = stamped(text + time_left_text(seconds) + of_files);
  if (shows_status()) return show_status(line);
  if (Clock::now() - logged_at_ < kPauseInLog || text + of_files == logged_status_) return;
  logged_at_ = Clock::now();
  logged_status_ = text + of_files;
  print_note(line);
}

}  // namespace holdfast::cli
