#include "scenarios/src/suite/measure/luck.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "sim/core/retransmission.h"

namespace holdfast::suite {

std::uint64_t seed_with_slow_tcp(Duration outage) {
  const auto lateness = [outage](std::uint64_t seed) {
    const sim::TcpTimers timers = sim::tcp_timers_of(seed);
    return std::pair(-timers.handshake.repeats, timers.data.first_attempt_after(outage));
  };

  // A quarter of the seeds have both a random timeout and the slower handshake, so 2,000 come
  // within 0.2 % of the worst.
  std::uint64_t slowest = 1;
  auto latest = lateness(slowest);
  for (std::uint64_t seed = 2; seed <= 2'000; ++seed) {
    const auto late = lateness(seed);
    if (late > latest) std::tie(slowest, latest) = std::tuple(seed, late);
  }
  return slowest;
}

bool ends_near_promotion(const Observation& alone) {
  // The length of an election varies by about a second: the interval of Sentinel's pings, and twice
  // the random delay of a Cluster replica.
  constexpr Ms kSpreadOfElections{1'000};
  return alone.promotion && std::ranges::any_of(alone.holds_of_a, [&](const auto& hold) {
           return std::chrono::abs(hold.end - *alone.promotion) < kSpreadOfElections;
         });
}

bool acquires_through_promotion(const Observation& alone) {
  return !alone.holds_of_a.empty() && alone.holds_of_a.front().is_from_new_master;
}

bool BestChance::add(const Observation& alone) {
  if (!alone.promotion || alone.holds_of_a.empty()) return false;
  const Duration head_start = alone.holds_of_a.back().end - *alone.promotion;
  Duration exposure{};
  for (const Rival& rival : alone.rivals_at_losses) exposure = std::max(exposure, rival.wait);

  // A late grant of the new master gives a rival no head start.
  const bool gains_head_start = head_start > head_start_ && !acquires_through_promotion(alone);
  const bool is_better = *alone.promotion < promotion_ || gains_head_start || exposure > exposure_;
  promotion_ = std::min(promotion_, *alone.promotion);
  if (gains_head_start) head_start_ = head_start;
  exposure_ = std::max(exposure_, exposure);
  return is_better;
}

}  // namespace holdfast::suite
