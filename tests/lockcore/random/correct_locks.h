// Puts a correct lock through random faults, to show that the checker does not accuse it.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/lockcore/random/random_runs.h"

namespace holdfast::random {

// The checks that no fault excuses.
inline constexpr std::array kUnconditionalInvariants{
    check::Check::progress, check::Check::zombie_renewal, check::Check::key_left_behind,
    check::Check::non_owner_write, check::Check::loss_notification};

// Runs `count` random trials from number `first` on, each with an epilogue, on the servers
// and lock of `file`. Divides them evenly among TTLs from 1 s to 60 s. Outcome::violations has
// those of kUnconditionalInvariants. The lock core's stricter `progress` rule may be voided by a
// fault.
Outcome run_correct_lock(const std::string& file, std::uint64_t first, std::uint64_t count);

}  // namespace holdfast::random
