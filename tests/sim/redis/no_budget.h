// An unlimited event budget for Kernel::run().
#pragma once

#include <cstdint>

namespace holdfast::sim {

inline constexpr std::uint64_t kNoBudget = ~std::uint64_t{0};

}  // namespace holdfast::sim
