// Tests when a simulated run ends and how it records faults.
#include "scenarios/src/worlds/simulated/sim_run.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "scenarios/src/model/read/parse.h"

namespace holdfast::simulated {
namespace {

using check::Check;
using check::RunVerdict;
using check::State;
using history::Event;
using history::Kind;

const std::string kLock = R"("lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "3s",
    "watchdog": false, "retry": "200ms", "request_timeout": "100ms" })";

class OneRun {
 public:
  explicit OneRun(const std::string& more, const std::string& lock = kLock,
                  const std::string& server = "{}", std::uint64_t seed = 1) {
    const std::string text = R"({ "holdfast": 1, "name": "small", "description": "x",
      "servers": { "n1": )" + server +
                             R"( }, "guarded": { "stock": {} }, )" + lock +
                             R"(, "until": "60s", )" + more + " }";
    auto parsed = model::parse_text(text, "small.json");
    if (auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
      ADD_FAILURE() << errors->front().text();
      return;
    }
    scenario_ = std::make_unique<model::Scenario>(std::get<model::Scenario>(parsed));
    run_ = std::make_unique<simulated::SimRun>(*scenario_);
    check_result = run_->run(seed);
  }
  std::vector<Event> all(Kind kind) const {
    std::vector<Event> found;
    for (const Event& event : run_->history().events) {
      if (event.kind == kind) found.push_back(event);
    }
    return found;
  }
  std::size_t count(Kind kind) const { return all(kind).size(); }

  check::CheckResult check_result;

 private:
  std::unique_ptr<model::Scenario> scenario_;
  std::unique_ptr<simulated::SimRun> run_;
};

const std::string kTwo = R"("clients": {
    "A": [ { "acquire": "k" }, { "work": "1s" }, { "release": "k" } ],
    "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "20s" }, { "work": "1s" },
           { "release": "k" } ] })";

// A's write is delayed by 15 s, and A crashes at 2 s. The write must still arrive between B's two
// writes, as it does on a real network.
TEST(SimRun, DelayedFirstWriteSurvivesClientCrash) {
  for (const std::string fault :
       {R"({ "delay": ["A", "guarded"], "by": "15s", )",
        R"({ "partition": ["A", "guarded"], "mode": "hold", "for": "15s", )"}) {
    const OneRun run(R"("clients": {
        "A": [ { "acquire": "k" }, { "write": "stock" }, { "work": "20s" } ],
        "B": [ { "sleep": "1s" }, { "acquire": "k", "wait": "60s" }, { "write": "stock" },
               { "work": "20s" }, { "write": "stock" }, { "release": "k" } ] },
        "faults": [ )" +
                     fault + R"("direction": "to_server", "at": "0s" },
                    { "crash": "A", "at": "2s" } ])");
    EXPECT_EQ(run.check_result[Check::stale_write].state, State::violated) << fault;
  }
}

// Data that n1 sent before its crash reaches n1r if the partition heals before the promotion.
TEST(SimRun, CrashedMastersDataArrivesAfterHeal) {
  for (const bool freed : {true, false}) {
    const OneRun run(std::string(R"("clients": {
        "A": [ { "sleep": "1s" }, { "acquire": "k" }, { "work": "1800ms" }, { "release": "k" } ],
        "B": [ { "sleep": "2500ms" }, { "acquire": "k", "wait": "9s" }, { "release": "k" } ] },
        "faults": [ { "partition": ["n1", "n1r"], "mode": "buffer", "at": "500ms" )") +
                         (freed ? R"(, "for": "1500ms")" : "") + R"( },
                    { "crash": "n1", "at": "1500ms" }, { "promote": "n1r", "at": "2200ms" } ])",
                     kLock, R"({}, "n1r": { "replica_of": "n1" })");
    EXPECT_EQ(run.check_result[Check::key_lost].state, freed ? State::held : State::violated);
  }
}

// The parser rejects acquire_all with a protocol file. Bypassing it fails a check during the run.
TEST(SimRunDeathTest, FailedCheckPrintsSeed) {
  const std::string text = R"({ "holdfast": 1, "name": "small", "description": "x",
    "servers": { "n1": {} }, "lock": { "ttl": "3s" },
    "guarded": { "data": {} }, "clients": { "A": [ { "acquire": "k" }, { "write": "data" } ] } })";
  auto invalid = std::get<model::Scenario>(model::parse_text(text, "small.json"));
  invalid.clients.at(0).steps.at(1).target = "undeclared";
  simulated::SimRun run(invalid);
  EXPECT_DEATH(run.run(4711), "had seed 4711;");
}

TEST(SimRun, WaitsForRestartedClient) {
  const OneRun run(R"("clients": { "A": [ { "sleep": "5s" }, { "acquire": "k" }, { "work": "5s" },
      { "release": "k" } ] },
      "faults": [ { "crash": "A", "at": "1s", "restart_after": "1s" } ])");
  EXPECT_EQ(run.count(Kind::client_done), 1U);
  EXPECT_EQ(run.count(Kind::release_returned), 1U);
  EXPECT_EQ(run.all(Kind::run_ended).at(0).run_end(), history::RunEnd::clients_done);
}

TEST(SimRun, LinkIsImpairedUntilDelayedMessagesArrive) {
  const OneRun run(kTwo + R"(, "faults": [ { "delay": ["B", "n1"], "by": "900ms", "at": "400ms",
      "direction": "to_server", "for": "500ms" } ])");
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 2U);
  EXPECT_FALSE(impaired[1].impaired());
  EXPECT_EQ(impaired[1].at - impaired[0].at, 1'400'000'000);
  EXPECT_EQ(run.check_result.verdict, RunVerdict::no_violation);
}

// Each fsync exceeds the request timeout, so the lock cannot be expected to make progress.
TEST(SimRun, SlowDiskDoesNotViolateProgress) {
  const OneRun run(kTwo + R"(, "faults": [ { "slow_fsync": "n1", "by": "400ms", "at": "400ms",
      "for": "5s" } ])",
                   kLock, R"({ "persistence": "aof_always" })");
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 2U);
  EXPECT_EQ(impaired[1].at - impaired[0].at, 5'400'000'000);
  EXPECT_NE(run.check_result[Check::progress].state, State::violated);
}

TEST(SimRun, DropReplyWithoutTrafficIsVacuous) {
  for (const bool dropped : {true, false}) {
    const std::string at = dropped ? "0s" : "50s";
    const OneRun run(kTwo + R"(, "faults": [ { "drop_reply": ["A", "n1"], "at": ")" + at +
                     R"(" } ])");
    EXPECT_EQ(run.count(Kind::fault_fired), 1U);
    EXPECT_EQ(run.count(Kind::fault_verified), dropped ? 1U : 0U);
    EXPECT_EQ(run.check_result.vacuous_reason.empty(), dropped) << run.check_result.vacuous_reason;
  }
}

TEST(SimRun, ResetWithoutConnectionIsVacuous) {
  for (const bool connected : {true, false}) {
    const std::string at = connected ? "600ms" : "100ms";
    const OneRun run(kTwo + R"(, "faults": [ { "reset": ["B", "n1"], "at": ")" + at + R"(" } ])");
    EXPECT_EQ(run.count(Kind::fault_verified), connected ? 1U : 0U);
    EXPECT_EQ(run.count(Kind::connection_lost), connected ? 1U : 0U);
    EXPECT_EQ(run.check_result.verdict, connected ? RunVerdict::no_violation : RunVerdict::vacuous);
  }
}

TEST(SimRun, RecordsInitialClockSkew) {
  const OneRun straight(kTwo);
  EXPECT_EQ(straight.count(Kind::clock_rate) + straight.count(Kind::clock_stepped), 0U);
  const OneRun skewed(kTwo, kLock, R"({ "clock": { "offset": "-3s", "rate_ppm": 900 } })");
  ASSERT_EQ(skewed.count(Kind::clock_rate), 1U);
  EXPECT_EQ(skewed.all(Kind::clock_rate)[0].drift_ppm(), 900);
  EXPECT_EQ(skewed.all(Kind::clock_rate)[0].at, 0);
  EXPECT_EQ(skewed.all(Kind::clock_stepped).at(0).clock_step(), -3'000'000'000);
}

TEST(SimRun, ReplicationResumesAfterHeal) {
  for (const bool hold : {true, false}) {
    const std::string mode = hold ? "hold" : "refuse";
    const OneRun run(kTwo + R"(, "faults": [ { "partition": ["n1", "n1r"], "mode": ")" + mode +
                         R"(", "at": "400ms", "for": "100ms" } ])",
                     kLock, R"({}, "n1r": { "replica_of": "n1" })");
    const auto resumed = run.all(Kind::replication_resumed);
    ASSERT_EQ(resumed.size(), 1U);
    EXPECT_EQ(resumed[0].at == 500'000'000, hold);
    EXPECT_LE(resumed[0].at, 1'520'000'000);
  }
}

// Replication is already established when a run starts.
TEST(SimRun, MinReplicasIsSatisfiedFromStart) {
  const std::string replica = R"({ "replica_of": "n1" })";
  const OneRun run(
      kTwo, kLock,
      R"({ "min_replicas_to_write": 2 }, "n1r": )" + replica + R"(, "n1s": )" + replica);
  const auto set = run.all(Kind::key_set);
  ASSERT_FALSE(set.empty());
  EXPECT_LT(set[0].at, 100'000'000);
  EXPECT_EQ(run.check_result.verdict, RunVerdict::no_violation);
}

const std::string kNeedsItsReplica =
    R"({ "min_replicas_to_write": 1, "min_replicas_max_lag": "1s" },
    "n1r": { "replica_of": "n1" })";

// The only replica crashes while A holds the lock. The master then rejects all writes of A and B.
TEST(SimRun, NoReplicasErrorsAreADesignLimit) {
  const OneRun run(kTwo + R"(, "faults": [ { "crash": "n1r", "at": "500ms" } ])", kLock,
                   kNeedsItsReplica);
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 1U);
  EXPECT_TRUE(impaired[0].impaired());
  EXPECT_EQ(run.count(Kind::key_deleted), 0U);
  EXPECT_EQ(run.check_result[Check::progress].findings.at(0).excuse, check::Excuse::unreachable);
  EXPECT_EQ(std::ranges::count(run.check_result.statuses, State::violated, &check::Status::state),
            1);
}

// The replica resumes at 6.5 s. The master notices within a second, even without client writes.
TEST(SimRun, ImpairmentEndsWhenReplicaReturns) {
  const OneRun run(R"("clients": {
      "A": [ { "acquire": "k" }, { "work": "2500ms" }, { "release": "k" }, { "sleep": "9s" } ] },
      "faults": [ { "pause": "n1r", "at": "500ms", "for": "6s" } ])",
                   kLock, kNeedsItsReplica);
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 2U);
  EXPECT_FALSE(impaired[1].impaired());
  EXPECT_GT(impaired[1].at, 6'500'000'000);
  EXPECT_LE(impaired[1].at, 8'000'000'000);
}

// SETNX executes, and then a partition prevents the client from sending EXPIRE.
TEST(SimRun, KeyWithoutTtlLeaksDespitePartition) {
  const std::string lock = R"("lock": { "nodes": ["n1"], "ttl": "3s", "request_timeout": "100ms",
    "retry": "200ms", "protocol": { "holdfast-protocol": 1, "name": "setnx-expire", "lease": "3s",
      "claim": "until_lost",
      "acquire": [ { "send": ["SETNX", "$key", "$token"], "expect": 1 },
                   { "send": ["EXPIRE", "$key", "$lease_s"], "expect": 1 } ],
      "release": [ { "send": ["DEL", "$key"] } ] } })";
  const OneRun run(R"("clients": { "A": [ { "acquire": "k" } ],
      "B": [ { "sleep": "20s" } ] },
      "faults": [ { "partition": ["A", "n1"], "mode": "refuse",
                    "on": { "client": "A", "point": "protocol_step" } } ])",
                   lock);
  EXPECT_EQ(run.check_result[Check::key_left_behind].state, State::violated);
}

// A finishes at 1 s and B shortly after 2 s.
TEST(SimRun, FaultOnFinishedClientIsVacuous) {
  for (const std::string fault : {R"({ "pause": "A", "for": "1s", )", R"({ "crash": "A", )",
                                  R"({ "partition": ["A", "n1"], )"}) {
    for (const std::string at : {"700ms", "1500ms"}) {
      const OneRun run(kTwo + R"(, "faults": [ )" + fault + R"("at": ")" + at + R"(" } ])");
      EXPECT_EQ(run.count(Kind::fault_verified), at == "700ms" ? 1U : 0U) << fault;
      EXPECT_EQ(run.check_result.vacuous_reason.empty(), at == "700ms") << fault;
    }
  }
}

TEST(SimRun, FaultAfterAllClientsFinishIsVacuous) {
  const OneRun run(kTwo + R"(, "faults": [ { "clock": "n1", "step": "60m", "at": "30s" } ])");
  EXPECT_EQ(run.check_result.verdict, RunVerdict::vacuous);
  EXPECT_NE(run.check_result.vacuous_reason.find(
                "injected at 30.000 s, after the last client was done at 2."),
            std::string::npos)
      << run.check_result.vacuous_reason;
}

TEST(SimRun, FlushOfEmptyServerIsVacuous) {
  for (const bool keys : {true, false}) {
    const std::string at = keys ? "500ms" : "0s";
    const OneRun run(kTwo + R"(, "faults": [ { "flush": "n1", "at": ")" + at + R"(" } ])");
    EXPECT_EQ(run.count(Kind::fault_verified), keys ? 1U : 0U);
  }
}

// The server's clock jumps back an hour, which extends the crashed holder's key by an hour.
TEST(SimRun, KeyThatOutlastsAClockStepBackIsADesignLimit) {
  const OneRun run(R"("clients": { "A": [ { "acquire": "k" }, { "work": "5s" } ],
      "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "40s" } ] },
      "faults": [ { "crash": "A", "at": "1100ms" },
                  { "clock": "n1", "step": "-60m", "at": "1s" } ])");
  EXPECT_EQ(run.check_result[Check::progress].findings.at(0).excuse, check::Excuse::server_clock);
  EXPECT_EQ(run.check_result[Check::key_left_behind].state, State::not_checked);
}

// The thread is paused when it calls release at 1 s, so the key stays until it expires.
TEST(SimRun, FailpointPausesThreadBeforeItSends) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    const OneRun run(R"("clients": { "A": [ { "acquire": "k" }, { "work": "1s" },
                                            { "release": "k" } ] },
        "faults": [ { "pause": "A", "thread": "caller", "for": "5s",
                      "on": { "client": "A", "point": "before_release" } } ])",
                     kLock, "{}", seed);
    EXPECT_EQ(run.count(Kind::key_deleted), 0U) << seed;
    EXPECT_EQ(run.count(Kind::key_expired), 1U) << seed;
  }
}

}  // namespace
}  // namespace holdfast::simulated
