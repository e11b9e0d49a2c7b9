// What check::Measurement says about simulated runs. The TTL is 10 s, and a waiter polls every
// 100 ms.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "reports/check/measurement.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::simulated {
namespace {

using check::DataState;

constexpr const char* kBuiltIn = R"("watchdog": false)";

// `keys` has the clients and faults, and `lock` further members of "lock".
check::Measurement measured(const std::string& keys, const std::string& lock = kBuiltIn) {
  const std::string text = fmt::format(
      R"({{ "servers": {{ "n1": {{}} }},
            "lock": {{ "ttl": "10s", "retry": "100ms", {} }}, {} }})",
      lock, keys);
  const auto result = model::parse_text(text, "measured.json");
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&result)) {
    ADD_FAILURE() << errors->front().text();
    return {};
  }
  simulated::SimRun run(std::get<model::Scenario>(result));
  return run.run(1).measured;
}

double blocked_seconds(const std::string& keys, const std::string& lock = kBuiltIn) {
  return static_cast<double>(measured(keys, lock).blocked) / 1e9;
}

// A holds the lock from 0 s to 4 s. B runs `steps` from 1 s on.
std::string behind_holder(const std::string& steps, const std::string& faults) {
  return fmt::format(R"("clients": {{
      "A": [ {{ "acquire": "job" }}, {{ "work": "4s" }}, {{ "release": "job" }} ],
      "B": [ {{ "sleep": "1s" }}, {} ] }}, "faults": [ {} ])",
                     steps, faults);
}

constexpr const char* kWaits = R"({ "acquire": "job", "wait": "60s" }, { "release": "job" })";
constexpr const char* kHolderCrashes = R"({ "crash": "A", "at": "2s" })";

TEST(BlockedTime, WaitBehindAHolderDoesNotCount) {
  EXPECT_LT(blocked_seconds(behind_holder(kWaits, "")), 0.2);
}

TEST(BlockedTime, RunsFromTheHoldersCrashToTheExpiryOfItsKey) {
  const check::Measurement crash = measured(behind_holder(kWaits, kHolderCrashes));
  EXPECT_NEAR(static_cast<double>(crash.blocked), 8.1e9, 0.1e9);
  EXPECT_EQ(crash.blocked_from, 2'000'000'000);
  EXPECT_EQ(crash.waiter, 2);
}

TEST(BlockedTime, ExcludesAFaultInProgress) {
  const std::string crash = std::string(kHolderCrashes) + ", ";
  EXPECT_NEAR(blocked_seconds(
                  behind_holder(kWaits, crash + R"({ "pause": "B", "at": "3s", "for": "5s" })")),
              3.1, 0.1);
  EXPECT_LT(blocked_seconds(behind_holder(kWaits, R"({ "partition": ["B", "n1"], "at": "2s" })")),
            0.1);
  EXPECT_LT(blocked_seconds(
                behind_holder(kWaits, R"({ "crash": "n1", "at": "2s", "restart_after": "20s" })")),
            2.5);
}

TEST(BlockedTime, ExcludesMessagesThatAFaultStillHoldsUp) {
  const char* const late_release = R"({ "delay": ["A", "n1"], "by": "1500ms",
                                        "direction": "to_server", "at": "3.9s", "for": "200ms" })";
  EXPECT_LT(blocked_seconds(behind_holder(kWaits, late_release)), 0.2);
}

TEST(BlockedTime, IncludesAFailoverUnlessTheWaiterIsCutOffFromTheNewMaster) {
  const auto seconds_with = [](const char* sides) {
    const std::string text = fmt::format(
        R"({{ "servers": {{ "n1": {{}}, "n2": {{ "replica_of": "n1" }} }}, "lock": {{}},
              "clients": {{ "B": [ {{ "sleep": "1s" }}, {} ] }},
              "faults": [ {{ "partition": {}, "mode": "refuse", "at": "500ms", "for": "20s" }},
                          {{ "promote": "n2", "at": "6s" }} ] }})",
        kWaits, sides);
    const auto scenario = std::get<model::Scenario>(model::parse_text(text, "split.json"));
    return static_cast<double>(simulated::SimRun(scenario).run(1).measured.blocked) / 1e9;
  };
  EXPECT_NEAR(seconds_with(R"([["n1"], ["B", "n2"]])"), 5.5, 0.5);
  EXPECT_LT(seconds_with(R"([["B"], ["n1", "n2"]])"), 2.5);
}

TEST(BlockedTime, CallerThatRetriesWantsTheLockFromItsFirstRefusal) {
  const auto tries = [](const char* pause) {
    return fmt::format(R"({{ "repeat": 100, "steps": [
        {{ "acquire": "job", "wait": "0s", "on_failure": "skip" }}, {{ "release": "job" }},
        {{ "sleep": "{}" }} ] }})",
                       pause);
  };
  EXPECT_NEAR(blocked_seconds(behind_holder(tries("200ms"), kHolderCrashes)), 8.1, 0.15);
  // After a long pause, only another refusal shows that the lock was blocked: here at 4 s and 7 s.
  EXPECT_NEAR(blocked_seconds(behind_holder(tries("3s"), kHolderCrashes)), 5.0, 0.1);
  EXPECT_LT(blocked_seconds(behind_holder(tries("11s"), kHolderCrashes)), 0.1);
}

TEST(BlockedTime, IsForEverOnlyIfTheLockStaysStuckBeyondAnyExpiry) {
  const std::string without_ttl = R"("protocol": "setnx-only")";
  EXPECT_EQ(measured(behind_holder(kWaits, kHolderCrashes), without_ttl).blocked, check::kForEver);

  const char* const gives_up = R"({ "acquire": "job", "wait": "5s" })";
  EXPECT_NEAR(blocked_seconds(behind_holder(gives_up, kHolderCrashes)), 4, 0.2);
}

TEST(BlockedTime, SemaphoreIsBlockedWhileAPermitIsFree) {
  const std::string clients = R"("clients": {
      "A": [ { "acquire": "job" }, { "work": "4s" }, { "release": "job" } ],
      "B": [ { "acquire": "job" }, { "work": "9s" }, { "release": "job" } ],
      "C": [ { "sleep": "1s" }, { "acquire": "job", "wait": "60s" }, { "release": "job" } ] })";
  const std::string semaphore = R"("protocol": "semaphore", "permits": 2)";
  EXPECT_LT(blocked_seconds(clients, semaphore), 0.2);
  EXPECT_NEAR(
      blocked_seconds(clients + R"(, "faults": [ { "crash": "A", "at": "2s" } ])", semaphore), 7.1,
      0.1);
}

TEST(BlockedTime, CallerOfSeveralKeysCannotUseTheFreeOne) {
  const char* const both = R"({ "acquire_all": ["a", "job"], "wait": "60s" },
                              { "release_all": ["a", "job"] })";
  EXPECT_LT(blocked_seconds(behind_holder(both, "")), 0.2);
  EXPECT_GT(blocked_seconds(behind_holder(both, kHolderCrashes)), 7.9);
}

// A is paused between its read and its write, and resumes between those of B.
std::string read_and_write(const std::string& fencing, const std::string& pause) {
  const char* const turn = R"({ "acquire": "job", "wait": "60s" }, { "read": "data" },
      { "work": "4s" }, { "write": "data" }, { "release": "job" })";
  return fmt::format(R"("guarded": {{ "data": {{ "fencing": {0} }} }},
      "clients": {{ "A": [ {1} ], "B": [ {{ "sleep": "1s" }}, {1} ] }},
      "faults": [ {{ "pause": "A", "on": {{ "client": "A", "point": "before_write" }},
                     "for": "{2}" }} ])",
                     fencing, turn, pause);
}

TEST(MeasuredData, IsSafeWithOneHolderAtATime) {
  const check::Measurement short_pause = measured(read_and_write("false", "1s"));
  EXPECT_FALSE(short_pause.two_holders);
  EXPECT_EQ(short_pause.data, DataState::safe);
}

TEST(MeasuredData, LostUpdateNeedsNoDeclaration) {
  const check::Measurement long_pause = measured(read_and_write("false", "8s"));
  EXPECT_TRUE(long_pause.two_holders);
  EXPECT_EQ(long_pause.data, DataState::damaged);
}

TEST(MeasuredData, IsProtectedOnlyIfReadsAreFencedToo) {
  const std::string fenced = R"("watchdog": false, "fencing": true)";
  EXPECT_EQ(measured(read_and_write("true", "8s"), fenced).data, DataState::fenced);
  EXPECT_EQ(measured(read_and_write(R"("writes")", "8s"), fenced).data, DataState::damaged);
}

TEST(MeasuredData, IsSafeIfNobodyGetsTheLock) {
  const char* const refused = R"("guarded": { "data": {} },
      "clients": { "A": [ { "acquire": "job", "wait": "1s" }, { "write": "data" } ] },
      "faults": [ { "crash": "n1", "at": "0s" } ])";
  EXPECT_EQ(measured(refused).data, DataState::safe);
}

TEST(MeasuredData, IsNotTestedWithoutAResource) {
  EXPECT_EQ(measured(behind_holder(kWaits, "")).data, DataState::not_tested);
}

}  // namespace
}  // namespace holdfast::simulated
