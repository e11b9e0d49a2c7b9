// Runs random scenarios and says which of them broke what their faults leave standing.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "reports/check/verdict.h"
#include "tests/system/random/survived.h"

namespace holdfast::random {

struct Breach {
  std::uint64_t seed = 0;
  check::Invariant invariant = check::Invariant::promise;
  std::string file;  // the scenario, to be run by hand with this seed
};

struct Count {
  std::uint64_t held = 0, violated = 0;
};

using LeftPart = bool Left::*;
// The parts of the lock core's word, and what judges each.
struct Part {
  LeftPart left;
  check::Invariant invariant;
};
inline constexpr std::array<Part, 3> kParts{{{&Left::promise, check::Invariant::promise},
                                             {&Left::backed, check::Invariant::backed},
                                             {&Left::order, check::Invariant::token_order}}};
using Shown = std::array<Count, kParts.size()>;

struct Outcome {
  std::uint64_t runs = 0, out_of_budget = 0;
  std::uint64_t inside = 0;  // runs of which the whole of the core's word is asked
  std::uint64_t grants = 0, contended_grants = 0;
  std::array<Count, check::kInvariants> counts;  // of all runs, asked or not
  // By harm and servers: of the runs in which no other harm excuses a violation.
  std::array<std::array<Shown, kServers>, kSurvived.size()> shown;
  std::vector<Breach> breaches;  // at most 20
  std::uint64_t breach_count = 0;

  const Count& of(check::Invariant invariant) const {
    return counts[static_cast<std::size_t>(invariant)];
  }
};

// Seeds first, first + 1, ...; `protocol`: see random_scenario().
Outcome run_random(std::uint64_t first, std::uint64_t count,
                   const std::optional<std::string>& protocol);

// The first seed with which that harm, and no other, takes this part of its word from a lock on
// such servers; 0: none of the first 100,000 does.
std::uint64_t breaking_seed(const Row& row, Servers servers, const Part& part);

}  // namespace holdfast::random
