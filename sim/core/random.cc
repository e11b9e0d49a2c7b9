#include "sim/core/random.h"

#include "sim/core/wide_integer.h"

namespace holdfast::sim {
namespace {

std::uint64_t split_mix(std::uint64_t& state) {
  state += 0x9E3779B97F4A7C15;
  std::uint64_t z = state;
  z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
  z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
  return z ^ (z >> 31);
}

}  // namespace

// Mixes the state after each input, so that adjacent seeds or indices give unrelated streams.
Random::Random(std::uint64_t seed, Purpose purpose, std::uint64_t index) {
  std::uint64_t state = seed;
  state = split_mix(state) ^ static_cast<std::uint64_t>(purpose);
  state = split_mix(state) ^ index;
  state_[0] = split_mix(state);
  state_[1] = split_mix(state);
  if ((state_[0] | state_[1]) == 0) state_[0] = 1;  // An all-zero state only yields zeros.
}

// Uses Lemire's multiply-and-reject method, which has no modulo bias.
std::uint64_t Random::below(std::uint64_t bound) {
  for (;;) {
    const Unsigned128 product = static_cast<Unsigned128>(next()) * bound;
    const auto low = static_cast<std::uint64_t>(product);
    // The first comparison nearly always avoids the division.
    const bool is_unbiased = low >= bound || low >= (0 - bound) % bound;
    if (is_unbiased) return static_cast<std::uint64_t>(product >> 64);
  }
}

}  // namespace holdfast::sim
