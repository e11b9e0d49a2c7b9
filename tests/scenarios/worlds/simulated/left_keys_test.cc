// Regression tests for cases in which the lock core left a key behind until it expired.
#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::simulated {
namespace {

// Returns the number of seeds, out of 100, for which `key-left-behind` does not hold.
int leaks(const std::string& more) {
  const auto parsed = model::parse_text(
      R"({ "holdfast": 1, "name": "small", "description": "x", "until": "60s", )" + more + " }",
      "small.json");
  const auto* const scenario = std::get_if<model::Scenario>(&parsed);
  EXPECT_NE(scenario, nullptr);
  if (scenario == nullptr) return -1;
  simulated::SimRun run(*scenario);
  int count = 0;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    count += run.run(seed)[check::Check::key_left_behind].state == check::State::held ? 0 : 1;
  }
  return count;
}

// Two overlapping renewals both find that n3 has lost the key. Each repairs it with a new token.
TEST(LeftKeys, UnsentRepairDoesNotHideEarlierRepair) {
  EXPECT_EQ(leaks(R"("servers": { "n1": {}, "n2": {}, "n3": {} },
    "lock": { "algorithm": "redlock", "nodes": ["n1", "n2", "n3"], "ttl": "30s",
              "watchdog": false, "durable_nodes": true },
    "clients": { "A": [ { "acquire": "k" }, { "work": "2s" }, { "extend": "k" }, { "extend": "k" },
                        { "release": "k" } ] },
    "faults": [ { "evict": "n3", "key": "k", "at": "1s" } ])"),
            0);
}

// The first renewal moves each lock to its own connection, which is still connecting at release.
TEST(LeftKeys, ReleaseDoesNotWaitForPendingConnection) {
  EXPECT_EQ(leaks(R"("servers": { "n1": { "sentinels": 3 }, "n1r": { "replica_of": "n1" },
                                  "n1s": { "replica_of": "n1" } },
    "lock": { "ttl": "30s", "replicas": 1 },
    "clients": { "A": [ { "acquire_all": ["k", "l"] }, { "work": "11s" },
                        { "release_all": ["k", "l"] } ] },
    "faults": [ { "partition": ["A", "n1"], "direction": "to_server",
                  "at": "9s", "for": "3s" } ])"),
            0);
}

// The key remains because the servers reject the release while the cluster is down.
TEST(LeftKeys, ClusterOutageIsNotALeak) {
  EXPECT_EQ(leaks(R"("servers": { "n1": {}, "n2": {}, "n3": {}, "r1": { "replica_of": "n1" } },
    "cluster": { "node_timeout": "1s" }, "lock": { "ttl": "10s", "nodes": ["n1"] },
    "clients": { "A": [ { "acquire": "k", "wait": "60s" }, { "work": "4s" }, { "release": "k" } ],
                 "B": [ { "sleep": "100ms" }, { "acquire": "k", "wait": "60s" }, { "work": "4s" },
                        { "release": "k" } ] },
    "faults": [ { "crash": "n1", "at": "2s" } ])"),
            0);
}

}  // namespace
}  // namespace holdfast::simulated
