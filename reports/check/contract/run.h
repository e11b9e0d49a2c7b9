// All that the contract knows about a run: the declared locks, the calls with their results, and
// the faults. It has no keys, and not the contents of commands. Times are true times in
// nanoseconds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "reports/check/interval.h"
#include "reports/check/vocabulary.h"
#include "reports/history/history.h"

namespace holdfast::contract {

using check::Cause;
using check::Check;
using check::Excuse;
using check::Interval;
using check::LockCall;
using history::ActorId;
using history::Nanos;

// The time of something that did not happen. No time or duration of a Run is larger, so that sums
// of a few cannot overflow.
inline constexpr Nanos kNever = INT64_MAX / 32;

struct Lock {
  Nanos ttl = 0;
  Nanos retry = 0;  // The longest delay between two attempts of a waiter.
  Nanos request_timeout = 0;
  Nanos min_hold = 0;       // A released lock may stay taken until this long after its grant.
  Nanos restart_delay = 0;  // How long a restarted server may not vote.
  std::uint32_t permits = 1;
  std::size_t masters = 1;  // A holder needs a majority of them.
  std::uint32_t group = 0;  // Locks that some call acquires together have the same group.
  std::span<const history::ResourceId> guards = {};  // The data that it protects.
};

struct Call {
  Nanos begin = kNever, end = kNever;
  bool ok = false;
  Nanos bound = 0;  // How long it may take. 0 means any time.
};

// One acquire call for one lock, and the hold that may follow.
struct Turn {
  std::uint32_t id = 0;  // Positive. It identifies the turn in a Breach.
  ActorId client = 0, process = 0;
  std::size_t lock = 0;  // An index into Run::locks.

  // What the caller asked for, and what its lock declares.
  bool reads = false;
  Nanos ttl = 0, wait = 0;
  history::Waiting waiting = history::Waiting::limited;
  bool watchdog = false;
  bool reports_loss = false;  // The lock says when it is lost, and states no deadline.

  Call acquire = {}, release = {};
  std::vector<Call> extends = {};  // In order.
  // The calls that ask a driver whether the lock is held. `ok` means that its library said yes.
  std::vector<Call> checks = {};
  Call failed_reentry = {};              // The first nested acquire that failed.
  std::vector<Interval> reentries = {};  // All nested acquires, in order.
  std::vector<Interval> accesses = {};   // The caller's reads and writes of guarded resources.
  bool was_cancelled = false;  // The caller itself ended the acquire, or limited the hold.
  // The wait may have ended during a request, which a driver's timeout would then have cancelled.
  bool has_timed_out = false;
  std::int64_t fencing_token = 0;
  Nanos first_deadline = kNever, deadline = kNever;  // The first and the last that the lock stated.
  Nanos told = kNever;  // When the lock reported its loss, or its deadline passed.
  Nanos left = kNever;  // When the caller left its critical section, or crashed.
  Nanos crashed = kNever;
  Nanos skipped_release = kNever;  // When the caller gave up a lost lock without a release.
  // A lock may expect a release even after a loss. A leader election must not.
  bool needs_release = true;

  // Returns which of this turn's calls `call` is. Asking whether it is held counts as a renewal.
  LockCall kind_of(const Call& call) const {
    if (&call == &acquire) return LockCall::acquire;
    if (&call == &release) return LockCall::release;
    return &call == &failed_reentry ? LockCall::reentry : LockCall::renewal;
  }
  bool excludes(const Turn& other) const {
    return client != other.client && !(reads && other.reads);
  }
};

struct Fault {
  enum class Type : std::uint8_t {
    // Faults in a client's process.
    pause,
    crash,
    cancel,

    // Faults on a server, or on the link to it.
    silence,      // Messages are late.
    cut,          // Connections break, or replies are lost.
    errors,       // The server promptly replies with errors.
    replication,  // Servers cannot reach each other in time.

    // Faults in which a server may lose keys.
    eviction,
    restart,   // A restart that keeps all data is only a `cut`.
    failover,  // It lasts until the servers and the clients agree on one master.

    // Faults on the clock of a process or server.
    step,
    drift,
  };

  Type type = Type::pause;
  Nanos begin = 0, end = kNever;
  ActorId process = 0;       // 0 means all of them.
  history::NodeId node = 0;  // 0 means no server in particular.
  std::int64_t size = 0;     // A step in nanoseconds, or a drift in ppm. Positive means ahead.

  // A process whose messages or connections the fault has touched.
  struct Victim {
    ActorId process = 0;
    Nanos reconnected = 0;  // From then on, it has no connection left that the fault has broken.
  };
  // If this is not known, every process in the fault's reach counts, and none has reconnected.
  std::optional<std::vector<Victim>> victims = {};
  bool moves_expiry = true;  // False for the clock of a server whose keys no caller has seen.

  bool is(auto... types) const { return ((type == types) || ...); }
  bool hits(const Turn& turn) const {
    return (process == 0 || process == turn.process) && !spares(turn.process);
  }
  bool spares(ActorId other) const {
    return victims && std::ranges::count(*victims, other, &Victim::process) == 0;
  }
  bool touches(Interval time) const { return begin <= time.end && end >= time.begin; }
  Nanos length_in(Interval time) const {
    return std::max<Nanos>(0, std::min(end, time.end) - std::max(begin, time.begin));
  }
};

// A server's reply to a driver's request about a lock.
struct LockReply {
  ActorId process = 0;
  history::NodeId node = 0;
  std::size_t lock = 0;  // An index into Run::locks.
  Nanos sent = 0;        // Of the request.
  bool is_error = false;
};

struct Run {
  std::vector<Lock> locks;
  std::vector<Turn> turns;    // In the order of their calls, which is also that of their ids.
  std::vector<Fault> faults;  // In the order of their beginnings, without the negligible ones.
  // The process and the time of each uncaught error.
  std::vector<std::pair<ActorId, Nanos>> library_crashes;
  // When each process was talking to the locks' servers, by the beginning. It may be unknown.
  std::optional<std::vector<history::Exchange>> exchanges = {};
  std::vector<LockReply> replies = {};  // By `sent`. Only for simulated drivers, and with faults.
  // When a server changed a lock's key for a process, and for which. It is empty if that is
  // unknown.
  std::vector<std::pair<ActorId, Nanos>> writes = {};
  Nanos end = 0;

  Nanos transit = 0;    // From the servers' decision to the return of an undisturbed call.
  Nanos reconnect = 0;  // How long clients get to reconnect after a fault on a link or a server.
  Nanos slack = 0;      // By how much a busy host may delay anything. It is 0 in a simulation.
  bool compares_clocks = true;    // The lock may store timestamps or absolute expiry times.
  bool needs_connection = false;  // The lock is not a key, so it may end with its connection.

  // Returns when the call returned, its process crashed, or the run ended.
  Nanos end_of(const Turn& turn, const Call& call) const {
    return std::min({call.end, turn.crashed, end});
  }
};

}  // namespace holdfast::contract
