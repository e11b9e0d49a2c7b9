// Scenarios that long runs of holdfast_random have found, and what was wrong in them then: with
// other draws their seeds mean something else by now.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <variant>

#include "scenarios/format/parse.h"
#include "scenarios/runner/sim_run.h"

namespace holdfast::random {
namespace {

using check::Invariant;

struct Found {
  std::uint64_t seed;
  Invariant invariant;
};

TEST(FoundByRandomFaults, HoldsNow) {
  for (const Found& found : {
           Found{11543, Invariant::progress},  // rounds shorter than a pause before connecting
           Found{41255, Invariant::zombie_renewal},  // the first of two renewals was late
           Found{73381, Invariant::leak},            // a clean-up by digest, unattended
           Found{6370, Invariant::leak},    // a release that waited for sentinels and was not sent
           Found{202399, Invariant::leak},  // a release behind a WAIT that a clock prolonged
           Found{205013, Invariant::leak},  // as 6370, of a lock that waits for a replica
           Found{202920, Invariant::zombie_renewal},  // a release on its way at the run's end
           Found{205562, Invariant::zombie_renewal},  // one that was answered with an error
           Found{218600, Invariant::zombie_renewal},  // a renewal before the node's second repair
           Found{26064, Invariant::zombie_renewal},   // a release behind a slow disk died with it
           Found{49802, Invariant::zombie_renewal},   // as 26064, and the node lost the key, too
           Found{23311, Invariant::leak},  // a release to be sent by a clock that stood still
           Found{55393, Invariant::leak},  // as 23311, by a slow one
           Found{98198, Invariant::leak},  // a release behind a WAIT by a clock that stood still
           Found{35626, Invariant::progress},  // an fsync that was over held a server up once more
           Found{41187, Invariant::leak},      // a release before which the process stood still
           Found{53395, Invariant::leak},      // another, kept back by a Sentinel that hung
           Found{5034351, Invariant::zombie_renewal},    // the key was flushed before its release
           Found{4008516, Invariant::truthful_outcome},  // the lease was over before the release
       }) {
    const std::string name = "random-" + std::to_string(found.seed) + ".json";
    const auto parsed =
        scenario::parse_file(HOLDFAST_SOURCE_DIR "/tests/system/random/found/" + name);
    ASSERT_TRUE(std::holds_alternative<scenario::Scenario>(parsed)) << name;
    const auto& scenario = std::get<scenario::Scenario>(parsed);
    runner::SimRun run(scenario);
    const check::Finding& finding = run.run(found.seed)[found.invariant];
    EXPECT_EQ(finding.state, check::State::held) << name << ": " << finding.why;
  }
}

}  // namespace
}  // namespace holdfast::random
