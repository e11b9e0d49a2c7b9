// Finds out what took a lock from its holder. reports/check/calm.h defines "calm" and "settled".
//
// A holder is *backed* while a quorum of the current masters has its key. The first matching row
// gives the cause of an unbacked holder:
//
//   It wrote to a replaced master, or the new master lacks its key   failover or wait-ignored
//   A quorum never had its key                                       granted-without-quorum
//   A server dropped the key                                         eviction or restart
//   Another client changed the key                                   a non-owner write
//   It removed the key itself, before it had given up the lock       deleted-by-owner
//   The key expired before its TTL had passed                        a clock, or short-ttl
//   A later renewal reported success without extending the key       false-renewal
//   The key expired before the call that wrote it returned           pause, or a late grant
//   The key expired before the holder's deadline                     a clock, or wrong-deadline
//   The key expired, and no watchdog was on                          pause or long-work
//   The key expired, and the holder was settled or long calm         a broken watchdog
//   The key expired otherwise                                        pause or outage
#pragma once

#include <optional>

#include "reports/explain/diagnosis/diagnosis.h"
#include "reports/explain/record.h"

namespace holdfast::report {

// Returns why the servers no longer had the holder's key at `at`, or nullopt if enough of them did.
// Without a record of the keys, assumes a loss, and blames the faults during the lease.
std::optional<Diagnosis> diagnose_lost_lock(const Record& record, const Grant& holder,
                                            history::Nanos at);

// Returns why the holder let `key`, its last span on one node, expire at the time `at`.
Diagnosis diagnose_expiry(const Record& record, const Grant& holder, const KeySpan& key,
                          history::Nanos at);

// Returns why the command at `index` changed a key of another grant.
Diagnosis diagnose_foreign_write(const Record& record, EventIndex index);

// Returns why an acquire or renewal, which lasted for `call`, reported success although its key had
// reached the end of its TTL at the time `expired`.
Diagnosis diagnose_late_grant(const Record& record, const Grant& holder, check::Interval call,
                              history::Nanos expired);

// Returns why the deadline of the event `computed` was later than the expiry of the holder's keys.
Diagnosis diagnose_late_deadline(const Record& record, const Grant& holder, EventIndex computed);

// Returns the first failover, restart or eviction during `time`, or nullopt.
std::optional<Diagnosis> blame_data_loss(const Record& record, check::Interval time);

// Returns the call that sent the command, or that started the background work that sent it.
LockCall call_behind(const Record& record, const history::Event& command);

// Returns true if the network's ordinary latency cannot make one of the lock's requests time out.
bool has_fast_network(const Record& record, const Grant& grant);

// Returns true if the holder's lock says when its lease has ended, by a deadline or a report.
bool states_validity(const Record& record, const Grant& holder);

}  // namespace holdfast::report
