#include "lockcore/src/lock/continuity.h"

#include <algorithm>

namespace holdfast {

void Continuity::confirm(std::size_t node, std::uint64_t round, std::uint64_t sent) noexcept {
  State& state = state_[node];
  if (state.standing == Standing::pending && round <= state.first) return;  // from before
  if (state.standing == Standing::unknown) {
    state.standing = Standing::counts;
    state.first = round;
  }
  if (state.standing == Standing::pending && !state.there) state.there = sent;
  state.confirmed = true;
  state.last = std::max(state.last, round);
  settle_pending();
}

void Continuity::gone(std::size_t node, std::uint64_t round) noexcept {
  const State before = state_[node];
  state_[node] = State();
  if (before.standing == Standing::pending) repaired(node, std::max(before.first, round));
}

void Continuity::repaired(std::size_t node, std::uint64_t round) noexcept {
  state_[node] = {Standing::pending, false, round, round, std::nullopt};
}

void Continuity::set_again(std::size_t node, std::uint64_t round, std::uint64_t sent) noexcept {
  State& state = state_[node];
  if (state.standing != Standing::pending || state.first != round || state.there) return;
  state.there = sent;
}

bool Continuity::proven_in(std::uint64_t round) const noexcept {
  return round > 0 && held_across(round - 1, round) >= quorum_;
}

// Nodes that count, hold the key since `before` or longer, and still did in `after`.
std::size_t Continuity::held_across(std::uint64_t before, std::uint64_t after) const noexcept {
  std::size_t count = 0;
  for (std::size_t node = 0; node < nodes_; ++node) {
    const State& state = state_[node];
    if (state.standing != Standing::counts) continue;
    if (state.first <= before && state.last >= after) ++count;
  }
  return count;
}

void Continuity::settle_pending() noexcept {
  for (std::size_t node = 0; node < nodes_; ++node) {
    State& state = state_[node];
    if (state.standing != Standing::pending || !state.confirmed) continue;
    if (held_across(state.first, *state.there + 1) < quorum_) continue;
    state.standing = Standing::counts;
    state.first = state.last;
  }
}

}  // namespace holdfast
