// The options of one lock. Those of the servers are in <holdfast/deployment_options.h>.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include <holdfast/duration.h>

namespace holdfast {

// A wait without a limit. Any wait of 365 days or more means the same.
inline constexpr Duration kWaitForever = Duration::max();

// Redis accepts keys of up to 512 MB, but a lock name longer than this is probably a bug.
inline constexpr std::size_t kMaxKeyBytes = 65'535;

struct LockOptions {
  Duration ttl = std::chrono::seconds(30);  // Lease length, from 10 ms to 365 days.
  bool watchdog = true;                     // Renew the lease every ttl/3 and after each reconnect.
  // How long a call keeps retrying, unless it takes a time limit as an argument. In every call, a
  // wait of zero means one attempt.
  Duration wait = kWaitForever;
  // Stop waiting early once attempts have failed for this long for any reason other than `taken`,
  // such as timeouts or error replies. Defaults to 10 s for a wait without a limit, and otherwise
  // to the wait.
  std::optional<Duration> unavailable_timeout = {};
  // Mean retry interval, at least 1 ms. Of a client's waiters for one key, only the first retries,
  // at the shortest of their intervals.
  Duration retry = std::chrono::milliseconds(200);
  double retry_jitter = 0.5;  // Each interval is random within retry * (1 +/- retry_jitter).
  // How long to wait for one node's reply, which must be less than the ttl. This includes the time
  // to connect. The default is ttl/5, within 5 ms to 2 s. With Redlock, it is ttl/20, within 5 ms
  // to 250 ms.
  std::optional<Duration> request_timeout = {};
  // An attempt fails unless more validity than this remains. Default: twice the drift allowance.
  std::optional<Duration> min_validity = {};
  // Number of replicas that must acknowledge the lock (WAIT), even if none is online. Not with
  // Redlock. With zero, DeploymentOptions::wait_for_replica decides.
  int replicas = 0;
  bool confirm_renewals = true;  // Also WAIT after each renewal.
  bool fencing = false;          // Generate a fencing token. See Lock::fencing_token().
  // Never issue a token below the server's TIME in microseconds, so that tokens keep rising after
  // Redis has lost the counter. The counter then expires a day after its last token. If false, it
  // never expires, and the tokens of a new counter start at 1. Delete such a counter when its
  // resource no longer accepts any writes. All clients of a lock must use the same value.
  bool fencing_clock = true;
  std::optional<Duration> max_hold = {};  // Stop renewing and report a loss after this long.
  Duration min_hold = Duration::zero();   // Delay a release until the lock was held this long.
  // How long releases are retried in the background, after a failed attempt or after the unlock
  // has returned. Defaults to the ttl, after which the key has expired. No retry starts later than
  // 3 s after both the release and the destruction of the client.
  std::optional<Duration> cleanup_budget = {};

  friend bool operator==(const LockOptions&, const LockOptions&) = default;
};

}  // namespace holdfast
