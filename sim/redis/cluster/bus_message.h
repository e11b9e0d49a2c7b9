// Cluster bus messages. They are encoded as space-separated numbers, not in Redis's binary format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/cluster/layout.h"

namespace holdfast::sim::redis {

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

struct BusMessage {
  BusKind kind = BusKind::ping;
  MemberId sender = kNoMember;
  std::uint64_t epoch = 0;
  std::uint64_t config_epoch = 0;  // A replica sends its master's config epoch and slots.
  std::int64_t offset = 0;         // The sender's replication offset.
  MemberId master = kNoMember;     // Set if the sender is a replica.
  bool is_paused = false;          // The sender has paused writes for a manual failover.
  bool is_forced = false;          // Requests a vote even though the master has not failed.
  MemberId about = kNoMember;
  std::vector<SlotRange> slots = {};
  std::vector<Gossip> gossip = {};
  std::string channel = {}, text = {};  // The payload of a forwarded PUBLISH.

  bool is_publish() const { return kind >= BusKind::publish; }
  std::string serialize() const;
  static std::optional<BusMessage> read(std::string_view text);
};

}  // namespace holdfast::sim::redis
