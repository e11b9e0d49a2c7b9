// The lock core's stricter rule for `progress`: while a lock is free and a waiter can reach a
// quorum, some waiter acquires the lock within a few retries, even during faults.
//
// The bound is one retry interval plus three rounds. A round is one retry interval plus two request
// timeouts. With short rounds, the bound still allows for one reconnect and one round. A lock that
// uses WAIT gets seven more seconds, so that replicas can reconnect and resynchronize. If the
// quorum needs a node that has just restarted, the bound also includes the lock's restart delay.
//
// Random retry delays resolve a split vote only with some probability per round. A waiter that
// competes with other attempts for a quorum therefore gets ten times the bound. If its wait ends
// before any client has acquired the lock, the plain bound applies.
//
// Each pending acquire call has a timer that follows the client's own clock. The timer runs while
// no client is within its validity window and a quorum of addresses is available to the waiter. An
// address is available if:
// - its node is a running master, with enough replicas for WAIT;
// - the waiter is running and can reach the node, with a delay of at most half a request timeout;
// - no leftover key blocks it. A recent attempt of another connected waiter is not a leftover. A
//   key without a TTL, or with one above the declared lease, excuses only one lease duration. A key
//   that is renewed more than one lease duration after the lock became free excuses nothing.
//
// The timer restarts when any client acquires the lock, when a failover is announced, and when the
// waiter's first command reaches the new master. A waiter is not reported if its attempts did not
// execute on a quorum. For example, a partitioned Sentinel can name the old master indefinitely.
// Locks in one LockSetup::group count as available only while all of them are.
//
// Not checked if no client acquired the lock, or if a waiter gave up on an unowned lock after more
// than a lease duration plus the bound, but before its timer expired.
#pragma once

#include "reports/check/checker.h"

namespace holdfast::check {

// Returns `result` with this rule applied to `progress`, and with those of cleanup_rules.h.
// Changes nothing unless all clients use the lock core, and the history has the servers' keys.
CheckResult with_lock_core_rules(const history::History& history, CheckResult result);

}  // namespace holdfast::check
