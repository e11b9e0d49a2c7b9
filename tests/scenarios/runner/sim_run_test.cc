// Runs of small scenarios: what a run waits for, and what it records of its faults.
#include "scenarios/runner/sim_run.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "scenarios/format/parse.h"

namespace holdfast::runner {
namespace {

using check::Invariant;
using check::RunVerdict;
using check::State;
using history::Event;
using history::Kind;

// Clients A and B hold the lock for a second, one after the other; `more` is the rest of the file.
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
    auto parsed = scenario::parse_text(text, "small.json");
    if (auto* errors = std::get_if<std::vector<scenario::ParseError>>(&parsed)) {
      ADD_FAILURE() << errors->front().text();
      return;
    }
    scenario_ = std::make_unique<scenario::Scenario>(std::get<scenario::Scenario>(parsed));
    run_ = std::make_unique<SimRun>(*scenario_);
    judgement = run_->run(seed);
  }
  std::vector<Event> all(Kind kind) const {
    std::vector<Event> found;
    for (const Event& event : run_->history().events) {
      if (event.kind == kind) found.push_back(event);
    }
    return found;
  }
  std::size_t count(Kind kind) const { return all(kind).size(); }

  check::Judgement judgement;

 private:
  std::unique_ptr<scenario::Scenario> scenario_;
  std::unique_ptr<SimRun> run_;
};

const std::string kTwo = R"("clients": {
    "A": [ { "acquire": "k" }, { "work": "1s" }, { "release": "k" } ],
    "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "20s" }, { "work": "1s" },
           { "release": "k" } ] })";

// A writes at once, on a link that holds or delays what is sent for 15 s, and dies at 2.0. B, in at
// 10.0, writes then and at 20.0: A's write comes in between, as it does live.
TEST(SimRun, AFirstWriteIsLateAndNotLost) {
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
    EXPECT_EQ(run.judgement[Invariant::stale_write].state, State::violated) << fault;
  }
}

// What n1 had sent before it died reaches n1r when the link is free again, long before n1r is
// promoted: A's key is there. While the link is held until then, it is not.
TEST(SimRun, WhatADeadMasterHadSentComesWhenTheLinkIsFreeAgain) {
  for (const bool freed : {true, false}) {
    const OneRun run(std::string(R"("clients": {
        "A": [ { "sleep": "1s" }, { "acquire": "k" }, { "work": "1800ms" }, { "release": "k" } ],
        "B": [ { "sleep": "2500ms" }, { "acquire": "k", "wait": "9s" }, { "release": "k" } ] },
        "faults": [ { "partition": ["n1", "n1r"], "mode": "hold", "at": "500ms" )") +
                         (freed ? R"(, "for": "1500ms")" : "") + R"( },
                    { "crash": "n1", "at": "1500ms" }, { "promote": "n1r", "at": "2200ms" } ])",
                     kLock, R"({}, "n1r": { "replica_of": "n1" })");
    EXPECT_EQ(run.judgement[Invariant::backed].state, freed ? State::held : State::violated);
  }
}

TEST(SimRun, WaitsForAClientThatCameBackAfterItsCrash) {
  const OneRun run(R"("clients": { "A": [ { "sleep": "5s" }, { "acquire": "k" }, { "work": "5s" },
      { "release": "k" } ] },
      "faults": [ { "crash": "A", "at": "1s", "restart_after": "1s" } ])");
  EXPECT_EQ(run.count(Kind::client_done), 1U);
  EXPECT_EQ(run.count(Kind::release_returned), 1U);
  EXPECT_EQ(run.all(Kind::run_ended).at(0).a, 1);
}

TEST(SimRun, ARestOfSlowMessagesKeepsTheLinkSlow) {
  const OneRun run(kTwo + R"(, "faults": [ { "delay": ["B", "n1"], "by": "900ms", "at": "400ms",
      "direction": "to_server", "for": "500ms" } ])");
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 2U);
  EXPECT_EQ(impaired[1].a, 0);
  EXPECT_EQ(impaired[1].at - impaired[0].at, 1'400'000'000);
  EXPECT_EQ(run.judgement.verdict, RunVerdict::no_violation);
}

// Each fsync takes longer than a node deadline: a server that answers nobody in time is none that
// withholds a free lock.
TEST(SimRun, AServerWithASlowDiskIsNotBlamedForProgress) {
  const OneRun run(kTwo + R"(, "faults": [ { "slow_fsync": "n1", "by": "400ms", "at": "400ms",
      "for": "5s" } ])",
                   kLock, R"({ "persistence": "aof_always" })");
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 2U);
  EXPECT_EQ(impaired[1].at - impaired[0].at, 5'400'000'000);
  EXPECT_NE(run.judgement[Invariant::progress].state, State::violated);
}

TEST(SimRun, AReplyThatWasNeverThereCannotBeDropped) {
  for (const bool dropped : {true, false}) {
    const std::string at = dropped ? "0s" : "50s";
    const OneRun run(kTwo + R"(, "faults": [ { "drop_reply": ["A", "n1"], "at": ")" + at +
                     R"(" } ])");
    EXPECT_EQ(run.count(Kind::fault_fired), 1U);
    EXPECT_EQ(run.count(Kind::fault_proved), dropped ? 1U : 0U);
    EXPECT_EQ(run.judgement.vacuous_because.empty(), dropped) << run.judgement.vacuous_because;
  }
}

TEST(SimRun, AConnectionThatWasNeverThereCannotBeReset) {
  for (const bool connected : {true, false}) {
    const std::string at = connected ? "600ms" : "100ms";
    const OneRun run(kTwo + R"(, "faults": [ { "reset": ["B", "n1"], "at": ")" + at + R"(" } ])");
    EXPECT_EQ(run.count(Kind::fault_proved), connected ? 1U : 0U);
    EXPECT_EQ(run.count(Kind::connection_lost), connected ? 1U : 0U);
    EXPECT_EQ(run.judgement.verdict, connected ? RunVerdict::no_violation : RunVerdict::vacuous);
  }
}

TEST(SimRun, AClockThatIsOffFromTheStartIsRecorded) {
  const OneRun straight(kTwo);
  EXPECT_EQ(straight.count(Kind::clock_rate) + straight.count(Kind::clock_stepped), 0U);
  const OneRun bent(kTwo, kLock, R"({ "clock": { "offset": "-3s", "rate_ppm": 900 } })");
  ASSERT_EQ(bent.count(Kind::clock_rate), 1U);
  EXPECT_EQ(bent.all(Kind::clock_rate)[0].a, 900);
  EXPECT_EQ(bent.all(Kind::clock_rate)[0].at, 0);
  EXPECT_EQ(bent.all(Kind::clock_stepped).at(0).a, -3'000'000'000);
}

TEST(SimRun, AReplicaWhoseLinkWasRefusedFollowsAgainWhenItIsBack) {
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

// The cluster has been up for long when a run begins: the master need not hear of its replicas
// first.
TEST(SimRun, AWriteAtTheVeryBeginIsNotRefusedForLackOfReplicas) {
  const std::string replica = R"({ "replica_of": "n1" })";
  const OneRun run(
      kTwo, kLock,
      R"({ "min_replicas_to_write": 2 }, "n1r": )" + replica + R"(, "n1s": )" + replica);
  const auto set = run.all(Kind::key_set);
  ASSERT_FALSE(set.empty());
  EXPECT_LT(set[0].at, 100'000'000);
  EXPECT_EQ(run.judgement.verdict, RunVerdict::no_violation);
}

const std::string kNeedsItsReplica =
    R"({ "min_replicas_to_write": 1, "min_replicas_max_lag": "1s" },
    "n1r": { "replica_of": "n1" })";

// The only replica dies while A holds the lock: its release is refused, and so is all that B tries.
TEST(SimRun, NoLockIsBlamedForWhatAMasterWithoutReplicasRefuses) {
  const OneRun run(kTwo + R"(, "faults": [ { "crash": "n1r", "at": "500ms" } ])", kLock,
                   kNeedsItsReplica);
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 1U);
  EXPECT_EQ(impaired[0].a, 1);
  EXPECT_EQ(run.count(Kind::key_deleted), 0U);
  EXPECT_EQ(run.judgement.verdict, RunVerdict::no_violation);
}

// Its replica answers again at 6.5 s. Nobody writes then; the master looks once a second.
TEST(SimRun, AMasterThatHasItsReplicasBackIsNoExcuseAnyMore) {
  const OneRun run(R"("clients": {
      "A": [ { "acquire": "k" }, { "work": "2500ms" }, { "release": "k" }, { "sleep": "9s" } ] },
      "faults": [ { "pause": "n1r", "at": "500ms", "for": "6s" } ])",
                   kLock, kNeedsItsReplica);
  const auto impaired = run.all(Kind::node_impaired);
  ASSERT_EQ(impaired.size(), 2U);
  EXPECT_EQ(impaired[1].a, 0);
  EXPECT_GT(impaired[1].at, 6'500'000'000);
  EXPECT_LE(impaired[1].at, 8'000'000'000);
}

// SETNX executed, its reply lost with the connection, nobody gets through to send EXPIRE.
TEST(SimRun, AnEternalKeyIsALeakThoughItsWriterIsCutOff) {
  const std::string lock = R"("lock": { "nodes": ["n1"], "ttl": "3s", "request_timeout": "100ms",
    "retry": "200ms", "protocol": { "holdfast-protocol": 1, "name": "setnx-expire", "lease": "3s",
      "believes": "until_release",
      "acquire": [ { "send": ["SETNX", "$key", "$token"], "expect": 1 },
                   { "send": ["EXPIRE", "$key", "$lease_s"], "expect": 1 } ],
      "release": [ { "send": ["DEL", "$key"] } ] } })";
  const OneRun run(R"("clients": { "A": [ { "acquire": "k" } ],
      "B": [ { "sleep": "20s" } ] },
      "faults": [ { "partition": ["A", "n1"], "mode": "refuse",
                    "on": { "client": "A", "point": "protocol_step" } } ])",
                   lock);
  EXPECT_EQ(run.judgement[Invariant::leak].state, State::violated);
}

// A is done at 1 s, B at 2 s and more.
TEST(SimRun, AFaultOfAClientThatIsDoneProvesNothing) {
  for (const std::string fault : {R"({ "pause": "A", "for": "1s", )", R"({ "crash": "A", )",
                                  R"({ "partition": ["A", "n1"], )"}) {
    for (const std::string at : {"700ms", "1500ms"}) {
      const OneRun run(kTwo + R"(, "faults": [ )" + fault + R"("at": ")" + at + R"(" } ])");
      EXPECT_EQ(run.count(Kind::fault_proved), at == "700ms" ? 1U : 0U) << fault;
      EXPECT_EQ(run.judgement.vacuous_because.empty(), at == "700ms") << fault;
    }
  }
}

TEST(SimRun, AFaultThatStrikesWhenAllIsOverProvesNothing) {
  const OneRun run(kTwo + R"(, "faults": [ { "clock": "n1", "step": "60m", "at": "30s" } ])");
  EXPECT_EQ(run.judgement.verdict, RunVerdict::vacuous);
  EXPECT_NE(run.judgement.vacuous_because.find(
                "struck at 30.000 s, after the last client was done at 2."),
            std::string::npos)
      << run.judgement.vacuous_because;
}

TEST(SimRun, AFlushThatRemovesNothingProvesNothing) {
  for (const bool keys : {true, false}) {
    const std::string at = keys ? "500ms" : "0s";
    const OneRun run(kTwo + R"(, "faults": [ { "flush": "n1", "at": ")" + at + R"(" } ])");
    EXPECT_EQ(run.count(Kind::fault_proved), keys ? 1U : 0U);
  }
}

// The server's clock goes back an hour: by it the dead holder's key lives on for as long.
TEST(SimRun, AWaitThatEndsBeforeItsBoundIsNotHeld) {
  const OneRun run(R"("clients": { "A": [ { "acquire": "k" }, { "work": "5s" } ],
      "B": [ { "sleep": "500ms" }, { "acquire": "k", "wait": "40s" } ] },
      "faults": [ { "crash": "A", "at": "1100ms" },
                  { "clock": "n1", "step": "-60m", "at": "1s" } ])");
  for (const Invariant invariant : {Invariant::progress, Invariant::leak}) {
    EXPECT_EQ(run.judgement[invariant].state, State::not_judged) << name(invariant);
    EXPECT_EQ(run.judgement[invariant].why.find("the bound, 3,60"), 0U)
        << run.judgement[invariant].why;
  }
}

// The release is called at 1.0 and its thread stops there: the key lives until its lease ends.
TEST(SimRun, AThreadStopsAtItsPointBeforeItSendsAnything) {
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
}  // namespace holdfast::runner
