// The behaviour that the scheduler must have with every injector. Each test checks both what a
// client observes and what the history records. The fixture fires the timers, so no test sleeps.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "reports/history/kind_names.h"
#include "scenarios/src/faults/fault_scheduler.h"
#include "scenarios/src/model/fault_kinds.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/common/history_setup.h"
#include "tests/scenarios/faults/backends.h"

namespace holdfast::faults::test {
namespace {

using namespace std::chrono_literals;
using history::Kind;

class InjectorContract : public testing::TestWithParam<history::World>, public FaultHost {
 protected:
  void start(const std::string& faults) {
    const std::string text = R"({ "holdfast": 1, "name": "contract", "description": "x",
      "servers": { "n1": {}, "n1r": { "replica_of": "n1" } },
      "lock": { "nodes": ["n1"], "ttl": "10s" },
      "clients": { "A": [ { "acquire": "lock" } ] }, "faults": [)";
    scenario_ = std::get<model::Scenario>(model::parse_text(text + faults + "]}", "test"));
    worlds::init_history(scenario_, GetParam(), names_);
    if (GetParam() == history::World::sim)
      backend_ = std::make_unique<SimBackend>(scenario_, names_);
    if (GetParam() == history::World::live)
      backend_ = std::make_unique<LiveBackend>(scenario_, names_);
    scheduler_.emplace(scenario_, names_, backend_->injector(), *this);
    scheduler_->start(now_, 1);
  }

  // Runs the timers up to `time`. Returns the node and link events since the previous call.
  std::string run_until(Duration time) {
    while (!timers_.empty() && timers_.begin()->first <= Instant(time)) {
      const auto timer = timers_.extract(timers_.begin());
      now_ = timer.key();
      timer.mapped().run(timer.mapped().self, timer.mapped().argument);
    }
    return std::exchange(events_, "");
  }
  std::string call(const Command& command) { return backend_->call(command, 10s); }
  bool is_silent() { return backend_->call({"PING"}, 100ms) == kNoReply; }

  Instant now() override { return now_; }
  void set_timer(Instant at, sim::Action action) override { timers_.emplace(at, action); }
  void fault_scheduled() override { ++pending_; }
  void fault_completed() override { --pending_; }
  void record(const history::Event& event, Instant, std::string_view) override {
    last_[event.kind] = event;
    if (event.node == 0 || event.is(Kind::fault_fired, Kind::fault_ended, Kind::data_restored))
      return;
    if (!events_.empty()) events_ += ", ";
    events_ += std::string(history::kind_name(event.kind)) + " " + names_.nodes[event.node];
  }
  void TearDown() override { EXPECT_EQ(pending_, 0); }

  Instant now_{};
  int pending_ = 0;
  std::multimap<Instant, sim::Action> timers_;
  std::string events_;
  std::map<Kind, history::Event> last_;
  model::Scenario scenario_;
  history::History names_;
  std::unique_ptr<Backend> backend_;
  std::optional<FaultScheduler> scheduler_;
};

TEST_P(InjectorContract, RestartAfterStartsACrashedServer) {
  start(R"({ "crash": "n1", "at": "1s", "restart_after": "1s" })");
  EXPECT_EQ(run_until(1s), "node_crashed n1");
  EXPECT_TRUE(last_.contains(Kind::fault_verified));
  EXPECT_TRUE(is_silent());
  EXPECT_EQ(run_until(2s), "node_started n1");
  EXPECT_EQ(call({"PING"}), "PONG");
}

TEST_P(InjectorContract, RestartAfterIsSkippedIfTheServerWasAlreadyRestarted) {
  start(R"({ "crash": "n1", "at": "1s", "restart_after": "3s" }, { "restart": "n1", "at": "2s" })");
  EXPECT_EQ(run_until(2s), "node_crashed n1, node_started n1");
  EXPECT_EQ(call({"SET", "k", "v"}), "OK");
  EXPECT_EQ(run_until(5s), "");
  EXPECT_EQ(call({"GET", "k"}), "v");
}

TEST_P(InjectorContract, RestartingARunningServerRecordsACrash) {
  start(R"({ "restart": "n1", "at": "1s" })");
  const std::string script = call({"SCRIPT", "LOAD", "return 1"});
  EXPECT_EQ(run_until(1s), "node_crashed n1, node_started n1");
  EXPECT_EQ(last_.at(Kind::node_started).incarnation(), 2);
  EXPECT_TRUE(call({"EVALSHA", script, "0"}).starts_with("NOSCRIPT"));
}

TEST_P(InjectorContract, FaultsOnACrashedServerHaveNoEffect) {
  start(R"({ "crash": "n1", "at": "1s" }, { "crash": "n1", "at": "2s" },
           { "pause": "n1", "at": "3s", "for": "1s" }, { "flush": "n1", "at": "5s" })");
  EXPECT_EQ(run_until(5s), "node_crashed n1");
  EXPECT_EQ(last_.at(Kind::fault_fired).fault_number(), 4);
  EXPECT_EQ(last_.at(Kind::fault_verified).fault_number(), 1);
}

TEST_P(InjectorContract, ServerResumesWhenTheLastPauseEnds) {
  start(
      R"({ "pause": "n1", "at": "1s", "for": "2s" }, { "pause": "n1", "at": "2s", "for": "2s" })");
  EXPECT_EQ(run_until(3s), "node_paused n1");
  EXPECT_TRUE(is_silent());
  EXPECT_EQ(run_until(4s), "node_resumed n1");
  EXPECT_EQ(call({"PING"}), "PONG");
}

TEST_P(InjectorContract, RestartCancelsAPause) {
  start(R"({ "pause": "n1", "at": "1s", "for": "3s" }, { "restart": "n1", "at": "2s" })");
  EXPECT_EQ(run_until(2s), "node_paused n1, node_crashed n1, node_started n1");
  EXPECT_EQ(call({"PING"}), "PONG");
  EXPECT_EQ(run_until(4s), "");
}

TEST_P(InjectorContract, LinkHealsWhenTheLastPartitionEnds) {
  start(R"({ "partition": ["A", "n1"], "mode": "refuse", "at": "1s", "for": "2s" },
           { "partition": ["A", "n1"], "mode": "buffer", "at": "2s", "for": "2s" })");
  EXPECT_EQ(run_until(1s), "link_down n1");
  EXPECT_TRUE(is_silent());
  EXPECT_EQ(run_until(3s), "link_down n1");
  EXPECT_TRUE(is_silent());
  EXPECT_EQ(run_until(4s), "link_up n1");
  EXPECT_EQ(call({"PING"}), "PONG");
}

TEST_P(InjectorContract, LongestDelayAppliesAndIsRecordedUntilItHasDrained) {
  start(R"({ "delay": ["A", "n1"], "by": "20s", "at": "1s", "for": "3s" },
           { "delay": ["A", "n1"], "by": "1ms", "at": "2s", "for": "500ms" })");
  run_until(3s);
  EXPECT_TRUE(is_silent());
  EXPECT_EQ(run_until(23s), "");
  EXPECT_EQ(call({"PING"}), "PONG");
  EXPECT_EQ(run_until(24s), "node_impaired n1");
  EXPECT_FALSE(last_.at(Kind::node_impaired).impaired());
}

TEST_P(InjectorContract, ClockReturnsToThePreviousRate) {
  start(R"({ "clock": "n1", "rate_ppm": 500, "at": "1s", "for": "3s" },
           { "clock": "n1", "freeze": true, "at": "2s", "for": "1s" })");
  Duration time{};
  for (const int ppm : {500, -1'000'000, 500, 0}) {
    EXPECT_EQ(run_until(time += 1s), "clock_rate n1");
    EXPECT_EQ(last_.at(Kind::clock_rate).drift_ppm(), ppm);
  }
}

TEST_P(InjectorContract, PromotingAPartitionedReplicaLosesWrites) {
  start(R"({ "partition": ["n1", "n1r"], "at": "1s" }, { "promote": "n1r", "at": "2s" })");
  EXPECT_EQ(run_until(1s), "replication_held n1r");
  EXPECT_EQ(call({"SET", "k", "a", "NX"}), "OK");
  EXPECT_EQ(run_until(2s), "node_promoted n1r, master_changed n1r");
  EXPECT_EQ(call({"SET", "k", "b", "NX"}), "OK");
}

TEST_P(InjectorContract, EndOfASplitLeavesAnotherPartition) {
  start(R"({ "partition": [["n1r"], ["n1"]], "at": "1s", "for": "2s" },
           { "partition": ["n1r", "n1"], "direction": "to_client", "at": "2s" },
           { "promote": "n1r", "at": "4s" })");
  EXPECT_EQ(run_until(1s), "hosts_separated n1, replication_held n1r");
  EXPECT_EQ(run_until(3s), "replication_held n1r");
  EXPECT_EQ(call({"SET", "k", "a", "NX"}), "OK");
  run_until(4s);
  EXPECT_EQ(call({"SET", "k", "b", "NX"}), "OK");
}

TEST_P(InjectorContract, LinkFaultsStayWithTheOldMaster) {
  start(
      R"({ "partition": ["A", "n1"], "at": "1s" }, { "delay": ["A", "n1"], "by": "1m", "at": "1s" },
           { "partition": ["A", "n1"], "mode": "refuse", "at": "1s" },
           { "drop_reply": ["A", "n1"], "at": "1s" }, { "promote": "n1r", "at": "2s" })");
  run_until(2s);
  EXPECT_EQ(call({"PING"}), "PONG");
}

TEST_P(InjectorContract, LinkFaultsOnAReplicaApplyOnceItIsPromoted) {
  start(
      R"({ "partition": ["A", "n1r"], "at": "1s", "for": "2s" },
           { "promote": "n1r", "at": "2s" })");
  run_until(1s);
  EXPECT_EQ(call({"PING"}), "PONG");
  run_until(2s);
  EXPECT_TRUE(is_silent());
  run_until(3s);
  EXPECT_EQ(call({"PING"}), "PONG");
}

TEST_P(InjectorContract, ServerRestartsInItsLastRole) {
  start(R"({ "restart": "n1r", "at": "1s" }, { "promote": "n1r", "at": "2s" },
           { "restart": "n1r", "at": "3s" }, { "partition": ["n1", "n1r"], "at": "4s" },
           { "restart": "n1r", "replica_of": "n1", "at": "5s" },
           { "restart": "n1r", "at": "6s" })");
  run_until(1s);
  EXPECT_EQ(run_until(2s), "node_promoted n1r, master_changed n1r");
  run_until(3s);
  EXPECT_EQ(call({"SET", "k", "v"}), "OK");
  run_until(6s);
  EXPECT_TRUE(call({"SET", "k", "v"}).starts_with("READONLY"));
}

TEST_P(InjectorContract, PausedServerGetsCommandsWhenItResumes) {
  start(R"({ "pause": "n1", "at": "1s", "for": "2s" }, { "evict": "n1", "key": "k", "at": "2s" },
           { "clock": "n1", "step": "1s", "at": "2s" },
           { "pause": "n1r", "at": "4s", "for": "2s" }, { "promote": "n1r", "at": "5s" })");
  EXPECT_EQ(call({"SET", "k", "v"}), "OK");
  run_until(2s);
  EXPECT_TRUE(is_silent());
  run_until(4s);
  EXPECT_EQ(call({"SET", "k", "a", "NX"}), "OK");
  EXPECT_EQ(run_until(5s), "");
  EXPECT_EQ(run_until(6s), "node_resumed n1r, node_promoted n1r, master_changed n1r");
  EXPECT_EQ(call({"GET", "k"}), "a") << "the replica must first read its master's stream";
  EXPECT_EQ(call({"SET", "k", "b"}), "OK");
}

TEST_P(InjectorContract, ClockOfACrashedServerCanJump) {
  start(R"({ "crash": "n1", "at": "1s", "restart_after": "2s" },
           { "clock": "n1", "step": "2h", "at": "2s" })");
  const Command time{"EVAL", "return redis.call('TIME')[1]", "0"};
  const std::int64_t before = std::stoll(call(time));
  EXPECT_EQ(run_until(3s), "node_crashed n1, clock_stepped n1, node_started n1");
  EXPECT_GE(std::stoll(call(time)), before + 7200);
}

struct KindCase {
  std::string arguments;              // The fault's JSON after its name.
  std::optional<std::string> events;  // Absent if they depend on open connections.
  std::string value;                  // The reply to GET afterwards. The key held "v".
};

// Guards against one kind being handled as another, and against a new kind without a case here.
TEST_P(InjectorContract, EveryKindHasItsOwnEffectOrIsSkipped) {
  const std::map<std::string_view, KindCase> cases{
      {"pause", {R"("n1", "for": "1ms")", "node_paused n1, node_resumed n1", "v"}},
      {"crash", {R"("n1r")", "node_crashed n1r", "v"}},
      {"restart", {R"("n1r", "replica_of": "n1")", "node_started n1r, node_demoted n1r", "v"}},
      {"clock", {R"("n1", "step": "2h")", "clock_stepped n1", ""}},
      {"partition", {R"(["A", "n1"], "for": "1ms")", "link_down n1, link_up n1", "v"}},
      {"reset", {R"(["A", "n1"])", std::nullopt, "v"}},
      {"delay", {R"(["A", "n1"], "by": "1ms")", "node_impaired n1", "v"}},
      {"drop_reply", {R"(["A", "n1"], "reset": true)", "node_impaired n1", kNoReply}},
      {"evict", {R"("n1", "key": "k")", "", ""}},
      {"flush", {R"("n1")", "", ""}},
      {"error", {R"("n1", "text": "OOM x", "for": "700ms")", "node_impaired n1", "OOM x"}},
      {"slow_fsync", {R"("n1", "by": "1s")", "node_impaired n1", "v"}}};
  std::string faults;
  int second = 0;
  for (const auto& kind : model::fault_kinds()) {
    // These need Sentinels or a cluster. All worlds share their code, and the catalogue runs them.
    if (kind.name() == "failover" || kind.name() == "migrate_to") continue;
    if (kind.name() == "cancel") continue;   // The run injects it, not an injector.
    if (kind.name() == "promote") continue;  // It would reroute the client, and has its own test.
    faults += (faults.empty() ? "{\"" : ",{\"") + std::string(kind.name()) +
              "\":" + cases.at(kind.name()).arguments + ",\"at\":\"" + std::to_string(++second) +
              "s\"}";
  }
  start(faults);
  for (const model::FaultSpec& fault : scenario_.faults) {
    SCOPED_TRACE(fault.describe());
    const bool supported =
        GetParam() != history::World::live || !fault.is<model::ErrorReply, model::SlowFsync>();
    EXPECT_EQ(static_cast<bool>(backend_->injector().supports(fault)), supported);
    const KindCase expected = supported ? cases.at(kind_of(fault).name()) : KindCase{"", "", "v"};
    ASSERT_EQ(call({"SET", "k", "v", "EX", "3600"}), "OK");
    const std::string events = run_until(*fault.when.at + 500ms);
    EXPECT_EQ(events, expected.events.value_or(events));
    EXPECT_EQ(call({"GET", "k"}), expected.value);
    run_until(*fault.when.at + 900ms);
  }
}

INSTANTIATE_TEST_SUITE_P(All, InjectorContract,
                         testing::Values(history::World::sim, history::World::live),
                         [](const auto& test) { return world_name(test.param); });

}  // namespace
}  // namespace holdfast::faults::test
