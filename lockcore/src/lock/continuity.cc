#include "lockcore/src/lock/continuity.h"

#include <algorithm>

namespace holdfast {

void Continuity::confirm(std::size_t node, std::uint64_t round, std::uint64_t sent) noexcept {
  State& state = state_[node];
  if (state.status == Status::pending && round <= state.first) return;  // Predates the repair.
  if (state.status == Status::unknown) {
    state.status = Status::counts;
    state.first = round;
  }
  if (state.status == Status::pending && !state.restored_in) state.restored_in = sent;
  state.confirmed = true;
  state.last = std::max(state.last, round);
  promote_pending();
}

void Continuity::mark_absent(std::size_t node, std::uint64_t round) noexcept {
  const State before = state_[node];
  state_[node] = State();
  if (before.status == Status::pending) begin_repair(node, std::max(before.first, round));
}

void Continuity::begin_repair(std::size_t node, std::uint64_t round) noexcept {
  state_[node] = {Status::pending, false, round, round, std::nullopt};
}

void Continuity::confirm_repair(std::size_t node, std::uint64_t round,
                                std::uint64_t sent) noexcept {
  State& state = state_[node];
  if (state.status != Status::pending || state.first != round || state.restored_in) return;
  state.restored_in = sent;
}

bool Continuity::proven_in(std::uint64_t round) const noexcept {
  return round > 0 && held_across(round - 1, round) >= quorum_;
}

// Counts the voting nodes that held the key from round `before` through round `after`.
std::size_t Continuity::held_across(std::uint64_t before, std::uint64_t after) const noexcept {
  std::size_t count = 0;
  for (std::size_t node = 0; node < nodes_; ++node) {
    const State& state = state_[node];
    if (state.status != Status::counts) continue;
    if (state.first <= before && state.last >= after) ++count;
  }
  return count;
}

void Continuity::promote_pending() noexcept {
  for (std::size_t node = 0; node < nodes_; ++node) {
    State& state = state_[node];
    if (state.status != Status::pending || !state.confirmed) continue;
    if (held_across(state.first, *state.restored_in + 1) < quorum_) continue;
    state.status = Status::counts;
    state.first = state.last;
  }
}

}  // namespace holdfast
