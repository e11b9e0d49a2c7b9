#include "reports/render/excerpt.h"

#include <algorithm>

namespace holdfast::report {

Excerpt excerpt(const ViolationRun& run) {
  constexpr std::uint32_t kMaxEvents = 2'000;
  const auto count = static_cast<std::uint32_t>(run.history.events.size());
  Excerpt centres;
  for (const CausalStep& cause : run.explanation.causes) centres.insert(cause.event);
  for (const auto& also : run.explanation.also) centres.insert(also.cause.event);
  if (centres.empty()) centres.insert(0);
  const std::uint32_t radius =
      count <= kMaxEvents ? count : kMaxEvents / 2 / static_cast<std::uint32_t>(centres.size());
  Excerpt events;
  for (const std::uint32_t centre : centres) {
    const std::uint32_t end = std::min(centre + radius, count);
    for (std::uint32_t i = centre - std::min(centre, radius); i < end; ++i) events.insert(i);
  }
  return events;
}

}  // namespace holdfast::report
