// The coroutine API for a lock on one Redis instance or on several independent ones (Redlock).
//
//   LockClient client(env, {{"n1"}}, observer);
//   AcquireResult result = co_await client.acquire("jobs/42", options, std::stop_token());
//   if (!result.lease) co_return;  // result.text has the reason.
//   work();
//   ReleaseOutcome outcome = co_await result.lease->release();
//
// An exception that escapes from a Task terminates the process. GCC 12 silently miscompiles some
// uses of co_await. Pass named variables instead of braced lists or lambdas to an awaited call, and
// do not put co_await inside ?: or a braced list.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/observer.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>
#include <holdfast/time.h>

namespace holdfast {

// How a waiting acquire learns that the lock is free.
enum class Wake : std::uint8_t {
  // Retry every `retry` interval. A client that reacquires immediately after each release can
  // starve a polling waiter.
  poll,
  // Also wait in a queue in Redis. Each release wakes the first client in it through pub/sub, so
  // clients get the lock in FIFO order, and so do the waiters that share a client and options.
  //
  // A waiter also retries when the key expires. It still polls, at least half as often as with
  // `poll`, so lost messages and paused waiters leave a free lock idle for at most about two
  // `retry` intervals. The client warns once if a server denies the queue or the messages.
  //
  // A client that has woken a waiter leaves the lock to it for retry/10 (at most 100 ms), unless
  // that has recently been in vain. An acquire without `wait` is delayed by at most
  // request_timeout/2.
  publish,
};

struct LockOptions {
  Duration ttl = std::chrono::seconds(30);  // Lease length, from 10 ms to 365 days.
  bool watchdog = true;                     // Renew the lease every ttl/3 and after each reconnect.
  Duration wait = Duration::zero();         // How long to keep retrying. Zero means one attempt.
  // Stop waiting early once attempts have failed for this long for any reason other than `taken`,
  // such as timeouts or error replies. By default there is no limit.
  std::optional<Duration> unavailable_timeout = {};
  Duration retry = std::chrono::milliseconds(200);  // Mean retry interval, at least 1 ms.
  double retry_jitter = 0.5;  // Each interval is random within retry * (1 +/- retry_jitter).
  Wake wake = Wake::publish;  // Also determines whether this lock's releases are published.
  // How long to wait for one node's reply. This includes the time to connect. The default is
  // ttl/5, within 5 ms to 2 s. With Redlock, it is ttl/20, within 5 ms to 250 ms.
  std::optional<Duration> request_timeout = {};
  // The clock drift allowance, ttl * drift_ppm / 1e6 + drift_fixed, is subtracted from each lease.
  std::int64_t drift_ppm = 10'000;
  Duration drift_fixed = std::chrono::milliseconds(2);
  // An attempt fails unless more validity than this remains. Default: twice the drift allowance.
  std::optional<Duration> min_validity = {};
  // Number of replicas that must acknowledge the lock (WAIT). Single instance only. If positive,
  // each held lock uses a connection of its own.
  int replicas = 0;
  bool confirm_renewals = true;  // Also WAIT after each renewal.
  bool fencing = false;          // Generate a fencing token. See Lease::fencing_token().
  // Never issue a token below the server's TIME in microseconds, so that tokens keep rising after
  // Redis has lost the counter. The counter then expires a day after its last token. If false, it
  // never expires, and the tokens of a new counter start at 1.
  bool fencing_clock = true;
  // Restore the key on nodes that lost it, provided that a quorum has held it continuously.
  // Requires several nodes, and defaults to true for them.
  std::optional<bool> repair = {};
  // Whether the nodes keep their keys across restarts. If false, a node cannot grant a lock until
  // it has been up for longest_ttl (Redlock's "delayed restart"), and it must allow INFO. Defaults
  // to true for a single instance and to false for several nodes.
  std::optional<bool> durable_nodes = {};
  // The longest ttl that any process uses on these nodes. Defaults to the longest that this client
  // has used. If it is too short, a restarted node can grant a lock that is still held.
  std::optional<Duration> longest_ttl = {};
  std::optional<Duration> max_hold = {};  // Stop renewing and report a loss after this long.
  Duration min_hold = Duration::zero();   // Delay a release until the lock was held this long.
  // How long releases are retried in the background, after a failed attempt or after release() has
  // returned. Defaults to the ttl, after which the key has expired. No retry starts later than 3 s
  // after both the release and the destruction of the LockClient.
  std::optional<Duration> cleanup_budget = {};

  friend bool operator==(const LockOptions&, const LockOptions&) = default;
};

// Redis accepts keys of up to 512 MB, but a lock name longer than this is probably a bug.
inline constexpr std::size_t kMaxKeyBytes = 65'535;

// Checks `key` and `options` for a lock on `nodes` nodes. Returns an error message, or "" if valid.
std::string validate_options(std::string_view key, const LockOptions& options, std::size_t nodes);

class Lease {
 public:
  virtual ~Lease() = default;
  // Returns true while the lease is valid by the local clock. Performs no I/O. Once it has returned
  // false, it never returns true again.
  virtual bool held() = 0;
  virtual Instant valid_until() const = 0;  // Renewals move this, until it has passed.
  // Returns a number that increases with every grant of this key, or 0 without
  // LockOptions::fencing. The protected resource must reject reads and writes whose token is lower
  // than one it has seen. A token needs 64 bits, and is below 2^53: with a larger counter, the
  // acquire fails as `refused`.
  //
  // The counter is a Redis key. If a node loses it (expiry, restart, flush, eviction, failover),
  // tokens keep rising provided that the clock of the server that issues the next token is ahead of
  // the last one. See LockOptions::fencing_clock.
  virtual std::int64_t fencing_token() const = 0;
  virtual const std::string& key() const = 0;
  // Returns the value stored in the lock key. Repaired nodes store a later attempt number.
  virtual const std::string& token() const = 0;
  virtual std::uint64_t acquisition() const = 0;  // Matches LockEvent::acquisition.
  // Returns a token that is stopped when the lease is lost or released. loss() gives the reason.
  virtual std::stop_token lost() const = 0;
  virtual std::optional<LossReason> loss() const = 0;
  // Waits until the lease ends (returns true) or until `until` (returns false).
  virtual Task<bool> wait_lost_until(Instant until) = 0;
  // Renews the lease for a full ttl, even without LockOptions::watchdog. Returns true if a quorum
  // confirmed in time. A timeout does not shorten the lease. Returns within twice request_timeout,
  // and no later than valid_until().
  virtual Task<bool> extend() = 0;
  // Stops the watchdog and deletes the key wherever it holds this lease's token. Idempotent. Takes
  // at most the rest of min_hold plus request_timeout. Destroying a Lease without calling this
  // sends nothing: renewals stop and the key expires.
  virtual Task<ReleaseOutcome> release() = 0;
  // Ends the lease but keeps the key, and returns a ticket for LockClient::take_over(). Sends
  // nothing, and a later release() returns `not_owner`. The key expires about at valid_until(),
  // unless the ticket is used before. Returns "" and changes nothing if the lease has ended, or if
  // it is reentrant.
  virtual std::string hand_over() { return {}; }
};

// What the receiver of a ticket must do with the job that came with it.
enum class TakeOverOutcome : std::uint8_t {
  acquired,  // Run the job.
  // Skip the job. Within the last hour, a receiver of this ticket has released a valid lease.
  used,
  // Lock afresh. The key has expired or was lost, or the ticket does not match the key and its
  // fencing counter. The job may have been started, by a receiver that then died.
  expired,
  // Keep the job and its ticket. Another receiver of the ticket holds the lock now, or the nodes
  // are unavailable, or the call was cancelled.
  try_later,
  // The options are invalid, or the ticket is malformed or lacks the fencing token that they ask
  // for, or Redis refuses the take-over permanently, as through an ACL. Lock afresh.
  invalid,
};

struct AcquireResult {
  AcquireOutcome outcome = AcquireOutcome::invalid;
  std::shared_ptr<Lease> lease = nullptr;  // Null unless the outcome is `acquired`.
  std::string text = {};                   // Human-readable summary of the node replies.
  int replicas_acknowledged = 0;           // Set if the outcome is no_replica_ack.
  // Number of granting nodes that deny INFO; `text` lists them. The client cannot detect replicas
  // or duplicate servers among these. They can vote only with durable_nodes.
  int unidentified_nodes = 0;
  TakeOverOutcome take_over = TakeOverOutcome::invalid;  // Set only by take_over().
};

// Observes the attempts of one acquire call.
class AttemptListener {
 public:
  // Called on the event loop after each failed attempt. `text` summarizes the node replies. Return
  // false to stop retrying. Must not block, throw or call the lock library.
  virtual bool on_failed_attempt(AcquireOutcome outcome, std::string text) = 0;

 protected:
  ~AttemptListener() = default;
};

class ClientContext;

// Acquires locks on one set of nodes. Share one instance among all coroutines of a process. If a
// node is listed twice, every acquire fails as `invalid`. `env` and `observer` must outlive the
// client. Leases and running calls survive its destruction, but no longer emit events.
class LockClient {
 public:
  LockClient(Env& env, std::vector<Endpoint> nodes, Observer& observer);
  ~LockClient();
  LockClient(const LockClient&) = delete;
  LockClient& operator=(const LockClient&) = delete;

  // Retries until the lock is acquired or one of the following happens:
  // - options.wait elapses. One final attempt is made at that time.
  // - options.unavailable_timeout elapses.
  // - Permanent errors (NOAUTH, WRONGPASS, NOPERM) make a quorum impossible.
  // - `stop` is requested. It is checked before each attempt and every 20 ms in between.
  // An attempt takes at most request_timeout, or twice that with fencing on several nodes.
  // `listener` must outlive the call.
  Task<AcquireResult> acquire(std::string key, LockOptions options, std::stop_token stop,
                              AttemptListener* listener = nullptr);

  // Gets a lock that another client has passed on with Lease::hand_over(). The new lease has a full
  // ttl and, with options.fencing, the sender's fencing token. Retries like acquire(), but only
  // while the nodes are unavailable. AcquireResult::take_over tells the caller what to do.
  // Releasing the lease marks the ticket as `used` if it still has its key. Destroying it, or
  // passing it on, does not.
  Task<AcquireResult> take_over(std::string key, std::string ticket, LockOptions options,
                                std::stop_token stop, AttemptListener* listener = nullptr);

  const std::vector<Endpoint>& nodes() const;

 private:
  friend class ClientContext;
  std::shared_ptr<ClientContext> context_;
};

}  // namespace holdfast
