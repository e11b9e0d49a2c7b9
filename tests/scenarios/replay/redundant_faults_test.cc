// Tests the search for faults that a violation does not depend on.
#include "scenarios/src/replay/redundant_faults.h"

#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/replay/recorded_runs.h"

namespace holdfast::replay {
namespace {

using check::Check;

// A works for 12 s under a 10 s lease, and B waits from 1 s on. C uses no lock.
std::vector<std::uint32_t> redundant(const std::string& faults) {
  const std::string text = R"({ "holdfast": 1, "name": "small", "description": "x",
    "servers": { "n1": {}, "n1r": { "replica_of": "n1" } }, "guarded": { "stock": {} },
    "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s", "watchdog": false,
              "retry": "100ms", "request_timeout": "250ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "12s" }, { "release": "k" } ],
                 "B": [ { "sleep": "1s" }, { "acquire": "k", "wait": "60s" }, { "work": "9s" },
                        { "release": "k" } ],
                 "C": [ { "sleep": "3s" }, { "read": "stock" } ] },
    "until": "60s", "faults": [ )" +
                           faults + " ] }";
  const auto parsed = model::parse_text(text, "small.json");
  const auto& scenario = std::get<model::Scenario>(parsed);
  const report::ViolationRun run = record_violation(scenario, 1, "");
  EXPECT_EQ(run.check_result[Check::mutual_exclusion].state, check::State::violated);
  return redundant_faults(scenario, run, Check::mutual_exclusion).value().faults;
}

using Faults = std::vector<std::uint32_t>;

TEST(RedundantFaults, HandlesScenarioWithoutLocks) {
  const auto parsed = model::parse_text(R"({ "holdfast": 1, "name": "none", "description": "x",
    "servers": { "n1": {} }, "guarded": { "r": { "checked_by": ["lost-update"] } },
    "lock": { "ttl": "10s" },
    "clients": { "A": [ { "read": "r" }, { "work": "1s" }, { "write": "r", "add": 1 } ],
                 "B": [ { "read": "r" }, { "work": "1s" }, { "write": "r", "add": 1 } ] } })",
                                        "none.json");
  const auto& scenario = std::get<model::Scenario>(parsed);
  const report::ViolationRun run = record_violation(scenario, 1, "");
  EXPECT_EQ(run.check_result[Check::lost_update].state, check::State::violated);
  EXPECT_EQ(redundant_faults(scenario, run, Check::lost_update).value().faults, (Faults{}));
}

// Without the pause, other clients hold the lock during the flush, but the violation is the same.
TEST(RedundantFaults, IdenticalClientsAreInterchangeable) {
  const std::string turns = R"([ { "repeat": 20, "steps": [ { "acquire": "k", "wait": "60s" },
                                 { "work": "1s" }, { "release": "k" } ] } ])";
  const auto parsed = model::parse_text(R"({ "holdfast": 1, "name": "turns", "description": "x",
    "servers": { "n1": {} }, "lock": { "ttl": "10s", "retry": "100ms" },
    "clients": { "A": )" + turns + R"(, "B": )" +
                                            turns + R"(, "C": )" + turns + R"( },
    "faults": [ { "pause": "C", "at": "2s", "for": "50ms" }, { "flush": "n1", "at": "20400ms" } ],
    "until": "40s" })",
                                        "turns.json");
  const auto& scenario = std::get<model::Scenario>(parsed);
  const report::ViolationRun run = record_violation(scenario, 1, "");
  EXPECT_EQ(redundant_faults(scenario, run, Check::mutual_exclusion).value().faults, (Faults{1}));
}

// Without A's pause, B and C overlap at the same time, which is a different violation.
TEST(RedundantFaults, DifferentClientsMeanDifferentViolation) {
  const auto parsed = model::parse_text(R"({ "holdfast": 1, "name": "pairs", "description": "x",
    "servers": { "n1": {} },
    "lock": { "ttl": "3s", "watchdog": false, "retry": "200ms" },
    "clients": {
      "A": [ { "acquire": "k" }, { "work": "1s" }, { "release": "k" } ],
      "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "20s", "ttl": "2s" },
             { "work": "4s" }, { "release": "k" } ],
      "C": [ { "sleep": "1500ms" }, { "acquire": "k", "wait": "20s" }, { "work": "1s" },
             { "release": "k" } ] },
    "faults": [ { "pause": "A", "at": "900ms", "for": "5s" } ], "until": "60s" })",
                                        "pairs.json");
  const auto& scenario = std::get<model::Scenario>(parsed);
  const report::ViolationRun run = record_violation(scenario, 1, "");
  EXPECT_EQ(redundant_faults(scenario, run, Check::mutual_exclusion).value().faults, (Faults{}));
}

TEST(RedundantFaults, ListsUnrelatedFaultButNotLaterFault) {
  EXPECT_EQ(redundant(R"({ "delay": ["C", "guarded"], "by": "50ms", "at": "2s" },
                        { "clock": "n1", "step": "-1s", "at": "10500ms" })"),
            (Faults{1}));
}

// The promotion alone would cause the violation, but the crash is the reason for the promotion.
TEST(RedundantFaults, KeepsCrashThatPrecedesPromotion) {
  EXPECT_EQ(redundant(R"({ "partition": ["n1", "n1r"], "mode": "hold", "at": "0s" },
                        { "clock": "n1", "step": "1ms", "at": "1s" },
                        { "crash": "n1", "at": "4s" }, { "promote": "n1r", "at": "5s" })"),
            (Faults{2}));
}

// The restart alone would also kill the server and lose its keys.
TEST(RedundantFaults, KeepsCrashThatPrecedesRestart) {
  EXPECT_EQ(redundant(R"({ "clock": "n1", "step": "1ms", "at": "1s" },
                        { "crash": "n1", "at": "4s" }, { "restart": "n1", "at": "4500ms" })"),
            (Faults{1}));
}

// The flush lets B in at 5 s, during A's validity window. The overlap at 10 s is a different one.
TEST(RedundantFaults, KeepsFaultThatBreaksLockSafety) {
  EXPECT_EQ(redundant(R"({ "clock": "n1", "step": "1ms", "at": "4s" },
                        { "flush": "n1", "at": "5s" })"),
            (Faults{1}));
}

TEST(RedundantFaults, KeepsEarlierOfTwoSufficientFaults) {
  EXPECT_EQ(redundant(R"({ "flush": "n1", "at": "5001ms" }, { "flush": "n1", "at": "5s" })"),
            (Faults{1}));
}

}  // namespace
}  // namespace holdfast::replay
