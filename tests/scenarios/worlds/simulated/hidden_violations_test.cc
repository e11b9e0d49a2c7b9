// Regression tests for false negatives and false positives of the checker.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::simulated {
namespace {

using check::Check;
using check::State;

// Runs and checks a scenario. `more` holds its servers, lock, clients and faults as JSON.
check::CheckResult run_checked(const std::string& more, std::uint64_t seed = 1) {
  const auto parsed = model::parse_text(
      R"({ "holdfast": 1, "name": "small", "description": "x", )" + more + " }", "small.json");
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    ADD_FAILURE() << errors->front().text();
  }
  const auto& scenario = std::get<model::Scenario>(parsed);
  simulated::SimRun run(scenario);
  return run.run(seed);
}

std::string protocol(const std::string& acquire, const std::string& release) {
  return R"("lock": { "ttl": "10s", "retry": "100ms", "request_timeout": "250ms", "protocol":
    { "holdfast-protocol": 1, "name": "own", "claim": "deadline", "acquire": [ )" +
         acquire + R"( ], "release": [ )" + release + " ] } }";
}
constexpr const char* kSet =
    R"({ "send": ["SET", "$key", "$token", "NX", "PX", "$lease_ms"], "expect": "OK" })";
constexpr const char* kDelete = R"({ "send": ["DEL", "$key"] })";

// A failed attempt of this script leaves the "gate" key set, which blocks the lock forever.
TEST(HiddenViolations, DroppedReplyDoesNotDisableProgressCheck) {
  const std::string script =
      R"({ "script": "if redis.call('setnx', KEYS[2], 1) == 0 then return 0 end
    if not redis.call('set', KEYS[1], ARGV[1], 'NX', 'PX', 10000) then return 0 end
    redis.call('del', KEYS[2]) return 1", "keys": ["$key", "gate"], "expect": 1 })";
  std::string one_line = script;
  for (char& c : one_line) c = c == '\n' ? ' ' : c;
  for (const char* faults : {R"({ "drop_reply": ["B", "n1"], "reset": true, "at": "1500ms" })",
                             R"({ "drop_reply": ["B", "n1"], "at": "1500ms" },
                                { "drop_reply": ["B", "n1"], "at": "3s" },
                                { "reset": ["B", "n1"], "at": "4s" })"}) {
    const check::CheckResult found = run_checked(R"("servers": { "n1": {} }, )" +
                                                 protocol(one_line, kDelete) + R"(,
      "clients": { "A": [ { "acquire": "a" }, { "work": "2s" }, { "release": "a" } ],
        "B": [ { "sleep": "1s" }, { "acquire": "a", "wait": "50s" }, { "release": "a" } ] },
      "faults": [ )" + faults + " ]");
    EXPECT_EQ(found[Check::progress].state, State::violated) << faults;
  }
}

// Real Redis has both outcomes in each of these scenarios.
TEST(HiddenViolations, SeedDecidesTheRacesOfAFailover) {
  for (const std::string name :
       {"replica-reconnects-at-any-phase", "sentinel-pings-at-any-phase",
        "sentinel-reconfigures-in-any-order", "stream-awaits-ack-after-sync"}) {
    const auto parsed = model::parse_file(
        HOLDFAST_SOURCE_DIR "/tests/fixtures/scenarios/regressions/failover/" + name + ".json");
    simulated::SimRun run(std::get<model::Scenario>(parsed));
    int overlaps = 0;
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
      overlaps += run.run(seed)[Check::mutual_exclusion].state == State::violated ? 1 : 0;
    }
    EXPECT_GT(overlaps, 0) << name;
    EXPECT_LT(overlaps, 100) << name;
  }
}

TEST(HiddenViolations, CommandsForOtherLocksDoNotExcuseLeak) {
  const check::CheckResult found = run_checked(
      R"("servers": { "n1": {} }, )" + protocol(kSet, R"({ "send": ["GET", "$key"] })") + R"(,
      "clients": { "A": [ { "acquire": "k1" }, { "release": "k1" }, { "sleep": "200ms" },
        { "acquire": "k2" }, { "release": "k2" }, { "sleep": "200ms" },
        { "acquire": "k3" }, { "release": "k3" }, { "sleep": "9s" } ] }, "until": "600ms")");
  EXPECT_EQ(found[Check::key_left_behind].state, State::violated);
}

// A's late DEL removes B's key from the promoted replica. Both clients use the token "1".
TEST(HiddenViolations, ReplicatedConstantTokenKeepsItsOwner) {
  const std::string constant =
      R"("lock": { "nodes": ["n1"], "ttl": "5s", "retry": "100ms", "request_timeout": "250ms",
    "protocol": { "holdfast-protocol": 1, "name": "own", "claim": "deadline",
    "token": "constant", "acquire": [ )" +
      std::string(kSet) + R"( ], "release": [ )" + kDelete + " ] } }";
  int violated = 0;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    const check::CheckResult found =
        run_checked(R"("servers": { "n1": {}, "r1": { "replica_of": "n1" } }, )" + constant + R"(,
      "clients": { "A": [ { "acquire": "a" }, { "work": "1s" }, { "release": "a" } ],
        "B": [ { "sleep": "500ms" }, { "acquire": "a", "wait": "60s" }, { "work": "4s" },
               { "release": "a" } ],
        "C": [ { "sleep": "8050ms" }, { "acquire": "a", "wait": "60s" }, { "work": "1s" },
               { "release": "a" } ] },
      "faults": [ { "pause": "A", "on": { "client": "A", "point": "before_release" }, "for": "7s" },
                  { "promote": "r1", "at": "6s" } ])",
                    seed);
    if (found[Check::mutual_exclusion].state != State::violated) continue;
    ++violated;
    EXPECT_EQ(found[Check::non_owner_write].state, State::violated) << seed;
  }
  EXPECT_GT(violated, 5);
}

TEST(HiddenViolations, CallBoundGrowsWithProtocolSteps) {
  const std::string three = std::string(kSet) + R"(, { "send": ["GET", "$key"] },
                                                     { "send": ["INCR", "fence"] })";
  const check::CheckResult found =
      run_checked(R"("servers": { "n1": {} }, )" + protocol(three, kDelete) + R"(,
      "clients": { "A": [ { "acquire": "a" }, { "release": "a" }, { "sleep": "1s" },
        { "acquire": "a" }, { "release": "a" } ] },
      "faults": [ { "delay": ["A", "n1"], "by": "100ms", "at": "500ms" } ])");
  EXPECT_EQ(found[Check::bounded_calls].state, State::held) << found[Check::bounded_calls].why;
}

TEST(HiddenViolations, RandomFaultCountsOnlyIfEffective) {
  for (const bool is_there : {true, false}) {
    const check::CheckResult found =
        run_checked(std::string(R"("servers": { "n1": {} }, "lock": { "ttl": "10s" },
      "clients": { "A": [ { "acquire": "a" }, { "work": "5s" }, { "release": "a" } ] },
      "faults": [ { "evict": "n1", "probability": 1, "at": "1s", "within": "1s", "key": ")") +
                    (is_there ? "a" : "b") + "\" } ]");
    EXPECT_EQ(found.random_faults.size(), is_there ? 1U : 0U);
  }
}

// The partition blocks acknowledgements regardless of which server is the replica.
TEST(HiddenViolations, PartitionSurvivesRoleSwap) {
  for (const char* mode : {"refuse", "hold"}) {
    const check::CheckResult found =
        run_checked(std::string(R"("servers": { "n1": {}, "n1r": { "replica_of": "n1" } },
      "lock": { "ttl": "5s", "retry": "100ms", "replicas": 1 },
      "clients": { "A": [ { "sleep": "6s" }, { "acquire": "a", "wait": "20s" } ] },
      "faults": [ { "partition": ["n1", "n1r"], "at": "1s", "mode": ")") +
                    mode + R"(" }, { "promote": "n1r", "at": "2s" },
                  { "restart": "n1", "replica_of": "n1r", "at": "3s" } ],
      "requires": ["A never acquired"])");
    EXPECT_EQ(found.vacuous_reason, "") << mode;
    EXPECT_EQ(found[Check::progress].findings.at(0).excuse, check::Excuse::unreachable) << mode;
  }
}

// Sentinel makes n1 a replica of n1r across the partition, so no replica can acknowledge.
TEST(HiddenViolations, PartitionSurvivesSentinelFailover) {
  const check::CheckResult found = run_checked(R"("servers": {
      "n1": { "persistence": "aof_always", "sentinels": 3, "quorum": 2, "down_after": "1s" },
      "n1r": { "replica_of": "n1" } },
    "lock": { "nodes": ["n1"], "ttl": "5s", "retry": "100ms", "request_timeout": "250ms",
              "replicas": 1 },
    "clients": { "A": [ { "sleep": "30s" }, { "acquire": "k", "wait": "10s" } ] },
    "faults": [ { "partition": ["n1", "n1r"], "at": "1s" },
                { "crash": "n1", "at": "2s", "restart_after": "6s" } ],
    "requires": ["n1r promoted", "A never acquired"])");
  EXPECT_EQ(found.vacuous_reason, "");
  EXPECT_NE(found[Check::progress].state, State::violated);
}

// Healing the partition between n2 and n3r must not heal the one between n3 and n3r.
TEST(HiddenViolations, ClusterLinksArePartitionedIndependently) {
  const std::string cluster = R"("servers": { "n1": {}, "n2": {}, "n3": {},
      "n1r": { "replica_of": "n1" }, "n2r": { "replica_of": "n2" }, "n3r": { "replica_of": "n3" } },
    "cluster": { "node_timeout": "1s" },
    "lock": { "nodes": ["n1"], "ttl": "10s", "watchdog": false, "retry": "100ms",
              "request_timeout": "250ms" },
    "clients": {
      "A": [ { "sleep": "2s" }, { "acquire": "jobs/42" }, { "work": "8s" } ],
      "B": [ { "sleep": "3s" }, { "acquire": "jobs/42", "wait": "20s" }, { "work": "1s" } ] },
    "requires": ["n3r promoted"], )";
  const check::CheckResult found = run_checked(cluster + R"("faults": [
      { "partition": ["n3", "n3r"], "at": "500ms" },
      { "partition": ["n2", "n3r"], "at": "500ms", "for": "1s" },
      { "crash": "n3", "at": "2500ms" } ])");
  EXPECT_EQ(found.vacuous_reason, "");
  EXPECT_EQ(found[Check::mutual_exclusion].state, State::violated);
}

// Resuming the watchdog thread does not resume the caller thread.
TEST(HiddenViolations, ClientIsPausedWhileAnyThreadIs) {
  const check::CheckResult found =
      run_checked(R"("servers": { "n1": {} }, "lock": { "ttl": "10s", "retry": "100ms" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "1s" }, { "release": "k" } ],
        "B": [ { "sleep": "1s" }, { "acquire": "k", "wait": "60s" }, { "release": "k" } ] },
      "faults": [ { "pause": "A", "thread": "caller", "at": "500ms", "for": "40s" },
                  { "pause": "A", "thread": "watchdog", "at": "3s", "for": "1s" },
                  { "flush": "n1", "at": "6s" } ],
      "requires": ["B acquired while A is paused"])");
  EXPECT_EQ(found.vacuous_reason, "");
}

}  // namespace
}  // namespace holdfast::simulated
