// How a lease ends, and what becomes of a ticket.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast {

// Only `released` shows that the lock was held to the end, and only `unknown` leaves that open.
enum class ReleaseOutcome : std::uint8_t {
  released,         // The lease was still valid, and a quorum deleted the key.
  already_expired,  // The lease had already ended. The key is now gone.
  not_owner,        // A quorum of nodes held another owner's token.
  unknown,          // The replies were missing or inconclusive, or the replicas lack the deletion.
  // The key had disappeared while the lease was valid, as after a restart or a failover. Or the
  // lease had ended, and the key may remain.
  lost,
};

enum class LossReason : std::uint8_t {
  expired,      // No renewal was confirmed in time.
  stolen,       // Another owner has the key.
  quorum_lost,  // The key is gone, with Redlock from too many nodes.
  max_hold,     // See LockOptions::max_hold.
  released,     // The Client was destroyed, or an asynchronous Lease was released.
};

// What the receiver of a ticket must do with the job that came with it.
enum class TakeOverOutcome : std::uint8_t {
  acquired,  // Run the job.
  // Skip the job. Within the last hour, a receiver of this ticket has marked it as done.
  used,
  // Lock afresh. The key has expired or was lost, or the ticket does not match the key and its
  // fencing counter. The job may have been started, by a receiver that then died.
  expired,
  // Keep the job and its ticket. Another receiver of the ticket holds the lock now, or the nodes
  // are unavailable, or the call was cancelled.
  try_later,
  // Lock afresh. The ticket is malformed, is from a newer version or lacks the fencing token that
  // the options ask for, or Redis refuses the take-over permanently, as through an ACL.
  invalid,
};

// Return the enumerator's name, such as "not_owner". The text has static storage.
constexpr std::string_view to_string(ReleaseOutcome outcome) {
  constexpr std::array kNames = {"released", "already_expired", "not_owner", "unknown", "lost"};
  return kNames.at(static_cast<std::size_t>(outcome));
}
constexpr std::string_view to_string(LossReason reason) {
  constexpr std::array kNames = {"expired", "stolen", "quorum_lost", "max_hold", "released"};
  return kNames.at(static_cast<std::size_t>(reason));
}
constexpr std::string_view to_string(TakeOverOutcome outcome) {
  constexpr std::array kNames = {"acquired", "used", "expired", "try_later", "invalid"};
  return kNames.at(static_cast<std::size_t>(outcome));
}

}  // namespace holdfast
