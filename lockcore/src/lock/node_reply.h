// What one node has made of a lock command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <holdfast/time.h>

namespace holdfast {

struct NodeReply {
  enum class Kind : std::uint8_t {
    unknown,         // Timeout, lost connection or script error.
    yes,             // The key was set or extended, and enough replicas acknowledged it.
    unacknowledged,  // The key was set or extended, but too few replicas acknowledged it.
    foreign,         // The key holds another token.
    absent,          // The key is missing. Does not occur in an acquire attempt.
    refused,         // Not executed: Redis returned an error, or the node is ineligible.
    ineligible,      // Executed, but the node is ineligible, or a safeguard objects.
    unconfirmable,   // Like `foreign`, but too few replicas can confirm any attempt.
    not_sent,        // The command was never sent.
  };
  Kind kind = Kind::unknown;
  std::int64_t number = 0;    // For `yes` and `foreign`: the script's result.
  std::size_t key_index = 0;  // For `foreign`: which of the attempt's keys is taken.
  int acknowledged = 0;
  bool lacks_replicas = false;  // WAIT has timed out, whether or not the command wrote anything.
  // For an `unacknowledged` renewal: no replica that lacks it is promoted before this time.
  Instant reprieve = Instant::min();
  std::string text = {};       // The reason for a failure other than `foreign` or `absent`.
  bool is_permanent = false;   // A safeguard objects until someone changes the configuration.
  bool awaits_expiry = false;  // A safeguard objects until leases that Redis has lost are over.
};
using ReplyKind = NodeReply::Kind;

// Returns true if the command certainly did not write the key.
inline bool wrote_nothing(const NodeReply& reply) noexcept {
  return reply.kind == ReplyKind::foreign || reply.kind == ReplyKind::absent ||
         reply.kind == ReplyKind::refused || reply.kind == ReplyKind::not_sent ||
         reply.kind == ReplyKind::unconfirmable;
}

}  // namespace holdfast
