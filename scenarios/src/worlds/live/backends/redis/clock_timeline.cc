#include "scenarios/src/worlds/live/backends/redis/clock_timeline.h"

#include <algorithm>

namespace holdfast::live {

namespace {
constexpr std::int64_t kPartsPerMillion = 1'000'000;
}

WallInstant ClockTimeline::wall_time_in(const Segment& segment, Instant at) const {
  const Duration since = at - std::max(segment.from, Instant());
  // The multiplication is split to avoid overflow when the host has been up for years.
  const Duration gained = since / kPartsPerMillion * segment.ppm +
                          since % kPartsPerMillion * segment.ppm / kPartsPerMillion;
  return WallInstant(at.time_since_epoch() + wall_minus_host_ + segment.ahead + gained);
}

// Returns the host time at which the segment's clock reads `wall`, even if that is outside the
// segment. Returns nothing if the clock is frozen.
std::optional<Instant> ClockTimeline::solve(const Segment& segment, WallInstant wall) const {
  const std::int64_t rate = kPartsPerMillion + segment.ppm;
  if (rate <= 0) return std::nullopt;
  const Duration missing = wall - wall_time_in(segment, segment.from);
  return segment.from + missing / rate * kPartsPerMillion +
         missing % rate * kPartsPerMillion / rate;
}

const ClockTimeline::Segment& ClockTimeline::segment_at(Instant at) const {
  const Segment* in_force = &segments_.front();
  for (const Segment& segment : segments_) {
    if (segment.from <= at) in_force = &segment;
  }
  return *in_force;
}

WallInstant ClockTimeline::wall(Instant at) const { return wall_time_in(segment_at(at), at); }

std::optional<Instant> ClockTimeline::at_present_rate(WallInstant wall, Instant now) const {
  return solve(segment_at(now), wall);
}

Instant ClockTimeline::host_before(WallInstant wall, Instant latest) const {
  // Search from the newest segment, because a clock that jumped back reads some values twice.
  for (std::size_t i = segments_.size(); i-- > 0;) {
    if (segments_[i].from > latest) continue;
    const auto at = solve(segments_[i], wall);
    const Instant end = i + 1 < segments_.size() ? std::min(segments_[i + 1].from, latest) : latest;
    if (at && *at >= segments_[i].from && *at <= end) return *at;
  }
  return latest;
}

std::optional<Instant> ClockTimeline::host_time_at(WallInstant wall, Instant from) const {
  for (std::size_t i = 0; i < segments_.size(); ++i) {
    const bool last = i + 1 == segments_.size();
    if (!last && segments_[i + 1].from <= from) continue;

    const Instant begin = std::max(segments_[i].from, from);
    if (wall_time_in(segments_[i], begin) >= wall) return begin;
    const auto at = solve(segments_[i], wall);
    if (at && *at >= begin && (last || *at < segments_[i + 1].from)) return at;
  }
  return std::nullopt;
}

}  // namespace holdfast::live
