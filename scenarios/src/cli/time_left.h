// Counts the runs of a command, and shows how long the others will take.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "scenarios/src/cli/print.h"

namespace holdfast::cli {

// Returns text such as "; about 3 min left", or "" for no time.
std::string time_left_text(double seconds);

// Effort is counted in runs.
class TimeLeft {
 public:
  // `effort` is 0 if it is not known. Nothing is then estimated. The first `warm_up` runs may also
  // start drivers, and an estimate needs as many further ones.
  TimeLeft(std::uint64_t effort, unsigned warm_up);

  void expect_more(double effort) { expected_ += effort; }
  void expect_only(double effort) { expected_ = done_ + effort; }
  void count(double effort);
  double seconds() const;  // Returns 0 without an estimate.

  // Counts a finished run, and shows text such as "run 20; about 3 min left". `before` and `after`
  // surround "run 20".
  void count_run(Progress& progress, const std::string& before = "", const std::string& after = "");
  std::uint64_t finished() const { return finished_; }

 private:
  double expected_, warm_up_;
  std::uint64_t earlier_steps_;    // Those of all drivers, before the first run.
  std::uint64_t finished_ = 0;     // The calls of count().
  double done_ = 0, untimed_ = 0;  // The latter was done before start_.
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

}  // namespace holdfast::cli
