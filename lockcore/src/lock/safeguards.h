// Decides whether a write that a server has accepted is safe enough to count as an acquire or a
// renewal. DeploymentOptions describes each safeguard.
//
// What the client knows about a master is refreshed together with the write, to save a round trip.
// The verdict therefore comes after the reply. If that knowledge calls for a WAIT that was not
// sent, the key is written again, with one.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <holdfast/task.h>

#include "lockcore/src/lock/lease_state.h"
#include "lockcore/src/lock/node_reply.h"
#include "lockcore/src/redis/scripts.h"

namespace holdfast {

class Safeguards {
 public:
  // `lease` must outlive this object.
  Safeguards(LeaseState& lease, bool is_renewal) : lease_(lease), is_renewal_(is_renewal) {}

  // Returns the WAIT that must follow the write, as far as the client knows now.
  Replication replication() const;
  // Returns the refusal for an acquire that is certain not to count, so that it is not sent.
  std::optional<NodeReply> refuse_early(std::size_t node) const;
  // Returns true if `answer` must go through judge().
  bool applies_to(const NodeReply& answer) const;
  // Returns true if the client must read its master's INFO although the key is taken. A waiter
  // that has never met a Cluster's master would take that master's restart for its first start.
  bool must_meet_master(const NodeReply& answer) const;
  // Returns `answer` as `yes` if the write counts, and otherwise with the reason. May send commands
  // until `deadline` while `guard` allows it. Both `guard` and this object must outlive the task.
  Task<NodeReply> judge(std::size_t node, NodeReply answer, Instant deadline,
                        const ResendGuard& guard) const;
  // Turns "taken" into a refusal while no write can be confirmed. The key is then only another
  // waiter's doomed attempt, which must not make the outage look over.
  void reveal_outage(NodeReply& answer) const;
  // Returns true if a write may go to a master whose replica has already been promoted.
  bool may_miss_next_master() const;
  // Makes `answer` the permanent failure of a server that has replied to WAIT with `error`.
  void reject_without_wait(NodeReply& answer, const std::string& error) const;

 private:
  const Replication& configured() const;
  bool may_await_replica() const;
  bool has_live_replica() const;
  FailoverStage failover(Duration max_age) const;
  const MasterFacts& facts(std::size_t node) const;
  std::optional<NodeReply> find_objection(std::size_t node, bool is_sent) const;
  Task<NodeReply> await_replica(NodeReply answer, Instant deadline) const;
  Task<NodeReply> await_majority(NodeReply answer, Instant deadline) const;

  LeaseState& lease_;
  const bool is_renewal_;
};

}  // namespace holdfast
