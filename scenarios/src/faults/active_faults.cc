#include "scenarios/src/faults/active_faults.h"

#include <algorithm>

#include "scenarios/src/model/read/read.h"

namespace holdfast::faults {

using model::ClockChange;
using model::Direction;
using model::FaultSpec;
using model::Pause;

template <class Kind>
void ActiveFaults::for_each(const FaultSpec& fault, auto visit) const {
  for (const ResolvedFault* other : faults_) {
    const Kind* const kind = other->as<Kind>();
    if (kind == nullptr || !other->has_ends(fault.target, fault.peer)) continue;
    if constexpr (requires { kind->direction; }) {
      visit(*kind, other->target == fault.target ? kind->direction : reversed(kind->direction));
    } else {
      visit(*kind);
    }
  }
}

void ActiveFaults::remove_pauses(const std::string& target) {
  std::erase_if(faults_, [&](const ResolvedFault* fault) {
    return fault->is<Pause>() && fault->target == target;
  });
}

bool ActiveFaults::is_paused(const std::string& target) const {
  return std::ranges::any_of(faults_, [&](const ResolvedFault* fault) {
    return fault->is<Pause>() && fault->target == target;
  });
}

bool ActiveFaults::has_other_pause(const FaultSpec& fault) const {
  const auto* const pause = fault.as<Pause>();
  if (pause == nullptr) return false;
  bool found = false;
  for_each<Pause>(fault, [&](const Pause& other) {
    if (&other != pause && other.thread == pause->thread) found = true;
  });
  return found;
}

Duration ActiveFaults::delay(const FaultSpec& fault, Direction direction) const {
  Duration longest{};
  for_each<model::Delay>(fault, [&](const auto& other, Direction way) {
    const bool applies = way == Direction::both || way == direction;
    if (applies) longest = std::max(longest, other.by);
  });
  return longest;
}

Duration ActiveFaults::fsync_latency(const FaultSpec& fault) const {
  Duration longest{};
  for_each<model::SlowFsync>(fault,
                             [&](const auto& other) { longest = std::max(longest, other.by); });
  return longest;
}

sim::LinkPartition ActiveFaults::partition(const FaultSpec& fault) const {
  sim::LinkPartition combined;
  for_each<model::Partition>(fault, [&](const auto& other, Direction way) {
    const bool holds = other.holds();
    if (other.mode == model::PartitionMode::hold) combined.loses_packets = true;
    if (other.mode == model::PartitionMode::refuse) combined.refuses = true;
    if (other.mode == model::PartitionMode::stall) combined.stalls = true;
    if (holds && way != Direction::to_client) combined.holds_to_server = true;
    if (holds && way != Direction::to_server) combined.holds_to_client = true;
  });
  return combined;
}

model::ErrorReply ActiveFaults::error(const FaultSpec& fault) const {
  model::ErrorReply latest;
  for_each<model::ErrorReply>(fault, [&](const auto& other) { latest = other; });
  return latest;
}

std::int64_t ActiveFaults::drift_ppm(const FaultSpec& fault) const {
  // The latest drift replaces the configured rate, and all slews add to it.
  std::int64_t ppm = 0;
  std::int64_t slews = 0;
  if (const auto* server = find_server(scenario_, fault.target)) ppm = server->clock_ppm;
  for (const auto& client : scenario_.clients) {
    if (client.name == fault.target) ppm = client.clock_ppm;
  }

  for_each<ClockChange>(fault, [&](const ClockChange& clock) {
    if (clock.mode == ClockChange::Mode::drift) ppm = clock.rate_ppm;
    if (clock.mode == ClockChange::Mode::slew) slews += clock.rate_ppm;
  });
  return std::max(ppm + slews, model::kMinRatePpm);
}

bool ActiveFaults::is_clock_frozen(const FaultSpec& fault) const {
  return std::ranges::any_of(faults_, [&](const ResolvedFault* other) {
    return other->freezes_clock() && other->target == fault.target;
  });
}

std::int64_t ActiveFaults::effective_drift_ppm(const FaultSpec& fault) const {
  return is_clock_frozen(fault) ? -1'000'000 : drift_ppm(fault);
}

}  // namespace holdfast::faults
