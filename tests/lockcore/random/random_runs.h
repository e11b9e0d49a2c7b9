// Runs random scenarios and reports violations of the guarantees that apply under their faults.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "reports/check/checker.h"
#include "tests/lockcore/random/guarantees.h"

namespace holdfast::random {

struct Violation {
  std::uint64_t seed = 0;
  check::Check check = check::Check::lease_exclusion;
  std::string file;  // Text of the scenario file. Run it with `seed` to reproduce.
};

struct Count {
  std::uint64_t held = 0, violated = 0;
};

using GuaranteeFlag = bool Guarantees::*;
// Pairs a guarantee with the check that checks it.
struct CheckedGuarantee {
  GuaranteeFlag guarantees;
  check::Check check;
};
inline constexpr std::array<CheckedGuarantee, 3> kCheckedGuarantees{
    {{&Guarantees::lease_exclusion, check::Check::lease_exclusion},
     {&Guarantees::quorum_backed, check::Check::key_lost},
     {&Guarantees::order, check::Check::token_order}}};
using Coverage = std::array<Count, kCheckedGuarantees.size()>;

struct Outcome {
  std::uint64_t runs = 0, out_of_budget = 0;
  std::uint64_t fully_guaranteed = 0;  // Runs whose faults void no guarantee.
  std::uint64_t grants = 0, contended_grants = 0;
  // Over all runs, whether or not the check was guaranteed.
  std::array<Count, check::kChecks> counts;
  // Indexed by fault class and deployment. Counts only runs in which no other fault class voids the
  // guarantee.
  std::array<std::array<Coverage, kDeployments>, kGuaranteeTable.size()> coverage;
  std::vector<Violation> violations;  // The first 20.
  std::uint64_t violation_count = 0;

  const Count& of(check::Check check) const { return counts[static_cast<std::size_t>(check)]; }
};

// Runs `count` consecutive seeds starting at `first`. See random_scenario() for `protocol`.
Outcome run_random(std::uint64_t first, std::uint64_t count,
                   const std::optional<std::string>& protocol);

// Returns the first seed for which the fault class of `row` alone violates the guarantee `part` on
// this deployment. Returns 0 if none of the first 100,000 seeds does.
std::uint64_t find_counterexample(const Row& row, Deployment servers, const CheckedGuarantee& part);

}  // namespace holdfast::random
