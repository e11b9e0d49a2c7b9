// What each node has reported about one lease's key. Performs no I/O and reads no clock.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include <holdfast/observer.h>

#include "lockcore/src/lock/continuity.h"
#include "lockcore/src/lock/validity.h"

namespace holdfast {

class NodeVotes {
 public:
  NodeVotes(std::size_t nodes, std::size_t quorum) noexcept
      : size_(nodes), quorum_(quorum), validity_(nodes, quorum), continuity_(nodes, quorum) {}

  void clear() noexcept;
  // Returns the latest round. Round 0 is the acquire, and renewals count from 1.
  std::uint64_t round() const noexcept { return round_; }
  void next_round() noexcept { ++round_; }

  // Records that `node` keeps the key until `until`. Ignores the reply and returns false if the
  // node has denied the key in a later round.
  bool confirm(std::size_t node, std::uint64_t round, Instant until, std::uint64_t incarnation);
  // Records that the key on `node` holds another token (`foreign`) or is missing.
  void deny(std::size_t node, bool foreign, std::uint64_t round) noexcept;
  bool has_confirmed(std::size_t node) const { return nodes_[node].until != Validity::kNever; }

  // Returns true if the node's vote came from a server process other than `incarnation`.
  bool is_stale(std::size_t node, std::uint64_t incarnation) const noexcept {
    return has_confirmed(node) && nodes_[node].incarnation != incarnation;
  }
  // A stale vote is either carried over to the new process or revoked.
  void carry_over(std::size_t node, std::uint64_t to) noexcept { nodes_[node].incarnation = to; }
  void revoke(std::size_t node) noexcept { discard(node, KeyState::unknown, round_); }

  // See Continuity for when a repair is safe and when a repaired node counts again.
  bool counts(std::size_t node) const noexcept { return continuity_.counts(node); }
  bool may_repair(std::uint64_t round) const noexcept { return continuity_.proven_in(round); }
  void begin_repair(std::size_t node, std::uint64_t round) {
    continuity_.begin_repair(node, round);
  }
  void confirm_repair(std::size_t node, std::uint64_t round) noexcept {
    continuity_.confirm_repair(node, round, round_);
  }

  // Returns the time until which a quorum keeps the key, or Validity::kNever.
  Instant valid_until() const noexcept { return validity_.valid_until(); }
  // Returns a reason if so many nodes have denied the key that a quorum is impossible.
  std::optional<LossReason> loss() const noexcept;

 private:
  enum class KeyState : std::uint8_t { unknown, owned, absent, foreign };
  struct Node {
    KeyState key = KeyState::unknown;
    Instant until = Validity::kNever;  // Also set for a repaired node that does not count yet.
    std::uint64_t denied_round = 0;
    std::uint64_t incarnation = 0;  // Servers::incarnation() at the last confirmation.
  };
  void discard(std::size_t node, KeyState key, std::uint64_t round) noexcept;

  const std::size_t size_;
  const std::size_t quorum_;
  std::array<Node, kMaxNodes> nodes_;
  Validity validity_;
  Continuity continuity_;
  std::uint64_t round_ = 0;
};

}  // namespace holdfast
