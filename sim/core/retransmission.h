// When TCP sends a lost packet again. Data that a partition has swallowed arrives at the first
// retransmission after the partition, not at its end. The simulated network and the proxy of live
// runs both follow this rule, and tests/conformance/kernel/ compares it with real packet loss.
#pragma once

#include <algorithm>
#include <chrono>

#include "sim/core/random.h"
#include "sim/core/sim_time.h"

namespace holdfast::sim {

struct Backoff {
  Duration timeout;  // From the lost packet to its first retransmission. Positive.
  int repeats;       // How many more retransmissions follow at that interval, before it doubles.

  // Returns the time from a packet's loss to its first retransmission that is not earlier than
  // `outage` after that loss.
  constexpr Duration first_attempt_after(Duration outage) const {
    constexpr Duration kLongestTimeout = std::chrono::seconds(120);  // Linux's TCP_RTO_MAX.
    Duration attempt = timeout, interval = timeout;
    for (int count = 0; attempt < outage; ++count) {
      if (count >= repeats) interval = std::min(2 * interval, kLongestTimeout);
      attempt += interval;
    }
    return attempt;
  }
};

// Linux waits at least 200 ms, and the round trip and its timer wheel add a few more. The first
// retransmission is a tail loss probe, which does not double the timeout.
inline constexpr Duration kShortestRetransmissionTimeout = std::chrono::milliseconds(200);
inline constexpr Backoff kDataBackoff{std::chrono::milliseconds(207), 1};

// Since Linux 6.5, a SYN is repeated after 1, 2, 3, 4, 5, 7 and 11 s (tcp_syn_linear_timeouts).
// Earlier kernels repeat it after 1, 3, 7 and 15 s.
inline constexpr Backoff kHandshakeBackoff{std::chrono::seconds(1), 4};
inline constexpr Backoff kOlderHandshakeBackoff{std::chrono::seconds(1), 0};

struct TcpTimers {
  Backoff data = kDataBackoff, handshake = kHandshakeBackoff;
};

// Returns the timers of a run. Half of the seeds have the timeout of Linux on a fast network. The
// others have up to twice that, which covers every delay up to the length of a partition.
inline TcpTimers tcp_timers_of(std::uint64_t seed) {
  Random random(seed, Purpose::latency, ~std::uint64_t{0});
  const Duration spread = kShortestRetransmissionTimeout / (random.below(2) == 0 ? 20 : 1);
  TcpTimers timers;
  timers.data.timeout = kShortestRetransmissionTimeout +
                        Duration(random.below(static_cast<std::uint64_t>(spread.count())));
  if (random.below(2) != 0) timers.handshake = kOlderHandshakeBackoff;
  return timers;
}

}  // namespace holdfast::sim
