// Tracks which nodes have provably held a lock key without interruption. Restoring a lost key
// (repair) must not hide that another client may have acquired and released the lock meanwhile.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "lockcore/src/lock/validity.h"

namespace holdfast {

// Round 0 is the acquire, and each renewal starts a new round. A node counts toward the quorum from
// its first confirmation. A node repaired in round r is pending instead. It counts again once a
// quorum has held the key from round r until a round sent after the repair was confirmed. That
// proves that no other client had a quorum during the gap.
class Continuity {
 public:
  Continuity(std::size_t nodes, std::size_t quorum) noexcept : nodes_(nodes), quorum_(quorum) {}

  void clear() noexcept { state_.fill(State()); }
  // Records that `node` held the token in `round`. `sent` is the latest round sent so far.
  void confirm(std::size_t node, std::uint64_t round, std::uint64_t sent) noexcept;
  // Records that `node` did not hold the token in `round`. A pending node stays pending.
  void mark_absent(std::size_t node, std::uint64_t round) noexcept;
  // Records that `round` triggered a repair of `node`.
  void begin_repair(std::size_t node, std::uint64_t round) noexcept;
  // Records that the repair from `round` succeeded. `sent` is the latest round sent so far.
  void confirm_repair(std::size_t node, std::uint64_t round, std::uint64_t sent) noexcept;

  bool counts(std::size_t node) const noexcept { return state_[node].status == Status::counts; }
  bool pending(std::size_t node) const noexcept { return state_[node].status == Status::pending; }
  // Returns true if a quorum held the key both before and in `round`, which makes a repair safe.
  bool proven_in(std::uint64_t round) const noexcept;

 private:
  enum class Status : std::uint8_t { unknown, pending, counts };
  struct State {
    Status status = Status::unknown;
    bool confirmed = false;
    std::uint64_t first = 0;  // The round of the first confirmation or, if pending, of the repair.
    std::uint64_t last = 0;   // The round of the latest confirmation.
    // If pending: the latest round that had been sent when the key was first seen restored.
    std::optional<std::uint64_t> restored_in = {};
  };
  std::size_t held_across(std::uint64_t before, std::uint64_t after) const noexcept;
  void promote_pending() noexcept;

  std::array<State, kMaxNodes> state_ = {};
  std::size_t nodes_;
  std::size_t quorum_;
};

}  // namespace holdfast
