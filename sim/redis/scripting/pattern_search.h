// Measures how long Lua 5.1 takes to match a pattern. Lua's matcher cannot be interrupted, and
// string.find(string.rep('a', 100000), '.-.-.-.-.-b') effectively never returns. This matcher
// backtracks in the same way but reports its progress. Only tests use its match results.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "sim/redis/scripting/pattern.h"

namespace holdfast::sim::redis {

class PatternSearch {
 public:
  static constexpr std::size_t kNotFound = static_cast<std::size_t>(-1);
  static constexpr int kStepsPerCallback = 100'000;

  // Calls `on_steps` every kStepsPerCallback comparisons; it may throw to stop the search.
  // `subject` must outlive this object. Unless `anchors` is set, a leading '^' is a literal, as in
  // gmatch.
  PatternSearch(std::string_view subject, std::string_view pattern, bool anchors,
                std::function<void()> on_steps);

  // Returns true if a cheap upper bound on the cost of the search exceeds `steps`.
  static bool may_exceed(std::string_view subject, std::string_view pattern, double steps);

  // Returns the start of the first match at or after `from`, or kNotFound. Sets end().
  std::size_t find(std::size_t from);
  std::size_t end() const { return end_; }
  // Counts up to `limit` non-overlapping matches, like gsub.
  std::size_t find_all(std::size_t limit);
  // Returns true if the search reached an invalid part of the pattern.
  bool failed() const { return failed_; }

 private:
  struct Capture {
    std::size_t begin = 0;
    std::size_t length = 0;
  };

  bool matches(std::size_t at, std::size_t part);
  bool match_repeated(std::size_t at, std::size_t part);
  bool match_once(const PatternPart& part, std::size_t& at);
  bool match_balanced(const PatternPart& part, std::size_t& at);
  void step() {
    if (++steps_ < kStepsPerCallback) return;
    steps_ = 0;
    on_steps_();
  }

  std::string_view subject_;
  std::function<void()> on_steps_;
  std::vector<PatternPart> parts_;
  bool anchored_ = false;
  bool failed_ = false;
  int steps_ = 0;
  std::size_t end_ = 0;
  std::array<Capture, kMaxCaptures> captures_ = {};
};

}  // namespace holdfast::sim::redis
