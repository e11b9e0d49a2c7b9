#include "sim/redis/commands/command_statistics.h"

#include <utility>

namespace holdfast::sim::redis {

void CommandStatistics::forget() {
  is_counted_ = false;
  commands_.clear();
  errors_.clear();
  runs_ = all_errors_ = rejected_ = 0;
  run_rate_ = {};
  received_ = sent_ = {};
}

void CommandStatistics::count_error(std::string_view error) {
  ++all_errors_;
  const std::string_view code = error.substr(0, error.find(' '));
  const auto it = errors_.find(code);
  ++(it != errors_.end() ? it : errors_.emplace(code, 0).first)->second;
}

void CommandStatistics::ran(SimTime now, const CommandSpec& spec, const Reply& answer) {
  const bool is_counted = std::exchange(is_counted_, false);
  Counts& counts = commands_[spec.name];
  ++counts.calls;
  ++runs_;
  run_rate_.add(now, 1);
  if (!answer.is_error()) return;
  ++counts.failed;
  if (!is_counted) count_error(answer.text);
}

void CommandStatistics::refused(const CommandSpec* spec, std::string_view error) {
  if (spec != nullptr) ++commands_[spec->name].refused;
  count_error(error);
}

}  // namespace holdfast::sim::redis
