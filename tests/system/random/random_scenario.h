// Random scenarios for the lock core: any lock, any clients, any faults.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "tests/system/random/survived.h"

namespace holdfast::random {

struct RandomScenario {
  std::string text;  // a scenario file
  Servers servers = Servers::one;
  std::array<bool, kSurvived.size()> harms{};  // by Harm: what its faults do to a lock
  // The pause between tries is clearly longer than a try can take: waiters whose tries overlap on
  // different majorities do not keep each other out.
  bool patient = true;
  bool fenced = false;  // the resource is fenced, from the first access on, reads included

  bool harmed(Harm harm) const { return harms[static_cast<std::size_t>(harm)]; }
};

// A pure function of the seed. `protocol`: the lock given as data that all clients use instead of
// the lock core (the negative control).
RandomScenario random_scenario(std::uint64_t seed, const std::optional<std::string>& protocol);

}  // namespace holdfast::random
