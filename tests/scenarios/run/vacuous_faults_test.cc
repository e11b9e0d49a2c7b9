// A fault without effect makes its run vacuous. Each kind is tested with and without effect.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/keys.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/run/expectations.h"
#include "scenarios/src/run/scenario_runs.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::run {
namespace {

model::Scenario parsed(const std::string& text) {
  auto result = model::parse_text(text, "small.json");
  if (auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
    ADD_FAILURE() << errors->front().text();
    return {};
  }
  return std::get<model::Scenario>(std::move(result));
}

std::string vacuous_reason_of_file(const std::string& text) {
  const model::Scenario scenario = parsed(text);
  simulated::SimRun run(scenario);
  return run.run(1).vacuous_reason;
}

// A sends commands to n1 at 0 s, 3 s and 6 s. n1r replicates n1, and n2 is unused.
std::string vacuous_reason(const std::string& fault) {
  if (fault.starts_with(R"({ "failover")") || fault.starts_with(R"({ "migrate_to")")) {
    return vacuous_reason_of_file(R"({ "holdfast": 1, "name": "small", "description": "x",
      "servers": { "n1": {}, "n2": {}, "n3": {}, "n1r": { "replica_of": "n1" } }, "cluster": {},
      "lock": { "nodes": ["n1"], "ttl": "2s" },
      "clients": { "A": [ { "acquire": "b" }, { "work": "3s" }, { "release": "b" } ] },
      "faults": [ )" + fault + " ] }");
  }
  return vacuous_reason_of_file(R"({ "holdfast": 1, "name": "small", "description": "x",
    "servers": { "n1": { "persistence": "aof_always" }, "n1r": { "replica_of": "n1" },
                 "n2": { "persistence": "aof_always" } },
    "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s", "watchdog": false,
              "retry": "200ms", "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "3s" }, { "release": "k" },
                        { "acquire": "k" }, { "work": "3s" }, { "release": "k" } ] },
    "until": "60s", "faults": [ )" +
                                fault + " ] }");
}

struct Pair {
  std::string_view kind;
  std::vector<std::string> effective;
  std::vector<std::string> ineffective;
};

const std::vector<Pair>& pairs() {
  static const std::vector<Pair> all = {
      {"pause",
       {R"({ "pause": "A", "at": "2s", "for": "2s" })", R"({ "pause": "n1", "at": "2s" })",
        R"({ "pause": "n1", "at": "1s", "for": "1s" })",  // Delays replication.
        R"({ "pause": "A", "at": "1s", "for": "1s" })"},  // Prolongs A's work.
       {R"({ "pause": "A", "thread": "watchdog", "at": "1s", "for": "1s" })",
        R"({ "pause": "n2", "at": "1s" })"}},
      {"crash",
       {R"({ "crash": "A", "at": "2s" })", R"({ "crash": "n1", "at": "1s" })"},
       {R"({ "crash": "A", "at": "7s" })", R"({ "crash": "n2", "at": "1s" })",
        R"({ "crash": "n1", "at": "1s" }, { "crash": "n1", "at": "2s" })"}},
      {"restart",
       {R"({ "restart": "n1", "at": "1s" })"},
       {R"({ "restart": "n1", "at": "7s" })", R"({ "restart": "n2", "at": "1s" })"}},
      {"clock",
       {R"({ "clock": "n1", "at": "1s", "step": "2s" })",
        R"({ "clock": "A", "at": "1s", "rate_ppm": 200 })",
        R"({ "clock": "n1", "at": "1s", "freeze": true })"},
       {R"({ "clock": "n1", "at": "1s", "step": "0s" })",
        R"({ "clock": "n2", "at": "1s", "step": "40s" })"}},
      {"partition",
       {R"({ "partition": ["A", "n1"], "at": "2s", "for": "2s" })",
        R"({ "partition": ["A", "n1"], "mode": "refuse", "at": "1s", "for": "1s" })",
        R"({ "partition": ["A", "n1"], "direction": "to_client", "at": "1s" })",
        R"({ "partition": ["n1", "n1r"], "at": "1s", "for": "1s" })"},
       {R"({ "partition": ["A", "n1"], "at": "1s", "for": "1s" })",
        R"({ "partition": ["A", "n2"], "at": "0s" })",
        R"({ "partition": ["A", "n2"], "mode": "refuse", "at": "1s" })"}},
      {"reset",
       {R"({ "reset": ["A", "n1"], "at": "1s" })"},
       {R"({ "reset": ["A", "n2"], "at": "1s" })"}},
      {"delay",
       {R"({ "delay": ["A", "n1"], "by": "50ms", "at": "1s" })"},
       {R"({ "delay": ["A", "n1"], "by": "50ms", "at": "1s", "for": "1s" })",
        R"({ "delay": ["A", "n2"], "by": "50ms", "at": "0s" })"}},
      {"drop_reply",
       {R"({ "drop_reply": ["A", "n1"], "at": "1s" })"},
       {R"({ "drop_reply": ["A", "n2"], "at": "1s" })"}},
      {"promote",
       {R"({ "promote": "n1r", "at": "1s" })"},
       {R"({ "crash": "n1r", "at": "1s" }, { "promote": "n1r", "at": "2s" })",
        R"({ "promote": "n1r", "at": "1s" }, { "promote": "n1r", "at": "2s" })"}},
      {"evict",
       {R"({ "evict": "n1", "key": "k", "at": "1s" })"},
       {R"({ "evict": "n1", "key": "other", "at": "1s" })",
        R"({ "pause": "A", "at": "2s" }, { "evict": "n1", "key": "k", "at": "10005ms" })"}},
      {"flush", {R"({ "flush": "n1", "at": "1s" })"}, {R"({ "flush": "n2", "at": "1s" })"}},
      {"error",
       {R"({ "error": "n1", "text": "OOM x", "at": "1s", "for": "3s" })"},
       {R"({ "error": "n1", "text": "OOM x", "at": "1s", "for": "1s" })",
        R"({ "error": "n2", "text": "OOM x", "at": "1s" })"}},
      {"slow_fsync",
       {R"({ "slow_fsync": "n1", "by": "20ms", "at": "1s" })"},
       {R"({ "slow_fsync": "n1r", "by": "20ms", "at": "1s" })"}},
      {"failover",
       {R"({ "failover": "n1r", "at": "1s" })"},
       {R"({ "failover": "n1", "at": "1s" })"}},
      {"migrate_to",
       {R"({ "migrate_to": "n2", "key": "b", "at": "1s" })"},
       {R"({ "migrate_to": "n1", "key": "b", "at": "1s" })",
        R"({ "migrate_to": "n1r", "key": "b", "at": "1s" })"}},
      {"cancel",
       {R"({ "cancel": "A", "on": { "client": "A", "point": "acquire_sent" } })",
        R"({ "cancel": "A", "at": "1s" })"},
       {R"({ "cancel": "A", "on": { "client": "A", "point": "released", "nth": 2 } })"}},
  };
  return all;
}

TEST(VacuousFaults, FaultWithoutEffectMakesTheRunVacuous) {
  for (const Pair& pair : pairs()) {
    for (const std::string& fault : pair.effective) EXPECT_EQ(vacuous_reason(fault), "") << fault;
    for (const std::string& fault : pair.ineffective) EXPECT_NE(vacuous_reason(fault), "") << fault;
  }
}

// Splitting a network partitions every link, including the unused ones.
TEST(VacuousFaults, OneEffectiveFaultVerifiesItsGroup) {
  const std::string used = R"({ "partition": ["A", "n1"], "at": "2s" })";
  const std::string ineffective = R"({ "partition": ["A", "n2"], "at": "2s" })";
  const std::string later = R"({ "partition": ["A", "n2"], "at": "2100ms" })";
  EXPECT_EQ(vacuous_reason(used + ", " + ineffective), "");
  EXPECT_EQ(vacuous_reason(ineffective + ", " + used), "");
  EXPECT_NE(vacuous_reason(used + ", " + later), "");
  const std::string shorter = R"({ "partition": ["A", "n2"], "at": "2s", "for": "500ms" })";
  EXPECT_EQ(vacuous_reason(used + ", " + shorter), "");
  EXPECT_EQ(vacuous_reason(shorter + ", " + used), "");
}

TEST(VacuousFaults, ProlongingAnotherFaultCountsAsAnEffect) {
  EXPECT_EQ(vacuous_reason(
                R"({ "pause": "A", "on": { "client": "A", "point": "acquired" }, "for": "1s" },
                               { "pause": "A", "at": "500ms", "for": "1s" })"),
            "");
  EXPECT_EQ(vacuous_reason(R"({ "clock": "A", "rate_ppm": 200, "at": "1s", "for": "1s" },
                               { "clock": "A", "rate_ppm": 200, "at": "1500ms", "for": "1s" })"),
            "");
  EXPECT_EQ(vacuous_reason(R"({ "pause": "n1", "at": "2900ms", "for": "1s" },
                               { "error": "n1", "text": "OOM x", "at": "3050ms", "for": "1s" })"),
            "");
}

TEST(VacuousFaults, EveryKindIsCovered) {
  std::vector<std::string_view> tried;
  std::vector<std::string_view> known;
  for (const Pair& pair : pairs()) tried.push_back(pair.kind);
  for (const auto& kind : model::fault_kinds()) known.push_back(kind.name());
  EXPECT_EQ(tried, known);
}

TEST(VacuousFaults, ClientWithAnActiveWatchdogCanBeAffected) {
  for (const std::string fault :
       {R"("crash": "A")", R"("pause": "A")", R"("partition": ["A", "n1"], "for": "30s")"}) {
    EXPECT_EQ(vacuous_reason_of_file(R"({ "holdfast": 1, "name": "small",
    "description": "x", "servers": { "n1": {} }, "lock": { "ttl": "10s" },
    "clients": { "A": [ { "acquire": "leader" } ],
                 "B": [ { "sleep": "1s" }, { "acquire": "leader", "wait": "90s" } ] },
    "faults": [ { "at": "20s", )" + fault +
                                     R"( } ], "requires": ["B acquired after 20s"] })"),
              "")
        << fault;
  }
}

TEST(VacuousFaults, FinishedClientWithoutWatchdogCannotBeAffected) {
  EXPECT_NE(vacuous_reason_of_file(R"({ "holdfast": 1, "name": "small",
    "description": "x", "servers": { "n1": {} }, "lock": { "ttl": "5s", "watchdog": false },
    "clients": { "A": [ { "acquire": "k" } ],
                 "B": [ { "sleep": "1s" }, { "acquire": "k", "wait": "40s" }, { "work": "25s" } ] },
    "faults": [ { "crash": "A", "at": "20s" } ] })"),
            "");
}

// After n1r crashes, WAIT succeeds only once n2 has become a replica.
TEST(VacuousFaults, RestartingAnUnusedServerAsAReplicaHasAnEffect) {
  EXPECT_EQ(vacuous_reason_of_file(R"({ "holdfast": 1, "name": "small",
    "description": "x", "servers": { "n1": {}, "n1r": { "replica_of": "n1" }, "n2": {} },
    "lock": { "nodes": ["n1"], "ttl": "10s", "replicas": 1, "request_timeout": "250ms" },
    "clients": { "A": [ { "sleep": "1s" }, { "acquire": "k", "wait": "20s" } ] },
    "faults": [ { "crash": "n1r", "at": "500ms" },
                { "restart": "n2", "replica_of": "n1", "at": "5s" } ],
    "requires": [ "A acquired after 5s" ] })"),
            "");
}

TEST(VacuousFaults, UnreachedFailpointReportsWhyTheAcquireFailed) {
  const model::Scenario scenario = parsed(R"({ "holdfast": 1, "name": "small",
    "description": "x", "servers": { "n1": {}, "n1r": { "replica_of": "n1" } },
    "lock": { "nodes": ["n1"], "ttl": "10s", "replicas": 1 },
    "clients": { "A": [ { "acquire": "k", "wait": "3s" }, { "work": "5s" }, { "release": "k" } ] },
    "faults": [ { "partition": ["n1", "n1r"], "at": "0s" },
                { "pause": "A", "on": { "client": "A", "point": "acquired" }, "for": "20s" } ],
    "until": "60s" })");
  simulated::SimRun run(scenario);
  const check::CheckResult& check_result = run.run(1);
  const auto tally = run::tally_run(scenario, run.history(), check_result);
  EXPECT_TRUE(tally.vacuous_reason.ends_with(
      "first acquire) did not fire; A never got the lock k: too few replicas acknowledged"))
      << tally.vacuous_reason;
}

}  // namespace
}  // namespace holdfast::run
