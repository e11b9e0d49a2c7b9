// Decides whether a write that a server has accepted is safe enough to count. DeploymentOptions
// describes each safeguard.
//
// What the client knows about a master is refreshed together with the write, to save a round trip.
// The verdict therefore comes after the reply. If that knowledge calls for a WAIT that was not
// sent, the key is written again, with one.
//
// With Sentinel, a write that all replicas have confirmed survives any failover, and needs nothing
// else. Any other write needs a majority that names this master, and no failover in progress.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <holdfast/task.h>

#include "lockcore/src/lock/lease_state.h"
#include "lockcore/src/lock/node_reply.h"
#include "lockcore/src/redis/scripts.h"

namespace holdfast {

class Safeguards {
 public:
  enum class Write : std::uint8_t { attempt, renewal, release };

  // `lease` must outlive this object.
  Safeguards(LeaseState& lease, Write write) : lease_(lease), write_(write) {}

  // Returns the WAIT that must follow the write, as far as the client knows now.
  Replication replication() const;
  // Returns the refusal for an acquire that is certain not to count, so that it is not sent.
  std::optional<NodeReply> refuse_early(std::size_t node) const;
  // Adds the result of WAIT to `answer`, which is the server's reply to the write itself.
  void count_replicas(NodeReply& answer, const WriteResult& written, const Replication& sent) const;
  // Returns true if `answer` must go through judge().
  bool applies_to(const NodeReply& answer) const;
  // Returns true if the client must read its master's INFO although the key is taken. A waiter
  // must hear of a replica that has stalled. One that has never met a Cluster's master would also
  // take that master's restart for its first start.
  bool must_meet_master(const NodeReply& answer) const;
  // Returns `answer` as `yes` if the write counts, and otherwise with the reason. May send commands
  // until `deadline` while `guard` allows it. Both `guard` and this object must outlive the task.
  Task<NodeReply> judge(std::size_t node, NodeReply answer, Instant deadline,
                        const ResendGuard& guard) const;
  // Turns "taken" into a refusal while no write can be confirmed. The key may then be only another
  // waiter's doomed attempt, which must not make the outage look over.
  void reveal_outage(NodeReply& answer) const;
  // Returns true if a write may go to a master whose replica has already been promoted.
  bool may_miss_next_master() const { return is_failing_over(Sentinels::kEpochSpreadsWithin); }

 private:
  const Replication& configured() const;
  bool may_await_replica() const;
  bool has_live_replica() const;
  int required_replicas() const;
  int known_replicas() const;
  bool is_failing_over(Duration max_age) const;
  bool can_all_replicas_confirm() const;
  MasterFacts& facts(std::size_t node) const;
  std::string describe_missing_replicas(int confirmed) const;
  std::string way_to_skip_replicas() const;
  std::optional<NodeReply> find_objection(std::size_t node, bool is_sent) const;
  Task<NodeReply> ask_master(std::size_t node, NodeReply answer, Instant deadline) const;
  Task<NodeReply> await_replica(NodeReply answer, Instant deadline) const;
  Task<NodeReply> ask_sentinels(NodeReply answer, Instant deadline) const;

  LeaseState& lease_;
  const Write write_;
};

}  // namespace holdfast
