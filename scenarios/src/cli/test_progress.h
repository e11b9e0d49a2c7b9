// Shows on stderr how far `holdfast test` has come, and each row as soon as it is known:
//
//   [0:09] stock.json: client crash: one holder, data safe, lock blocked for 10.1 s
//   [0:13] stock.json: run 240 of 612, 2 of 14 rows; about 35 s left
//
// A terminal gets the second kind of line in place, and a log every few seconds if it has
// changed. A thread of its own shows it, so it comes whatever the test is waiting for.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "scenarios/src/cli/time_left.h"
#include "scenarios/src/suite/table.h"

namespace holdfast::cli {

// Thread-safe. Effort is counted in trials of the search, as in suite::RowPlan.
class TestProgress {
 public:
  using Clock = std::chrono::steady_clock;

  // The progress of one lock file.
  class File {
   public:
    File(TestProgress& whole, std::string name) : whole_(whole), name_(std::move(name)) {}

    // `budget` is the least time that the file will take.
    void start(std::optional<Duration> budget);
    void expect_runs(std::uint64_t count);
    void expect_table(std::size_t rows, double effort);
    void expect_only(double effort);  // Replaces all that is still expected.
    void count_run();
    void count_form(double effort, const suite::TableRow* finished_row, bool has_failed);
    void announce(const std::string& news);      // Prints a line at once.
    void set_activity(const std::string& text);  // Such as "shrinking bug-short-ttl".
    void finish();

   private:
    friend TestProgress;
    // The first runs say too little, because planning has put them into the step cache.
    static constexpr unsigned kRunsOfWarmUp = 10;
    enum class State : std::uint8_t { waiting, running, finished };
    std::string text() const;
    double seconds_left() const;  // Returns 0 without an estimate.

    TestProgress& whole_;
    const std::string name_;
    State state_ = State::waiting;
    Clock::time_point earliest_end_;
    std::string activity_;
    std::uint64_t runs_ = 0, expected_runs_ = 0;
    std::size_t rows_ = 0, expected_rows_ = 0;
    TimeLeft left_{0, kRunsOfWarmUp};
  };

  TestProgress();
  TestProgress(const TestProgress&) = delete;
  TestProgress& operator=(const TestProgress&) = delete;
  ~TestProgress() { end(); }

  File& add_file(const std::string& name);
  void end();  // Nothing is shown after this. Only the thread that made the object may call it.

 private:
  void tick();
  void print_held_rows();
  std::string stamped(const std::string& text) const;
  void show_status_of_files();

  const Clock::time_point start_ = Clock::now();
  std::mutex mutex_;  // Guards the rest, and the files.
  std::deque<File> files_;
  std::vector<std::string> held_rows_;
  Clock::time_point logged_at_ = start_;
  std::string logged_status_;
  bool has_ended_ = false;
  std::condition_variable ended_;
  std::thread ticker_;
};

}  // namespace holdfast::cli
