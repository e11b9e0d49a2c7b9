#include "scenarios/workload/known_values.h"

#include <charconv>

namespace holdfast::workload {

bool KnownValues::should_run(const scenario::Step& step) {
  if (!step.add && !step.if_above) return true;
  const auto& read = reading_of(step.target).value;
  return read && (!step.if_above || *read > *step.if_above);
}

std::int64_t KnownValues::next(const scenario::Step& step) {
  if (step.add) return *reading_of(step.target).value + *step.add;
  std::int64_t value = std::int64_t{1000} * client_ + ++writes_;
  if (step.value) {
    std::from_chars(step.value->data(), step.value->data() + step.value->size(), value);
  }
  return value;
}

void KnownValues::store_read(const std::string& resource, bool succeeded, std::int64_t value) {
  Reading& reading = reading_of(resource);
  reading.value.reset();
  if (succeeded) reading.value = value;
}

KnownValues::Reading& KnownValues::reading_of(const std::string& resource) {
  for (Reading& reading : readings_) {
    if (reading.resource == resource) return reading;
  }
  return readings_.emplace_back(Reading{resource});
}

std::int64_t KnownValues::start(const std::string& resource) const {
  for (const auto& guarded : scenario_.guarded) {
    if (guarded.name == resource) return guarded.start;
  }
  return 0;
}

}  // namespace holdfast::workload
