// Continuity: which nodes have held a lock's key without a gap, as far as their answers prove it.
// A node that lost the key may be given it again; that must not hide that in the gap a quorum of
// nodes was free, and another owner came and went.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "lockcore/src/lock/validity.h"

namespace holdfast {

// A pure value. Rounds count from 0, the acquire. A node *counts* from its first yes on. One whose
// key was set again in round r is *pending*: it counts once a quorum of nodes has been seen to hold
// the key both in round r or before and in a round that was sent when the key was known to be there
// again: then nobody else can have had a quorum in between. (The command that sets it may come
// late, behind what other nodes have confirmed by then.)
class Continuity {
 public:
  Continuity(std::size_t nodes, std::size_t quorum) noexcept : nodes_(nodes), quorum_(quorum) {}

  void clear() noexcept { state_.fill(State()); }
  // `node` has answered in `round` that it holds our token; `sent` is the latest round sent by now.
  void confirm(std::size_t node, std::uint64_t round, std::uint64_t sent) noexcept;
  // It has answered in `round` that it does not. One that is pending stays so: what comes next is
  // no proof of what was before its repair.
  void gone(std::size_t node, std::uint64_t round) noexcept;
  // It is being given the key again, in `round`.
  void repaired(std::size_t node, std::uint64_t round) noexcept;
  // It has answered that this set the key; `sent` as above.
  void set_again(std::size_t node, std::uint64_t round, std::uint64_t sent) noexcept;

  bool counts(std::size_t node) const noexcept { return state_[node].standing == Standing::counts; }
  bool pending(std::size_t node) const noexcept {
    return state_[node].standing == Standing::pending;
  }
  // A quorum of nodes that had confirmed before has confirmed in `round`: the others may be given
  // the key again.
  bool proven_in(std::uint64_t round) const noexcept;

 private:
  enum class Standing : std::uint8_t { unknown, pending, counts };
  struct State {
    Standing standing = Standing::unknown;
    bool confirmed = false;
    std::uint64_t first = 0;  // counts: the round of its first yes; pending: of its repair
    std::uint64_t last = 0;   // of its latest yes
    // pending: the latest round sent when it was first known to hold the key again
    std::optional<std::uint64_t> there = {};
  };
  std::size_t held_across(std::uint64_t before, std::uint64_t after) const noexcept;
  void settle_pending() noexcept;

  std::array<State, kMaxNodes> state_ = {};
  std::size_t nodes_;
  std::size_t quorum_;
};

}  // namespace holdfast
