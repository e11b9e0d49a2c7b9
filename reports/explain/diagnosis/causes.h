// The causes of violations. Each has a label, a reason and the usual remedy. diagnose.h assigns
// them, and tests/scenarios/analysis/causes_test.py has an example of each.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "reports/label.h"

namespace holdfast::report {

// Among the bugs, a mistake precedes those that can be mere symptoms of it.
enum class Cause : std::uint8_t {
  // Bugs that a single command shows.
  shared_token,
  overwritten_by_non_owner,
  deleted_by_non_owner,
  extended_by_non_owner,
  zombie_renewal,
  key_without_ttl,
  short_ttl,
  long_ttl,
  acquire_ran_twice,
  deleted_by_owner,
  granted_without_quorum,
  granted_after_expiry,
  renewal_recreates_key,
  false_renewal,
  key_left_behind,

  // Bugs that are known only by their harm.
  admitted_too_many,
  wrong_deadline,
  watchdog_stopped,
  loss_not_reported,
  unordered_tokens,
  unchecked_write,
  false_result,
  stalled_waiter,
  gives_up_early,
  unbounded_call,
  library_crash,
  race,

  // Weaknesses.
  wait_ignored,
  wall_clock,
  unchecked_validity,
  watchdog_gives_up,
  blocked_by_own_key,
  no_cleanup,
  slow_handover,
  slow_recovery,
  no_timeout,
  busy_loop,
  throws_on_loss,
  breaks_after,
  printed_overlap,

  // Design limits.
  pause,
  long_work,
  outage,
  late_access,
  failover,
  restart,
  eviction,
  server_clock,
  client_clock,
  abandoned_key,
  slow_network,
  split_vote,
};

// The call of the lock that makes a mistake. Work in the background belongs to the call that
// started it, and a watchdog's commands are renewals.
enum class LockCall : std::uint8_t { acquire, renewal, release };
inline std::string_view name(LockCall call) {
  constexpr std::array kNames{"acquire", "renewal", "release"};
  return kNames[static_cast<std::size_t>(call)];
}

struct CauseInfo {
  Cause cause;
  std::string_view name;            // The spelling in reports and file names.
  std::string_view reason, remedy;  // Complete sentences.
  LockCall usual_call = LockCall::acquire;
};

inline constexpr auto kCauses = std::to_array<CauseInfo>({
    {Cause::shared_token, "shared-token",
     "Two holders stored the same value, so the server cannot tell whose key it has.",
     "Give every acquire its own random token, and compare it in each script."},
    {Cause::overwritten_by_non_owner, "overwritten-by-non-owner",
     "A client overwrote another holder's key.",
     "Create the key only with SET NX, and renew it in a script that compares the token.",
     LockCall::renewal},
    {Cause::deleted_by_non_owner, "deleted-by-non-owner", "A client deleted another holder's key.",
     "Compare the caller's own token and delete only its key, in one script.", LockCall::release},
    {Cause::extended_by_non_owner, "extended-by-non-owner",
     "A client changed the TTL of another holder's key.",
     "Compare the token and set the TTL in one script.", LockCall::renewal},
    {Cause::zombie_renewal, "zombie-renewal", "A watchdog renewed a lock that nobody was using.",
     "Stop the watchdog before the release is sent, and whenever an acquire fails or is "
     "cancelled.",
     LockCall::renewal},
    {Cause::key_without_ttl, "key-without-ttl",
     "A key had no TTL, so only its owner could free the lock.",
     "Set the value and the TTL in one command or script, as SET NX PX does."},
    {Cause::short_ttl, "short-ttl", "A client gave its key a shorter TTL than the lease.",
     "Give the key the whole lease in each write that sets its TTL, in the right unit."},
    {Cause::long_ttl, "long-ttl", "A client gave its key a longer TTL than the lease.",
     "Check the unit: EX and EXPIRE take seconds, PX and PEXPIRE milliseconds."},
    {Cause::acquire_ran_twice, "acquire-ran-twice",
     "A repeated acquire took effect twice, and one release did not undo both.",
     "Make the acquire idempotent: send the new hold count instead of incrementing it."},
    {Cause::deleted_by_owner, "deleted-by-owner",
     "A client removed its own key while it relied on the lock.",
     "Use a new token for each attempt, and delete the key only in the outermost release."},
    {Cause::granted_without_quorum, "granted-without-quorum",
     "An acquire succeeded although too few servers had stored its key.",
     "Count only replies that confirm the write, and require them from a majority of all servers."},
    {Cause::granted_after_expiry, "granted-after-expiry",
     "An acquire returned a lock that had already expired.",
     "Measure the time since the request was sent, and fail if the lease is used up."},
    {Cause::renewal_recreates_key, "renewal-recreates-key",
     "A renewal created a lost key again, and hid the loss from the holder.",
     "Renew in a script that compares the token, and report a loss if the key is gone.",
     LockCall::renewal},
    {Cause::false_renewal, "false-renewal",
     "A renewal reported success, but did not extend the key.",
     "Report success only if the server replied that it has set the new TTL.", LockCall::renewal},
    {Cause::key_left_behind, "key-left-behind", "A key outlived its release or its failed acquire.",
     "After a release or a failed attempt, delete the key that was set, on every server.",
     LockCall::release},

    {Cause::admitted_too_many, "admitted-too-many",
     "The lock admitted another holder although no holder had lost its key.",
     "Check for other holders and add the new one in one script."},
    {Cause::wrong_deadline, "wrong-deadline",
     "The reported deadline was later than the key's expiry.",
     "Count the lease from when the request was sent, and only if a quorum confirmed it."},
    {Cause::watchdog_stopped, "watchdog-stopped",
     "A lock with a watchdog expired although nothing disturbed its holder.",
     "Renew each held lock every third of its TTL, until its own release.", LockCall::renewal},
    {Cause::loss_not_reported, "loss-not-reported",
     "A holder was not told in time that it had lost the lock.",
     "Check each renewal's reply, and report a loss from a timer when the lease ends.",
     LockCall::renewal},
    {Cause::unordered_tokens, "unordered-tokens",
     "A later holder did not get a higher fencing token, although no server lost data.",
     "Increment a counter without a TTL in the script that grants the lock."},
    {Cause::unchecked_write, "unchecked-write",
     "A store accepted a write that was based on an outdated read.",
     "Make the write conditional on the version that was read."},
    {Cause::false_result, "false-result", "A call returned a result that was never true.",
     "Report an unknown outcome unless the replies prove the result."},
    {Cause::stalled_waiter, "stalled-waiter", "A client kept waiting for a lock that nobody held.",
     "Send a new attempt at least once per TTL, whatever happened before."},
    {Cause::gives_up_early, "gives-up-early",
     "An acquire failed on an unused lock, or long before the end of its wait.",
     "Retry until the wait has passed, and reset the client's own state after each failure."},
    {Cause::unbounded_call, "unbounded-call", "A call took longer than its bound.",
     "Check a monotonic deadline before each attempt, and never block beyond it."},
    {Cause::library_crash, "library-crash", "An uncaught error in the library ended the process.",
     "Catch the errors of background work. Report them as a failed call, or as a loss of the "
     "lock."},
    {Cause::race, "race", "The application goes wrong although nothing fails.",
     "Make all copies take the same lock, and hold it until the work is committed. Keep a "
     "scheduled job's lock until every copy has passed its time."},

    {Cause::wait_ignored, "wait-ignored",
     "An acquire succeeded although its WAIT timed out, and a failover then lost the key.",
     "Compare the reply of WAIT with the number of replicas, and release the lock if it is lower."},
    {Cause::wall_clock, "wall-clock", "The lock depends on a client's wall clock, which can jump.",
     "Measure durations with a monotonic clock, and leave expiry times to the server."},
    {Cause::unchecked_validity, "unchecked-validity",
     "An acquire succeeded after its key had expired, because a reply came late.",
     "Give requests a timeout well below the TTL, or fail an acquire that has used up its lease."},
    {Cause::watchdog_gives_up, "watchdog-gives-up",
     "The watchdog let the key expire although the servers were reachable in time.",
     "Retry a failed renewal until the lease has ended.", LockCall::renewal},
    {Cause::blocked_by_own_key, "blocked-by-own-key",
     "After a lost reply, a client waited for its own key to expire.",
     "After an unanswered attempt, delete that attempt's key or recognize its token."},
    {Cause::no_cleanup, "no-cleanup",
     "A failed attempt left its key, and the client did not try to remove it.",
     "After an attempt that may have set the key, delete it if it has the attempt's token."},
    {Cause::slow_handover, "slow-handover", "A waiter left a free lock unused for half a TTL.",
     "Listen for a release before the attempt that precedes the wait, and never sleep beyond the "
     "key's TTL."},
    {Cause::slow_recovery, "slow-recovery",
     "After a fault, a client waited for a lock that nobody held.",
     "Limit each back-off and each timeout to a TTL."},
    {Cause::no_timeout, "no-timeout",
     "A call outlasted its wait because a server was slow or unreachable.",
     "Give every request a timeout, and limit the retries by time."},
    {Cause::busy_loop, "busy-loop", "A client sent commands for the lock without a pause.",
     "Sleep between two attempts or renewals, and ignore notifications about the client's own "
     "writes."},
    {Cause::throws_on_loss, "throws-on-loss",
     "The library ended the process with an uncaught error after it had lost the lock.",
     "Install the library's handler for a lost lock, and stop the work there.", LockCall::renewal},
    {Cause::breaks_after, "breaks-after", "The application goes wrong after a fault.",
     "No lock survives every fault. Make the job safe to repeat, or let the database reject a "
     "stale write."},
    {Cause::printed_overlap, "printed-overlap",
     "By their lines, two programs were in the section at once. Lines prove no harm.",
     R"(Make sure that no exception skips the end line, and add a "check" of the data.)"},

    {Cause::pause, "pause", "A paused client resumes after its lease has expired.",
     "No lease survives a long enough pause. Make the resource check fencing tokens."},
    {Cause::long_work, "long-work", "A client works for longer than its lease lasts.",
     "Renew the lease while working, or stop before it ends."},
    {Cause::outage, "outage", "A client cannot renew its lease, but keeps working.",
     "Stop when the lease ends, and make the resource check fencing tokens."},
    {Cause::late_access, "late-access",
     "An access to the data is late, partial or not under the lock.",
     "Access the data only under one lock, in a transaction that checks its fencing token."},
    {Cause::failover, "failover", "A failover loses keys or leaves two masters.",
     "WAIT for every replica that can be promoted, or use Redlock on independent masters."},
    {Cause::restart, "restart", "A server restarts without its latest writes.",
     "Set appendfsync always, or keep a restarted server out of service for one TTL."},
    {Cause::eviction, "eviction", "A server's keys are evicted or flushed.",
     "Keep locks on a server with maxmemory-policy noeviction, and deny FLUSHALL."},
    {Cause::server_clock, "server-clock", "A server's clock jumps or drifts.",
     "Let NTP only slew the servers' clocks, and make the resource check fencing tokens."},
    {Cause::client_clock, "client-clock", "A client's clock stops or drifts.",
     "Allow for the drift in the lease, and make the resource check fencing tokens."},
    {Cause::abandoned_key, "abandoned-key",
     "A cancelled acquire leaves its key until the TTL ends.",
     "Delete the attempt's key when an acquire is cancelled, or accept the delay."},
    {Cause::slow_network, "slow-network", "Ordinary replies take too long for the lock's timeouts.",
     "Raise the request timeout and the TTL well above the slowest round trip."},
    {Cause::split_vote, "split-vote", "Waiters retry so fast that they keep splitting the vote.",
     "Retry after a random delay that is longer than an attempt takes."},
});
static_assert([] {
  std::size_t next = 0;
  for (const CauseInfo& row : kCauses) {
    if (static_cast<std::size_t>(row.cause) != next++) return false;
  }
  return kCauses.back().cause == Cause::split_vote;
}());

constexpr const CauseInfo& info(Cause cause) { return kCauses[static_cast<std::size_t>(cause)]; }

// Returns the cause with this name, or nullopt.
constexpr std::optional<Cause> cause_named(std::string_view name) {
  for (const CauseInfo& row : kCauses) {
    if (row.name == name) return row.cause;
  }
  return std::nullopt;
}

constexpr Label label_of(Cause cause) {
  if (cause >= Cause::pause) return Label::design_limit;
  return cause >= Cause::wait_ignored ? Label::weakness : Label::bug;
}

constexpr bool is_crash(Cause cause) {
  return cause == Cause::library_crash || cause == Cause::throws_on_loss;
}

constexpr bool is_shown_by_command(Cause cause) { return cause < Cause::admitted_too_many; }

// Returns true if another bug in the same run may have brought about this bug or weakness.
constexpr bool can_be_symptom(Cause cause) {
  return !is_shown_by_command(cause) && label_of(cause) != Label::design_limit &&
         cause != Cause::busy_loop && !is_crash(cause);
}

// Returns true if the holder's key lasted for its whole TTL, and that was not enough.
constexpr bool is_end_of_ttl(Cause cause) {
  using enum Cause;
  return cause == pause || cause == long_work || cause == outage || cause == unchecked_validity ||
         cause == granted_after_expiry || cause == watchdog_gives_up || cause == watchdog_stopped ||
         cause == wrong_deadline || cause == false_renewal;
}

}  // namespace holdfast::report
