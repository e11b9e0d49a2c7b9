// The lock's Lua scripts and the functions that send them.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>
#include <holdfast/task.h>
#include <holdfast/time.h>

namespace holdfast {

struct Script {
  std::string_view source;
  std::string_view sha1;  // SHA-1 of `source` as 40 hex digits.
};

// Every script treats a lock key that is not a string as one that holds another token.
// It touches only the keys in KEYS, because some servers refuse any other.

// Sets the lock key if it is missing or holds an earlier attempt of the same id. Returns 1, or the
// raised fencing counter if one is given. Returns 0 if the key holds any other token. The counter
// is raised first because scripts do not roll back, and an unused number is harmless.
// KEYS: lock, optional fencing counter. ARGV: token "id:n", "id:", TTL in ms, optional kUsesClock.
extern const Script kAcquireScript;
// The argument that raises a fencing counter to at least the server's time in microseconds, and
// gives it a TTL. Without it, a script removes the TTL. A counter of 2^53 or more fails the script.
inline constexpr std::string_view kUsesClock = "clock";

// Replaces the previous owner's token, resets the TTL, and notes the receiver in the ticket's
// receipt. On success, also if it runs twice, returns 1, or 2 if the counter is above the ticket's
// fencing token. Otherwise returns one of the values below, or 0 if the key does not match or the
// counter is lower. A later attempt number of the previous owner comes from a repair, and counts.
// An earlier one does not: a delayed attempt can set the key after the receiver has released it.
// KEYS: lock, receipt, optional fencing counter.
// ARGV: token, the previous owner's token, TTL in ms, the ticket's fencing token, optional kExact.
extern const Script kTakeOverScript;
// The argument with which a higher counter gives 0 too, and nothing is written.
inline constexpr std::string_view kExact = "exact";
inline constexpr std::int64_t kTicketUsed = -1;
inline constexpr std::int64_t kTicketInUse = -2;

// Makes kTakeOverScript return kTicketUsed, if the key holds any attempt of the token's id. Returns
// 1 on success, and otherwise 0.
// KEYS: lock, receipt. ARGV: token.
extern const Script kMarkTicketUsedScript;

// Resets the TTL if the key holds the token. Returns 1 on success, 0 if the key is missing, and -1
// if it holds another token.
// KEYS: lock. ARGV: token, TTL in ms.
extern const Script kExtendScript;

// Deletes the key if it holds the token. Returns the same values as kExtendScript.
// KEYS: lock. ARGV: token.
extern const Script kReleaseScript;

// A lock's queue is a list of pub/sub channels, one for each waiting client. It is only a hint:
// whoever finds the lock free may take it. A server refuses these scripts if an ACL denies the
// queue's key, or during a slot migration. See are_keys_refused().

// Like kReleaseScript, but also removes the first live waiter from the queue and wakes it. If there
// was one, returns one of the two values below instead of 1.
// KEYS: lock, queue. ARGV: token.
extern const Script kPublishingReleaseScript;
inline constexpr std::int64_t kWaiterWoken = 2;
inline constexpr std::int64_t kWakeUpRefused = 3;

// Removes a waiter from the queue. If a release has done that already, and the lock is still free,
// wakes the next waiter instead.
// KEYS: lock, queue. ARGV: the waiter's channel.
extern const Script kDequeueScript;

// Adds a waiter to the queue. One that is there already keeps its place, except with "back".
// Returns the lock's PTTL, the number of waiters ahead, and whether the waiter was missing from the
// queue (1 or 0). If the queue cannot be used, the third value is the error text.
// KEYS: lock, queue. ARGV: the waiter's channel, and "front", "back" or "stay".
extern const Script kEnqueueScript;

// Raises the fencing counter to at least `number` if the key holds the token. Returns the counter,
// 0 if the key is missing, or -1 if it holds another token.
// KEYS: lock, fencing counter. ARGV: token, number, optional kUsesClock.
extern const Script kRaiseFenceScript;

// Applies kAcquireScript to all locks or to none. Returns an array with one result per lock, or the
// 1-based index of the first lock that is taken.
// KEYS: the locks, then optionally their counters. ARGV: TTL in ms, then "id:n" and "id:" per lock,
// then optionally kUsesClock.
extern const Script kAcquireAllScript;

// Returns the key's value and its PTTL, or an empty array if the key is missing. The value of a key
// that is not a string is "".
// KEYS: lock.
extern const Script kHolderScript;

// Returns the name of a lock's fencing counter, such as "key:fence{key}". See name_in_same_slot().
std::string fence_key(std::string_view key);

// Returns the name of a lock's queue. It is named like fence_key(), but with ":waiters".
std::string queue_key(std::string_view key);

// Returns the name of the key that records what became of the ticket from the holder `sender_id`.
std::string receipt_key(std::string_view key, std::string_view sender_id);

// A script invocation. Empty keys and arguments are omitted. The strings must outlive the call.
struct ScriptCall {
  const Script* script = nullptr;
  std::array<std::string_view, 3> keys = {};
  std::array<std::string_view, 5> arguments = {};
};
Command as_evalsha(const ScriptCall& call);
Command as_eval(const ScriptCall& call);

// The arguments of the WAIT that follows a write. No WAIT is sent if `replicas` is 0.
struct Replication {
  int replicas = 0;
  std::int64_t timeout_ms = 1;
  // If this is set, a WAIT for this many comes first, and gets a part of the timeout.
  int preferred = 0;
  std::int64_t preferred_ms = 1;
};

struct WriteResult {
  CallResult result = {};
  int acknowledged = 0;         // The result of WAIT, or 0 if it failed.
  bool complete = false;        // Every command received a reply.
  std::string wait_error = {};  // The server's error, if it has replied to WAIT with one.
  bool is_wait_denied = false;  // That error says that this client cannot use WAIT at all.
};

// Sends `command`, followed by WAIT if `replication` requires it. Both use the same connection,
// because WAIT covers only the writes of its own connection. On a ClusterConnection, resends both
// after MOVED, ASK and TRYAGAIN while the deadline allows it. A script of the queue is not resent
// after TRYAGAIN.
Task<WriteResult> write(RedisClient& client, Command command, Replication replication,
                        Instant deadline, LateReply late,
                        DuringDiscovery during_discovery = DuringDiscovery::wait);

bool is_noscript(const CallResult& result);
// Returns true if the server did not start a script, but might run one with fewer keys.
bool are_keys_refused(const CallResult& result);

// Decides whether eval() may resend a script after NOSCRIPT. An abandoned attempt must not be
// resent, because it would execute after its own release.
class ResendGuard {
 public:
  virtual bool may_send() const = 0;

 protected:
  ~ResendGuard() = default;
};
struct AlwaysResend final : ResendGuard {
  bool may_send() const override { return true; }
};
inline constexpr AlwaysResend kAlwaysResend;

// Runs a script with EVALSHA. After NOSCRIPT, falls back to EVAL within the same deadline if
// `guard` allows it. `guard` must outlive the call.
Task<WriteResult> eval(RedisClient& client, ScriptCall call, Replication replication,
                       Instant deadline, LateReply late, const ResendGuard& guard,
                       DuringDiscovery during_discovery = DuringDiscovery::wait);

}  // namespace holdfast
