// Every number on which a verdict or a label depends, with its derivation.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "reports/history/history.h"

namespace holdfast::check {

using history::Nanos;

inline constexpr Nanos kMillisecond = 1'000'000, kSecond = 1'000 * kMillisecond;

// -- Rounding

// Redis keeps expiry times in whole milliseconds.
inline constexpr Nanos kExpiryResolution = kMillisecond;
// A client rounds a TTL or a timestamp once, and the server rounds its own time once more.
inline constexpr Nanos kRounding = 2 * kExpiryResolution;

// Returns by how much a key's TTL may exceed the lease. Libraries add a second or a share of the
// lease on purpose, or round up to whole seconds. The wrong unit gives 1,000 times the lease.
constexpr Nanos largest_ttl_margin(Nanos lease) { return std::max(kSecond, lease / 4) + kRounding; }
constexpr Nanos longest_lease(Nanos ttl) { return ttl + largest_ttl_margin(ttl); }

// Returns by how much a TTL must fall short of the lease to count as a mistake, even if the key
// would have expired too early anyway. Rounding a lease of 4 s or more down to whole seconds loses
// less than this.
constexpr Nanos gross_shortfall(Nanos lease) { return lease / 4; }

// -- Faults that are too small to excuse anything

// The largest drift that every lock must tolerate. It is twice the 1 % that Redlock allows for, and
// 1,000 times the drift of an ordinary crystal.
inline constexpr std::int64_t kHarmlessDriftPpm = 20'000;
constexpr Nanos harmless_drift(Nanos time) { return time / (1'000'000 / kHarmlessDriftPpm); }

// How long a library may take to finish in the background what a call has started. That is a few
// round trips, with room for a busy host.
inline constexpr Nanos kBackgroundGrace = 250 * kMillisecond;

// Connecting, selecting a database and running a script that is not cached take four round trips.
inline constexpr Nanos kRoundTripsPerRequest = 4;

// Returns how long a request may be under way before its client may have given up on it. That is
// half of the request timeout, because the reply needs the other half.
inline Nanos overdue_after(const history::Setup& setup) {
  Nanos limit = kBackgroundGrace;
  for (const history::LockSetup& lock : setup.locks) {
    if (lock.request_timeout > 0) limit = std::min(limit, lock.request_timeout / 2);
  }
  return limit;
}

// An operating system holds up any process for about this long now and then.
inline constexpr Nanos kSchedulingDelay = 10 * kMillisecond;
// Returns the longest pause or added delay that every lock must cope with.
inline Nanos negligible_delay(const history::Setup& setup) {
  return std::min(kSchedulingDelay, overdue_after(setup) / kRoundTripsPerRequest);
}

// Returns how long a request can take without a fault, or 0 if that is unknown.
inline Nanos slowest_request(const history::Setup& setup) {
  return kRoundTripsPerRequest * setup.slowest_round_trip;
}

// -- Recovery from a fault

// Returns how long a library gets to reconnect. The default back-off of common clients ends within
// 5 s. With replicas, a client may first have to notice a failover.
constexpr Nanos reconnect_time(bool has_replicas) { return (has_replicas ? 15 : 5) * kSecond; }

// How long a stalled waiter gets to recover by itself. Circuit breakers stay open for up to a
// minute by default, and TCP keepalive in Redis clients takes up to five.
inline constexpr Nanos kLongestRecovery = 300 * kSecond;

// -- Waiting

// A waiter gets at least this many retry intervals to notice a free lock. The intervals vary by up
// to a factor of two.
inline constexpr Nanos kPolls = 4;

// Returns the longest pause between two failed calls of a caller that still counts as waiting. The
// bounds below are half a TTL or more, so 25 calls per TTL give the lock at least 12 chances. The
// starter files of `holdfast new` call at that rate: every 200 ms, with a TTL of 5 s.
constexpr Nanos longest_pause_of_waiter(Nanos ttl, Nanos retry) {
  return std::max(retry, ttl / 25 / kMillisecond * kMillisecond);
}

// Returns how long a lock may stay unheld while a client waits for it. A key of a failed
// attempt may block the waiter for one TTL, and a waiter that expects a notification may sleep for
// another. Correct locks were measured at up to 1.5 TTLs, so the limit is 2.5.
constexpr Nanos longest_stall(Nanos ttl, Nanos retry) {
  return std::max(ttl * 5 / 2, longest_lease(ttl) + kPolls * retry);
}

// Returns how long a released lock may stay unused. Half a TTL tells a waiter that was woken from
// one that slept until the key would have expired.
constexpr Nanos slowest_handover(Nanos ttl, Nanos retry) {
  return std::max({ttl / 2, kPolls * retry, kBackgroundGrace});
}

// Returns the change in Measurement::blocked that means nothing. Correct locks moved by up to a
// fifth of the TTL when their settings changed. The mistakes that we measured cost 0.6 TTLs or
// more.
constexpr Nanos negligible_blocked_time(Nanos ttl) { return ttl / 4; }

// Returns true if an acquire that failed after `took` left much of its `wait` unused. A library may
// count its attempts instead of the time, round its wait down to whole seconds at both ends, or
// give up when its next attempt would come too late.
constexpr bool left_wait_unused(Nanos wait, Nanos took, Nanos retry) {
  return took < wait / 2 && wait - took >= 2 * std::max(kSecond, retry);
}

// Returns how long an attempt on several nodes may take: one request to lock, and one to undo it.
constexpr Nanos longest_attempt(Nanos request_timeout) { return 2 * request_timeout; }

// Returns how long a call may take. A client's timer may run slow by the 1 % that Redlock allows.
constexpr Nanos with_timer_drift(Nanos bound) { return bound + bound / 100; }
// The lock core reports a loss from a timer with this resolution.
inline constexpr Nanos kNotificationDelay = kMillisecond;

// -- Holding

// How long before an undisturbed call returns the servers may have granted it. That is the longest
// timeout per server that the Redlock algorithm suggests.
inline constexpr Nanos kTransit = 50 * kMillisecond;

// Returns the part of a TTL that a holder cannot count on. A lock may deduct a tenth for drift and
// for the time that the acquire took.
constexpr Nanos lease_margin(Nanos ttl) { return ttl / 10; }
// Returns the length of an outage that a watchdog can outlast. Most renew every third of the TTL,
// so it costs them at most one renewal.
constexpr Nanos short_outage(Nanos ttl) { return ttl / 4; }

// -- Busy loops

// Commands this close together have no sleep between them. It is several round trips in a data
// centre, and half of the shortest retry delay that libraries use by default.
inline constexpr Nanos kBusyGap = 5 * kMillisecond;
// This many commands in a row are a busy loop. The most seen in a legitimate call, with reconnects
// and a queue, is about 30.
inline constexpr std::size_t kBusyCommands = 200;
// A simulation ends once a busy loop has sent this many commands. They take a driver about a second
// of CPU time.
inline constexpr std::size_t kBusyCommandsToEndRun = 1'000;
// Replaces kBusyCommandsToEndRun if the scenario `requires` events. It lets a loop last for several
// seconds, so that those events can still occur.
inline constexpr std::size_t kBusyCommandsToEndScenario = 10'000;

}  // namespace holdfast::check
