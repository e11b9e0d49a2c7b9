#include "scenarios/workload/known_values.h"

#include <charconv>

namespace holdfast::workload {

bool KnownValues::should_run(const scenario::Step& step) {
  if (!step.add && !step.if_above) return true;
  const auto& read = last_read_[step.target];
  return read && (!step.if_above || *read > *step.if_above);
}

std::int64_t KnownValues::next(const scenario::Step& step) {
  if (step.add) return last_read_[step.target].value_or(0) + *step.add;
  std::int64_t value = std::int64_t{1000} * client_ + ++writes_;
  if (step.value) {
    std::from_chars(step.value->data(), step.value->data() + step.value->size(), value);
  }
  return value;
}

void KnownValues::store_read(const std::string& resource, bool succeeded, std::int64_t value) {
  last_read_[resource] = succeeded ? std::optional(value) : std::nullopt;
}

std::int64_t KnownValues::start(const std::string& resource) const {
  for (const auto& guarded : scenario_.guarded) {
    if (guarded.name == resource) return guarded.start;
  }
  return 0;
}

}  // namespace holdfast::workload
