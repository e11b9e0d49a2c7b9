// What a client must know about its Redis servers. It applies to all locks of the client.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <holdfast/duration.h>

namespace holdfast {

// How a waiting acquire learns that the lock is free.
enum class Wake : std::uint8_t {
  // Retry every `retry` interval. A client that reacquires immediately after each release can
  // starve a polling waiter.
  poll,
  // Also wait in a queue in Redis. Each release wakes the first client in it through pub/sub, so
  // clients get the lock in FIFO order, and so do the waiters that share a client.
  //
  // A waiter also retries when the key expires. It still polls, at least half as often as with
  // `poll`, so lost messages and paused waiters leave a free lock idle for at most about two
  // `retry` intervals. The client warns once if a server denies the queue or the messages.
  //
  // A client that has woken a waiter leaves the lock to it for retry/10 (at most 100 ms), unless
  // that has recently been in vain. An acquire with a wait of zero is delayed by at most
  // request_timeout/2.
  //
  // The order is not a guarantee. A waiter can starve in these cases:
  // - An ACL denies it the queue or its channel, so that it only polls.
  // - It uses Lock::all_of() on a single server, and its keys are never all free at the same time.
  // - Its round trip takes longer than retry/10. The client that woke it can then lock again.
  // - Its host name lists a replica before the master. Its subscription stays on the replica, so a
  //   release skips it. Use a name that resolves only to the master.
  publish,
};

struct DeploymentOptions {
  Wake wake = Wake::publish;  // Also determines whether this client's releases are published.
  // The clock drift allowance, ttl * drift_ppm / 1e6 + drift_fixed, is subtracted from each lease.
  std::int64_t drift_ppm = 10'000;
  Duration drift_fixed = std::chrono::milliseconds(2);
  // Restore the key on nodes that lost it, provided that a quorum has held it continuously.
  // Requires several nodes, and defaults to true for them.
  std::optional<bool> repair = {};
  // Whether the nodes keep their keys across restarts. If false, a node cannot grant a lock until
  // it has been up for longest_ttl (Redlock's "delayed restart"), and it must allow INFO. Several
  // nodes default to false. For a single instance, the default is wait_after_restart.
  std::optional<bool> durable_nodes = {};
  // The longest ttl that any process uses for the same key. Defaults to each lock's own. If it is
  // too short, a restarted node can grant a lock that is still held.
  std::optional<Duration> longest_ttl = {};
  // The most connections to one master for the writes that wait for a replica, at least 1. WAIT
  // blocks its connection, so each acquire gets its own while it runs. Further ones share them,
  // with a warning. Renewals and releases open two, and more only if the renewals would otherwise
  // be late. If the server reaches maxclients, the client goes on with the connections that it has.
  // The default is an eighth of a process's usual 1,024 descriptors.
  int max_extra_connections = 128;

  // The safeguards. They use what INFO and the Sentinels reveal, so a proxy that hides the servers
  // defeats them. Redlock has only the last one. With any of them, a holder whose connection breaks
  // checks its keys at once.

  // If the master has a replica online, one must confirm each acquire and renewal with WAIT. A
  // replica is not awaited once it is known to be dead: when a majority of the Sentinels or the
  // Cluster regards it as down or, without those, when the master has not heard from it for 10 s.
  // Neither is one that has been loading a full sync for 4 s. A crashed process is known after one
  // WAIT in vain, which takes half a request timeout.
  //
  // With Sentinel, a renewal that no replica confirms still counts until the Sentinels' timers
  // allow a failover. LockGuard::unlock() and Lease::release() also wait for a replica.
  bool wait_for_replica = true;
  // A majority of the Sentinels must confirm the master after each write, unless all the replicas
  // that they know have confirmed it. An acquire waits up to 20 ms for the last replica, and Redis
  // can add 100 ms to that. A new client needs replies from a majority of those that it lists.
  bool require_sentinel_majority = true;
  // Count no write on a master that a Sentinel is replacing, unless all replicas have confirmed it.
  // That lasts until the Sentinel names the new master, and at most its failover-timeout.
  bool wait_for_failover = true;
  // If the server restarts and may have lost keys, grant no lock for longest_ttl. That time does
  // not count towards LockOptions::unavailable_timeout. Has no effect if durable_nodes is set. The
  // guide says how the client finds out. It may connect to the replicas of a master that is younger
  // than the ttl. In a Cluster, it knows a master from the time that it first asks for one of its
  // keys.
  bool wait_after_restart = true;
  // Refuse a server that has a memory limit and any maxmemory-policy but noeviction. The client
  // checks each master, and again if it uses it 10 s later.
  bool require_noeviction = true;

  friend bool operator==(const DeploymentOptions&, const DeploymentOptions&) = default;
};

}  // namespace holdfast
