// Cluster bus messages. Only simulated nodes exchange them, so they are encoded as the bytes of
// their fields, not in Redis's format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/cluster/layout.h"

namespace holdfast::sim::redis {

// The command name that carries bus messages. The server accepts it only from other nodes.
inline constexpr std::string_view kBusCommand = "\001bus";

enum class BusKind : std::uint8_t {
  ping,
  pong,          // Replies to a ping, or broadcasts a configuration change.
  failed,        // Announces that node `about` is in the FAIL state.
  vote_request,  // A replica asks for votes to replace its master.
  vote,
  start_failover,  // A replica asks its master to pause writes for a manual failover.
  update,          // Announces that node `about` owns `slots` at `config_epoch`.
  publish,         // Forwards a PUBLISH to the receiver's subscribers.
  shard_publish,
};

// The sender's view of another node.
struct Gossip {
  MemberId about = kNoMember;
  bool pfail = false;
  bool down = false;
  std::int64_t pong_s = 0;  // The time of the last PONG, in seconds on the sender's wall clock.
};

struct BusHeader {
  BusKind kind = BusKind::ping;
  MemberId sender = kNoMember;
  std::uint64_t epoch = 0;
  std::uint64_t config_epoch = 0;  // A replica sends its master's config epoch and slots.
  std::int64_t offset = 0;         // The sender's replication offset.
  MemberId master = kNoMember;     // Set if the sender is a replica.
  bool is_paused = false;          // The sender has paused writes for a manual failover.
  bool is_forced = false;          // Requests a vote even though the master has not failed.
  bool has_failed_master = false;  // The sender has marked its master as FAIL.
  MemberId about = kNoMember;
};

struct BusMessage : BusHeader {
  std::vector<SlotRange> slots = {};
  std::vector<Gossip> gossip = {};
  std::string channel = {}, text = {};  // The payload of a forwarded PUBLISH.

  std::string serialize() const;
  static BusMessage deserialize(std::string_view bytes);  // Takes a result of serialize().
};

}  // namespace holdfast::sim::redis
