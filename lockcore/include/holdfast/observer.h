// Observer: every step of the lock core, told as it happens. Source of production metrics and of
// the history that Holdfast's judge reads.
#pragma once

#include <cstdint>
#include <string_view>

#include <holdfast/time.h>

namespace holdfast {

enum class AcquireOutcome : std::uint8_t {
  acquired,
  taken,           // another owner holds it (a quorum can no longer be reached)
  too_late,        // a quorum said yes, but too little validity was left when the last was counted
  no_replica_ack,  // fewer replicas than asked for confirmed in time
  unreachable,     // too few nodes answered, or kept what they had set; it is being cleaned up
  refused,    // nodes refused (READONLY, LOADING, OOM, ...), or may not vote; the text says why
  cancelled,  // the stop flag was set
  invalid,    // the options or the key are not valid; nothing was sent
};

enum class ReleaseOutcome : std::uint8_t {
  released,         // the promise lasted until the call and a quorum deleted our token
  already_expired,  // deleted or gone after the lease had ended by the local clock
  not_owner,        // a quorum held another owner's token, at the first try
  unknown,          // no quorum of definite answers
};

enum class LossReason : std::uint8_t { expired, stolen, quorum_lost, max_hold, released };

struct LockEvent {
  enum class Kind : std::uint8_t {
    acquire_called,
    attempt_sent,       // token; the SETs are about to be handed to the connections
    node_answered,      // node, round_trip, yes; behind node_unknown, when it comes too late
    node_unknown,       // node, text: no answer until the deadline, no connection, a script's error
    fence_sent,         // fencing_token; about to be written back to all nodes
    quorum_counted,     // enough yes; before t2 is read
    validity_checked,   // at = t2, valid_until; of an acquire or (renewal = true) of a renewal
    acquired,           // token, valid_until, fencing_token; elapsed since acquire_called
    acquire_failed,     // acquire_outcome, text; elapsed since acquire_called
    renewal_sent,       // token; about to be handed to the connections
    renewed,            // valid_until; elapsed since it was acquired
    renewal_failed,     // text
    valid_until_moved,  // by one more answer: valid_until
    repair_sent,        // token, node; the key is about to be set again there
    lost,               // loss_reason; elapsed since it was acquired
    release_called,     // elapsed since it was acquired, though it was lost meanwhile
    release_sent,       // token; also for the clean-up after a failed acquire (cleanup = true)
    released,           // release_outcome, text
  };
  Kind kind;
  std::uint64_t acquisition;  // number of the acquire call within the process, from 1
  Instant at;                 // the process's clock
  std::string_view key;
  std::string_view token = {};  // attempt token "id:attempt"
  std::uint32_t node = 0;       // index in the client's list of endpoints
  bool yes = false;
  bool renewal = false;
  bool cleanup = false;
  Duration round_trip = {};  // with replicas, until they have confirmed
  Duration elapsed = {};
  Duration lease = {};  // of acquired, renewed, lost, release_called: the whole ttl
  Instant valid_until = {};
  std::int64_t fencing_token = 0;  // 0: none
  AcquireOutcome acquire_outcome = AcquireOutcome::acquired;
  ReleaseOutcome release_outcome = ReleaseOutcome::released;
  LossReason loss_reason = LossReason::expired;
  std::string_view text = {};
};

// What a node says of the work that it has (server_load.h).
struct NodeLoad {
  std::uint32_t node = 0;  // as in LockEvent
  Duration cpu_user = {};  // since its start: used_cpu_user of INFO cpu
  Duration cpu_system = {};
};

class Observer {
 public:
  virtual ~Observer() = default;
  // Called synchronously, on the loop, *before* the action that an event announces. Must not block,
  // throw or call the lock core.
  virtual void on_event(const LockEvent& event) = 0;
  // The same for an answer that watch_load() got.
  virtual void on_node_load(const NodeLoad& load) { static_cast<void>(load); }
};

}  // namespace holdfast
