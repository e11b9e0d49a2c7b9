#include "scenarios/src/worlds/live/backends/redis/clock_timeline.h"

#include <algorithm>
#include <chrono>

namespace holdfast::live {

namespace {

constexpr std::int64_t kPartsPerMillion = 1'000'000;

WallInstant wall_time_in(const ClockSetting& setting, Instant at) {
  const Duration since = at - setting.from;
  // The multiplication is split to avoid overflow when the host has been up for years.
  const Duration gained = since / kPartsPerMillion * setting.ppm +
                          since % kPartsPerMillion * setting.ppm / kPartsPerMillion;
  return setting.wall + since + gained;
}

// Returns the host time at which a clock with this setting reads `wall`, even if the setting is not
// in force then. Returns nothing if the clock is frozen.
std::optional<Instant> solve(const ClockSetting& setting, WallInstant wall) {
  const std::int64_t rate = kPartsPerMillion + setting.ppm;
  if (rate <= 0) return std::nullopt;
  const Duration missing = wall - setting.wall;
  return setting.from + missing / rate * kPartsPerMillion +
         missing % rate * kPartsPerMillion / rate;
}

}  // namespace

const ClockSetting& ClockTimeline::setting_at(Instant at) const {
  const ClockSetting* in_force = &settings_.front();
  for (const ClockSetting& setting : settings_) {
    if (setting.from <= at) in_force = &setting;
  }
  return *in_force;
}

WallInstant ClockTimeline::wall(Instant at) const { return wall_time_in(setting_at(at), at); }

std::optional<Instant> ClockTimeline::at_present_rate(WallInstant wall, Instant now) const {
  return solve(setting_at(now), wall);
}

std::optional<TimeRange> ClockTimeline::host_times(WallInstant wall, TimeRange range) const {
  // A timestamp is truncated to whole microseconds.
  const WallInstant next = wall + std::chrono::microseconds(1);

  std::optional<TimeRange> found;
  for (std::size_t i = 0; i < settings_.size(); ++i) {
    const ClockSetting& setting = settings_[i];
    const Instant begin = std::max(setting.from, range.earliest);
    const Instant end =
        i + 1 < settings_.size() ? std::min(settings_[i + 1].from, range.latest) : range.latest;
    if (begin > end || wall_time_in(setting, begin) >= next || wall_time_in(setting, end) < wall) {
      continue;
    }

    const auto at = solve(setting, wall);
    const Instant first = at ? std::clamp(*at, begin, end) : begin;
    found = {found ? found->earliest : first, at ? first : end};
  }
  return found;
}

std::optional<Instant> ClockTimeline::host_time_at(WallInstant wall, Instant from) const {
  for (std::size_t i = 0; i < settings_.size(); ++i) {
    const bool last = i + 1 == settings_.size();
    if (!last && settings_[i + 1].from <= from) continue;

    const Instant begin = std::max(settings_[i].from, from);
    if (wall_time_in(settings_[i], begin) >= wall) return begin;
    const auto at = solve(settings_[i], wall);
    if (at && *at >= begin && (last || *at < settings_[i + 1].from)) return at;
  }
  return std::nullopt;
}

}  // namespace holdfast::live
