// Extracts from a history what the contract may know. It reads no event about keys or commands.
#pragma once

#include "reports/check/contract/run.h"
#include "reports/check/index/timeline.h"

namespace holdfast::check {

// Fills `run`, and reuses its memory. Each outermost grant becomes a turn, whose id is its index in
// the timeline.
void read_contract_input(const history::History& history, const Timeline& timeline,
                         contract::Run& run);

// Returns the turn of a grant, or of its outermost one. Returns null if its call was not recorded.
inline auto* find_turn(auto& run, const Grant& grant) {
  const auto turn = std::ranges::lower_bound(run.turns, grant.outer, {}, &contract::Turn::id);
  return turn != run.turns.end() && turn->id == grant.outer ? &*turn : nullptr;
}

}  // namespace holdfast::check
