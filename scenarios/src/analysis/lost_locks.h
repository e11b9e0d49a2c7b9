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
//   The key expired before the acquire returned                      pause, or a late grant
//   The key expired before the holder's deadline                     a clock, or wrong-deadline
//   The key expired, and no watchdog was on                          pause or long-work
//   The key expired, and the holder was settled or long calm         a broken watchdog
//   The key expired otherwise                                        pause or outage
#pragma once

#include <optional>

#include "reports/check/calm.h"
#include "reports/explain/record.h"
#include "scenarios/src/analysis/causes.h"
#include "scenarios/src/model/model.h"

namespace holdfast::analysis {

class LostLocks {
 public:
  // Both arguments must outlive this object.
  LostLocks(const model::Scenario& scenario, const history::History& history)
      : record(history), calm(history), scenario_(scenario) {}

  // Returns why the servers no longer had the holder's key at `at`, or nullopt if enough of them
  // did. Without a record of the keys, assumes a loss, and blames the faults during the lease.
  std::optional<Cause> cause_at(const check::Grant& holder, history::Nanos at) const;
  // Returns why the command at `event` changed a key of another grant.
  Cause foreign_write(check::EventIndex event) const;
  // Returns why an acquire reported success although its key had already reached the end of its
  // TTL, at the time `expired`.
  Cause late_grant(const check::Grant& holder, history::Nanos expired) const;
  // Returns why the holder's deadline at `at` was later than the expiry of its keys.
  Cause late_deadline(const check::Grant& holder, history::Nanos at) const;

  // These look for a fault that was in effect during `time`. A step of a clock lasts an instant.
  // `client` may be 0 for any client.
  std::optional<Cause> client_clock(history::ActorId client, check::Interval time) const;
  std::optional<Cause> server_clock(check::Interval time) const;
  std::optional<Cause> lost_data(check::Interval time) const;  // A failover, restart or eviction.
  // Looks for a clock that is off by `least` or more at the time `at`, which misleads a lock with
  // timestamps. Considers the servers and `client`, or, if that is 0, all clients that use a lock.
  // Counts only the error that arose from `since` on.
  std::optional<Cause> wrong_clock(history::ActorId client, history::Nanos at, history::Nanos least,
                                   history::Nanos since = 0) const;

  // Returns true if the network's ordinary latency cannot make one of the lock's requests time out.
  bool has_fast_network(const check::Grant& grant) const;

  bool has_watchdog(const check::Grant& holder) const;
  // Returns true if the holder's lock says when its lease has ended, by a deadline or a report.
  bool states_validity(const check::Grant& holder) const;

  const report::Record record;
  const check::Calm calm;

 private:
  // How one of the lock's addresses stopped backing a holder.
  struct Loss {
    check::EventIndex event = 0;  // 0 if it never backed the holder, and kNoEvent if it still does.
    check::KeySpanIndex span = 0;
  };

  bool belongs_to(const check::KeySpan& key, const check::Grant& holder) const;
  std::vector<Loss> losses(const check::Grant& holder, history::Nanos at) const;
  const history::Event& last_write(const check::Grant& holder, const Loss& loss,
                                   history::Nanos at) const;
  bool wrote_to_replaced_master(const check::Grant& holder, history::Nanos at) const;

  Cause cause_of(const check::Grant& holder, const Loss& loss) const;
  Cause failover(const check::Grant& holder) const;
  Cause own_removal(const check::Grant& holder, check::EventIndex event) const;
  Cause expiry(const check::Grant& holder, const Loss& loss, history::Nanos at) const;
  Cause missing_renewal(const check::Grant& holder, check::Interval unrenewed) const;
  Cause overrun(const check::Grant& holder, history::Nanos since) const;
  Cause without_keys(const check::Grant& holder, history::Nanos at) const;

  const model::Scenario& scenario_;
};

}  // namespace holdfast::analysis
