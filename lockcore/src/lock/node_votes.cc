#include "lockcore/src/lock/node_votes.h"

#include <algorithm>

namespace holdfast {

void NodeVotes::clear() noexcept {
  std::fill_n(nodes_.begin(), size_, Node());
  validity_.clear();
  continuity_.clear();
}

bool NodeVotes::confirm(std::size_t node, std::uint64_t round, Instant until,
                        std::uint64_t incarnation) {
  if (round < nodes_[node].denied_round) return false;
  nodes_[node].until = std::max(nodes_[node].until, until);
  nodes_[node].incarnation = incarnation;
  continuity_.confirm(node, round, round_);
  // This confirmation may also have made repaired nodes count again.
  for (std::size_t other = 0; other < size_; ++other) {
    if (!counts(other)) continue;
    nodes_[other].key = KeyState::owned;
    validity_.confirm(other, nodes_[other].until);
  }
  return true;
}

void NodeVotes::deny(std::size_t node, bool foreign, std::uint64_t round) noexcept {
  nodes_[node].denied_round = std::max(nodes_[node].denied_round, round);
  discard(node, foreign ? KeyState::foreign : KeyState::absent, round);
}

void NodeVotes::discard(std::size_t node, KeyState key, std::uint64_t round) noexcept {
  nodes_[node].key = key;
  nodes_[node].until = Validity::kNever;
  validity_.forget(node);
  continuity_.mark_absent(node, round);
}

std::optional<LossReason> NodeVotes::loss() const noexcept {
  const auto foreign = std::ranges::count(nodes_, KeyState::foreign, &Node::key);
  const auto absent = std::ranges::count(nodes_, KeyState::absent, &Node::key);
  const auto spare = static_cast<std::ptrdiff_t>(size_ - quorum_);
  if (foreign > spare) return LossReason::stolen;
  if (foreign + absent > spare) return LossReason::quorum_lost;
  return std::nullopt;
}

}  // namespace holdfast
