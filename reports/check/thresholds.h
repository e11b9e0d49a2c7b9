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
// Returns the shortfall of a TTL that is a mistake whether or not the key would have lasted long
// enough without it. Rounding down to whole seconds takes less from a lease of 4 s or more.
constexpr Nanos gross_shortfall(Nanos lease) { return lease / 4; }

// -- Faults that are too small to excuse anything

// Twice the 1 % that Redlock allows for, and 1,000 times the drift of an ordinary crystal.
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
// Returns the longest pause, added delay or clock step that every lock must cope with.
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

// Returns how long the after-effects of a fault last. The keys of lost requests need a TTL to
// expire, and a reconnect may be followed by one more back-off of 5 s.
inline Nanos settling_time(const history::LockSetup& lock, bool has_replicas) {
  return lock.ttl + lock.restart_delay + reconnect_time(has_replicas) + 5 * kSecond;
}

// How long a stalled waiter gets to recover by itself. Circuit breakers stay open for up to a
// minute by default, and TCP keepalive in Redis clients takes up to five.
inline constexpr Nanos kLongestRecovery = 300 * kSecond;

// -- Waiting

// A waiter gets at least this many retry intervals, which vary by up to a factor of two.
inline constexpr Nanos kPolls = 4;

// Returns how long a lock may stay unheld while a client waits for it in calm. A key of a failed
// attempt may block the waiter for one TTL, and a waiter that expects a notification may sleep for
// another. Correct locks were measured at up to 1.5 TTLs, so the limit is 2.5.
inline Nanos longest_stall(const history::LockSetup& lock) {
  return std::max(lock.ttl * 5 / 2, lock.ttl + kPolls * lock.poll) + lock.min_hold +
         lock.restart_delay;
}
// Returns the part of a stall that is the lock's own doing: one TTL of those 2.5.
constexpr Nanos unexplained_part(Nanos stall) { return stall * 2 / 5; }

// Returns how long a released lock may stay unused. Half a TTL tells a waiter that was woken from
// one that slept until the key would have expired.
inline Nanos slowest_handover(const history::LockSetup& lock, Nanos lease) {
  return std::max(lease / 2, kPolls * lock.poll) + lock.min_hold;
}
// Returns how long a waiter's own key may keep it out. A request timeout uses up part of the key's
// TTL, so the limit is half as long as the previous one.
inline Nanos longest_self_block(const history::LockSetup& lock, Nanos lease) {
  return std::max(lease / 4, kPolls * lock.poll) + lock.min_hold;
}
// Returns how long a server may refuse a lock that has no key. A lost waiter should not block
// others for longer than a lost holder does.
inline Nanos longest_refusal(const history::LockSetup& lock, Nanos lease) {
  return lease + kPolls * lock.poll + lock.min_hold;
}

// Returns true if an acquire that failed after `took` left much of its `wait` unused. A library may
// count its attempts instead of the time, round its wait down to whole seconds at both ends, or
// give up when its next attempt would come too late.
inline bool left_wait_unused(const history::LockSetup& lock, Nanos wait, Nanos took) {
  return took < wait / 2 && wait - took >= 2 * std::max(kSecond, lock.poll);
}

// Returns how long an attempt on several nodes may take: one request to lock, and one to undo it.
inline Nanos longest_attempt(const history::LockSetup& lock) { return 2 * lock.request_timeout; }

// Returns how long a call may take. A client's timer may run slow by the 1 % that Redlock allows.
constexpr Nanos with_timer_drift(Nanos bound) { return bound + bound / 100; }
// The lock core reports a loss from a timer with this resolution.
inline constexpr Nanos kNotificationDelay = kMillisecond;

// -- Holding

// Returns the time for which a new holder's key is certain to last. Its last attempt was sent at an
// unknown time, but a usable lock does not take half of its lease to get a reply.
constexpr Nanos certain_lease(Nanos lease) { return lease / 2; }
// Returns the length of a critical section that may outlast its lease. A lock may deduct a tenth
// for drift and for the time that the acquire took.
constexpr Nanos usable_lease(Nanos lease) { return lease * 9 / 10; }
// Returns the calm time in which a watchdog must have renewed. It renews every third of the TTL,
// and the rest is for the request.
constexpr Nanos last_chance_to_renew(Nanos lease) { return lease * 2 / 5; }

// A TTL shrinks if this many writes in a row each give the key less than the one before. Latency
// can do that to two or three, but cannot make them lose more than kRounding by both clocks.
inline constexpr std::size_t kShrinkingWrites = 4;

// -- Busy loops

// Commands this close together have no sleep between them. It is several round trips in a data
// centre, and half of the shortest retry delay that libraries use by default.
inline constexpr Nanos kBusyGap = 5 * kMillisecond;
// No call needs this many commands. The largest seen, with reconnects and a queue, has about 30.
inline constexpr std::size_t kBusyCommands = 200;
// A simulation ends after this many, which take a driver about a second of CPU time.
inline constexpr std::size_t kBusyCommandsToEndRun = 1'000;
// The same if the scenario `requires` later events. It lets a loop last for several seconds.
inline constexpr std::size_t kBusyCommandsToEndScenario = 10'000;

}  // namespace holdfast::check
