// The lock: one Redis instance (with or without replicas), or N independent instances (Redlock).
//
//   LockClient client(env, {{"n1"}}, observer);
//   AcquireResult result = co_await client.acquire("jobs/42", options, std::stop_token());
//   if (!result.lease) co_return;  // result.text says why
//   work();
//   ReleaseOutcome outcome = co_await result.lease->release();
//
// An exception that leaves a Task ends the process: catch it inside. g++ 12 miscompiles some uses
// of co_await, mostly without a word: name the arguments of such a call (no filled braces and no
// lambda in it), and keep co_await itself out of ?: and of braces.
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
  // It tries again after `retry`. No bound for its wait: a client that takes the lock again at once
  // after each release leaves it free for a round trip, and few tries meet that.
  poll,
  // The same, and at once when it hears of a release: those of locks with this option are published
  // by the release script on the lock's own channel (see release_channel() in scripts.h), to which
  // a waiter subscribes that found the lock held by another. It tries again after it has
  // subscribed, when its connection came back, and when the keys' TTL has run out, so that a
  // message that is lost costs no more than the pause between tries. One release makes every waiter
  // try once, at a moment drawn from the hundredth part of `retry` (up to a second of that): make
  // `retry` longer for a crowd.
  // A client that has released it to waiters lets them try first: its own next acquire begins with
  // a pause, up to the tenth part of it after the release; one try alone pauses for half a node
  // deadline at most (none does when one of its own waiters has had the lock since). So a single
  // waiter is the next owner, and each of n clients that wait is it with a probability of 1/n. Of
  // one client's waiters with the same options the first tries for all: they have the lock in the
  // order of their calls.
  publish,
};

struct LockOptions {
  Duration ttl = std::chrono::seconds(30);  // lease; [10 ms, 365 days]
  bool watchdog = true;  // renew every ttl/3, and after a reconnection, until released or lost
  Duration wait = Duration::zero();  // keep trying for this long; 0: one try
  // A wait ends earlier when for so long no try could tell that somebody has the lock: too few
  // nodes answer, or they refuse. Default: it does not.
  std::optional<Duration> unavailable_timeout = {};
  Duration retry = std::chrono::milliseconds(200);  // mean pause between tries; from 1 ms on
  double retry_jitter = 0.5;  // each pause is retry * [1 - jitter, 1 + jitter]
  Wake wake = Wake::publish;  // what ends a pause early; releases are published by it, too
  std::optional<Duration> request_timeout =
      {};                           // one node's answer; default clamp(ttl/20, 5 ms, 250 ms)
  std::int64_t drift_ppm = 10'000;  // clock-rate error covered, of ttl
  Duration drift_fixed = std::chrono::milliseconds(2);
  std::optional<Duration> min_validity = {};  // least validity left at success; default 2 * drift
  // Acknowledgements to WAIT for; single instance only. Such a lock has a connection of its own for
  // as long as it is held: a thousand of them, a thousand connections.
  int replicas = 0;
  bool confirm_renewals = true;  // WAIT after renewals too
  bool fencing = false;          // take a fencing token, see Lease::fencing_token()
  // While the lock is held on a majority without a gap, renewals set the key again on nodes that
  // lost it (a restart, a flush, an eviction), under a new attempt token. Default: true for several
  // nodes; a single instance, with replicas or not, has none to spare.
  std::optional<bool> repair = {};
  // Whether nodes keep their keys when they restart. False: a node that has been up for less than
  // longest_ttl does not count in acquire, so that a lease which it has forgotten is over before it
  // votes again ("delayed restart"), nor does one that hides its age (INFO denied). Default: false
  // for several nodes, true for a single instance, which would refuse every lock after its start.
  std::optional<bool> durable_nodes = {};
  // The longest ttl of all locks on these nodes, also of other processes; default: the longest that
  // this client has used. Tell it when others use longer ones: else a node that has forgotten such
  // a lease votes before it is over, and two may hold the lock.
  std::optional<Duration> longest_ttl = {};
  std::optional<Duration> max_hold = {};  // the watchdog gives the lock up after this
  Duration min_hold = Duration::zero();   // release waits until this long after acquire
  // Of releases that nobody waits for (after a failure; the rest after a release has returned);
  // default 2 node deadlines. A node that does not answer may still execute what it was sent later.
  std::optional<Duration> cleanup_budget = {};

  friend bool operator==(const LockOptions&, const LockOptions&) = default;
};

// Of a lock's key, in bytes; Redis itself would take 512 MB, for a mistake.
inline constexpr std::size_t kMaxKeyBytes = 65'535;

// What is wrong with `options`, `key` and `nodes` endpoints together; empty when nothing is.
std::string validate_options(std::string_view key, const LockOptions& options, std::size_t nodes);

class Lease {
 public:
  virtual ~Lease() = default;
  // True while the lease is certain by the local clock: a local deadline test, no I/O. Never true
  // again after it was false.
  virtual bool held() = 0;
  virtual Instant valid_until() const = 0;  // final once reached
  // Grows from grant to grant of the key, whoever holds it; no two grants share one. 0 when not
  // asked for. The resource must refuse lower tokens than it has seen, from the first access on.
  // Counted on the nodes in a key without TTL beside the lock's: the order holds while no node
  // loses that key (a restart without data, a flush, an eviction, a failover before it was copied).
  virtual std::int64_t fencing_token() const = 0;
  virtual const std::string& key() const = 0;
  // The attempt token that the keys hold, but for those that were repaired.
  virtual const std::string& token() const = 0;
  virtual std::uint64_t acquisition() const = 0;  // as in LockEvent
  // Set at the loss (reason below), also by release() (LossReason::released, which is no event).
  virtual std::stop_token lost() const = 0;
  virtual std::optional<LossReason> loss() const = 0;
  // co_await lease->lost_or(until): true when the lease was lost before `until`.
  virtual Task<bool> lost_or(Instant until) = 0;
  // One renewal at once, with a whole TTL, also without LockOptions::watchdog. True when a quorum
  // confirmed it, so that valid_until() has moved; false when too few did in time (the lease lasts
  // until valid_until() all the same) or when it is over. Sent behind a renewal that is under way:
  // returns within two node deadlines, and not after valid_until().
  virtual Task<bool> extend() = 0;
  // Stops the watchdog, deletes the keys that hold our token. Idempotent. Returns within what is
  // left of min_hold (nothing when the lock is lost) and one node deadline. Letting the Lease go
  // without it sends nothing: renewals end, the TTL frees the keys.
  virtual Task<ReleaseOutcome> release() = 0;
};

struct AcquireResult {
  AcquireOutcome outcome = AcquireOutcome::invalid;
  std::shared_ptr<Lease> lease = nullptr;  // set exactly when outcome is acquired
  std::string text = {};                   // for people: what the nodes said
  int replicas_acknowledged = 0;           // with no_replica_ack: how many did
  // Acquired: so many nodes counted although nobody may read who they are (INFO denied, and
  // durable_nodes): one server behind two endpoints, or a replica, is not noticed among them. The
  // text names them.
  int unidentified_nodes = 0;
};

// Hears of the tries of one acquire.
class AttemptListener {
 public:
  // One was in vain; `text` is for people: what the nodes said. Returns whether there may be
  // another. Called on the loop; must not block, throw or call the lock core.
  virtual bool on_failed_attempt(AcquireOutcome outcome, std::string text) = 0;

 protected:
  ~AttemptListener() = default;
};

struct ClientContext;

// One per process and set of nodes; shared by all its coroutines. With a node that is named twice
// each acquire is `invalid`. `env` and `observer` outlive it.
// Its leases and what else is under way go on without it, and `observer` is told nothing any more.
class LockClient {
 public:
  LockClient(Env& env, std::vector<Endpoint> nodes, Observer& observer);
  ~LockClient();
  LockClient(const LockClient&) = delete;
  LockClient& operator=(const LockClient&) = delete;

  // Tries until acquired, until options.wait has passed (with a last try then) or
  // options.unavailable_timeout, until too many nodes refuse for good (NOAUTH, WRONGPASS, NOPERM:
  // outcome refused), or until `stop` is requested, which is looked at before each try and every 20
  // ms between them. One try is bounded by the node deadline (two with fencing over several nodes),
  // however many nodes hang; the call by options.wait and one try. `listener`, if any, outlives the
  // call.
  Task<AcquireResult> acquire(std::string key, LockOptions options, std::stop_token stop,
                              AttemptListener* listener = nullptr);

  const std::vector<Endpoint>& nodes() const;
  // For the other ways to acquire (acquire_all.h).
  const std::shared_ptr<ClientContext>& shared() const noexcept { return shared_; }

 private:
  std::shared_ptr<ClientContext> shared_;
};

}  // namespace holdfast
