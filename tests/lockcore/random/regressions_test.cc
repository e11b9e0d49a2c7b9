// Regression tests for failures found by holdfast_random. The scenarios are stored as files because
// the generator has changed since. Each comment describes what triggered the failure.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <variant>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/lockcore/random/retry_progress.h"

namespace holdfast::random {
namespace {

using check::Check;

struct Regression {
  std::uint64_t seed;
  Check check;
  const char* scenario = nullptr;  ///< The file's stem, if it is not `random-SEED`.
};

TEST(RandomRegressions, InvariantsHold) {
  for (const Regression& found : {
           // Requests timed out sooner than the reconnect delay.
           Regression{11543, Check::progress},
           Regression{41255, Check::zombie_renewal},  // The first of two renewals arrived late.
           // A cleanup was sent as EVALSHA and its reply was ignored.
           Regression{73381, Check::key_left_behind},
           Regression{6370,
                      Check::key_left_behind},  // A release waited for Sentinel and was never sent.
           // A release was queued behind a WAIT that a clock fault prolonged.
           Regression{202399, Check::key_left_behind},
           Regression{205013,
                      Check::key_left_behind},  // Like 6370, for a lock that waits for a replica.
           Regression{202920,
                      Check::zombie_renewal},  // A release was in flight when the run ended.
           Regression{205562, Check::zombie_renewal},  // A release got an error reply.
           // A renewal arrived before the node's second repair.
           Regression{218600, Check::zombie_renewal},
           // A server crashed while a release waited for its slow disk.
           Regression{26064, Check::zombie_renewal},
           // Like 26064, and the server also lost the key.
           Regression{49802, Check::zombie_renewal},
           Regression{23311, Check::key_left_behind},  // A release was scheduled on a frozen clock.
           Regression{55393, Check::key_left_behind},  // Like 23311, with a slow clock.
           // A release was queued behind a WAIT timed by a frozen clock.
           Regression{98198, Check::key_left_behind},
           // A completed fsync blocked the server a second time.
           Regression{35626, Check::progress},
           Regression{41187,
                      Check::key_left_behind},  // The client was paused just before its release.
           Regression{53395,
                      Check::key_left_behind},  // An unresponsive Sentinel delayed a release.
           Regression{5034351, Check::zombie_renewal},    // The key was flushed before its release.
           Regression{4008516, Check::truthful_outcome},  // The lease expired before the release.
           Regression{6782,
                      Check::key_left_behind},  // A deposed cluster master claimed its old slots.
           Regression{9811,
                      Check::key_left_behind},  // A frozen clock stalled WAIT on five sockets.
           Regression{19240, Check::key_left_behind},  // A migration undid a cluster failover.
           Regression{28043, Check::progress},  // acquire_all could not reach its second shard.
           // A release succeeded on the new master, and reached the paused old one much later.
           Regression{1, Check::key_left_behind},
           Regression{55895,
                      Check::key_left_behind},  // A queued EVALSHA reached a restarted server.
           // The release found a key that an earlier attempt of the same acquisition wrote late.
           Regression{88460, Check::truthful_outcome},
           // A client's next acquire call removed its own expired reader.
           Regression{1, Check::non_owner_write, "read-write-two-keys"},
       }) {
    const std::string name =
        (found.scenario != nullptr ? found.scenario : "random-" + std::to_string(found.seed)) +
        ".json";
    const auto parsed =
        model::parse_file(HOLDFAST_SOURCE_DIR "/tests/lockcore/random/regressions/" + name);
    ASSERT_TRUE(std::holds_alternative<model::Scenario>(parsed)) << name;
    const auto& scenario = std::get<model::Scenario>(parsed);
    simulated::SimRun run(scenario);
    const check::CheckResult& result = run.run(found.seed);
    const check::Status status = check::with_lock_core_rules(run.history(), result)[found.check];
    EXPECT_EQ(status.state, check::State::held) << name << ": " << status.why;
  }
}

}  // namespace
}  // namespace holdfast::random
