// Decides which experiments need more seeds, and which of those seeds are worth any rivals.
#pragma once

#include <cstdint>

#include "scenarios/src/suite/measure/observation.h"

namespace holdfast::suite {

// Two callers split the votes of three masters in three of four races, and a failed master is the
// winner's in two of three. So eight seeds miss that case for one lock in 250.
inline constexpr std::uint64_t kSeedsOfRace = 8;
// Every experiment with an election gets the first number of seeds. The second finds a result that
// one election in ten has, 19 times out of 20.
inline constexpr std::uint64_t kSeedsOfElection = 3, kSeedsOfCloseElection = 30;

// After lost packets, a fault lasts until TCP retransmits. Returns the seed with which that is
// latest after an outage of this length.
std::uint64_t seed_with_slow_tcp(Duration outage);

// Returns true if A's hold has ended so close to the promotion that another election could come
// before that.
bool ends_near_promotion(const Observation& alone);
// Returns true if A has kept asking for the lock until a new master granted it. What the failed
// attempts leave behind then depends on where the promotion falls among them.
bool acquires_through_promotion(const Observation& alone);

// Remembers the runs without rivals that would give a rival its best chance. Elections hardly
// depend on the clients, so such a run shows what its seed is worth.
class BestChance {
 public:
  // Returns true if the run is better for a rival, in some way, than all before it.
  bool add(const Observation& alone);

 private:
  Duration promotion_ = Duration::max();   // The earliest.
  Duration head_start_ = Duration::min();  // From the promotion to the end of A's last hold.
  Duration exposure_{};                    // From a loss of A's key to the end of that hold.
};

}  // namespace holdfast::suite
