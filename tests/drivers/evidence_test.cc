// Tests that a driver's lock is judged by the commands that it sends, whatever it reveals.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/search/search.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/lockcore/random/correct_locks.h"
#include "tests/scenarios/worlds/common/encoded_locks.h"

namespace holdfast {
namespace {

using check::Check;
using check::State;
using nlohmann::json;
using Names = std::set<std::string_view>;

const std::string kFixtures = HOLDFAST_SOURCE_DIR "/tests/fixtures/";

check::CheckResult run_once(const std::string& text, const std::string& file,
                            const std::map<std::string, std::string>& set = {}) {
  model::allow_exec();
  const auto parsed = model::parse_text(text, kFixtures + file, set);
  if (const auto* errors = std::get_if<1>(&parsed)) ADD_FAILURE() << errors->front().text();
  return simulated::SimRun(std::get<0>(parsed)).run(1);
}

check::CheckResult run_once(const json& scenario) {
  return run_once(scenario.dump(), "locks/x.json");
}

Names violated_in(const check::CheckResult& result) {
  Names names;
  for (const auto& check : check::all_checks()) {
    if (result[check.id].state == State::violated) names.insert(check.name);
  }
  return names;
}

// Returns the scenario of encoded_lock() with a driver that sends the protocol's commands.
json as_driver(json scenario, const test::Encoding& encoding = {}) {
  const json protocol = scenario["lock"]["protocol"];
  scenario["lock"] = {{"driver", "scripted.py"}, {"ttl", "2s"}, {"retry", "100ms"}};
  scenario["lock"]["options"] = {{"key", encoding.key},
                                 {"database", encoding.database},
                                 {"acquire", protocol["acquire"][1]["script"]},
                                 {"release", protocol["release"][1]["script"]}};
  return scenario;
}

json correct_driver(const json& options) {
  json scenario = as_driver(test::encoded_lock({"no-fault", {}}, {}));
  scenario["lock"]["options"].update(options);
  return scenario;
}

TEST(Evidence, ProtocolAndDriverGetTheSameVerdictsWithAnyToken) {
  for (const test::LockCase& lock : test::kLockCases) {
    for (const test::DataType& type : test::kDataTypes) {
      const test::Encoding encoding{type, "$key", "redis.sha1hex(KEYS[1])", "ARGV[1]", 5};
      const json scenario = test::encoded_lock(lock, encoding);
      const check::CheckResult protocol = run_once(scenario);

      for (const char* token : {"shown", "hidden", "binary"}) {
        json variant = as_driver(scenario, encoding);
        variant["lock"]["options"]["token"] = token;
        const check::CheckResult driver = run_once(variant);
        for (const auto& check : check::all_checks()) {
          // A protocol cannot crash, and Holdfast itself paces its requests.
          if (check.id == Check::library_crash) continue;
          if (check.id == Check::busy_loop) continue;
          EXPECT_EQ(driver[check.id].state, protocol[check.id].state)
              << check.name << " " << driver[check.id].why << " in " << variant;
        }
      }
    }
  }
}

TEST(Evidence, CorrectedVersionsOfTheRegressionsPass) {
  const auto corrected = [](const std::string& name) {
    const std::string file = "scenarios/drivers/" + name + ".json";
    return violated_in(run_once(model::read_text_file(kFixtures + file).value(), file,
                                {{"/lock/options/fixed", "true"}}));
  };
  EXPECT_EQ(corrected("gives-up-early"), Names());
  EXPECT_EQ(corrected("waiter-oversleeps"), Names());
  EXPECT_EQ(corrected("renewal-recreates-key"),
            Names({"mutual-exclusion", "lease-exclusion", "key-lost"}));
}

TEST(Evidence, LockThatBlocksWithoutATimeLimitHasNoBug) {
  model::allow_exec();
  const auto subject = std::get<plan::Subject>(plan::parse_subject(
      R"({ "servers": { "n1": {} },
           "lock": { "driver": "waiter-oversleeps.py", "ttl": "2s",
                     "options": { "fixed": true } } })",
      kFixtures + "locks/regressions/x.json"));
  const auto result = search::search(subject, {.filter = {.max_faults = 0}, .runs = 40});
  for (const auto& [group, example] : result.examples)
    EXPECT_FALSE(group.starts_with("bug-")) << group;
}

TEST(Evidence, WatchdogThatSurvivesTheReleaseIsAZombie) {
  for (const bool keeps_renewing : {false, true}) {
    json scenario = correct_driver({{"claim", "until_lost"},
                                    {"token", "hidden"},
                                    {"renew", "redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])"},
                                    {"keeps_renewing", keeps_renewing}});
    scenario["lock"]["watchdog"] = true;
    scenario["clients"] = json::parse(
        R"({"A": [{"acquire": "job"}, {"work": "1s"}, {"release": "job"}, {"sleep": "3s"}]})");
    EXPECT_EQ(run_once(scenario)[Check::zombie_renewal].state,
              keeps_renewing ? State::violated : State::held);
  }
}

TEST(Evidence, WatchdogMustReportAnEvictedKey) {
  for (const bool checks : {true, false}) {
    const std::string renew = "redis.call('PEXPIRE', KEYS[1], ARGV[2])";
    json scenario =
        correct_driver({{"claim", "until_lost"}, {"renew", checks ? "return " + renew : renew}});
    scenario["lock"]["watchdog"] = true;
    scenario["clients"] = json::parse(R"({"A": [{"acquire": "job"}, {"work": "5s"}]})");
    scenario["faults"] = json::parse(R"([{"evict": "n1", "key": "job", "at": "1s"}])");
    EXPECT_EQ(run_once(scenario)[Check::loss_notification].state,
              checks ? State::held : State::violated);
  }
}

TEST(Evidence, AcquireOfAnUnusedLockMustSucceed) {
  for (const bool remembers_lock : {false, true}) {
    json scenario = correct_driver({{"remembers_lock", remembers_lock}});
    scenario["clients"] = json::parse(
        R"({"A": [{"repeat": 2,
                   "steps": [{"acquire": "job"}, {"release": "job"}, {"sleep": "1s"}]}]})");
    EXPECT_EQ(violated_in(run_once(scenario)), remembers_lock ? Names({"progress"}) : Names());
  }
}

TEST(Evidence, KeylessLockIsNotJudgedByKeys) {
  const auto result = run_once(correct_driver({{"keyless", true}, {"release", "return 1"}}));
  EXPECT_EQ(result[Check::key_left_behind].why, "the driver declares that its lock has no key");
  EXPECT_EQ(result[Check::progress].state, State::held);
}

TEST(Evidence, UnknownWaitDeclarationIsRejected) {
  EXPECT_THROW(run_once(correct_driver({{"wait", "sometimes"}})), external::Failure);
}

TEST(Evidence, DroppedHandshakeReplyHasNoEffect) {
  for (const auto& [at, verdict] : {std::pair("0s", check::RunVerdict::vacuous),
                                    std::pair("500ms", check::RunVerdict::no_violation)}) {
    json scenario = correct_driver({{"database", 1}});  // The handshake includes SELECT.
    scenario["clients"]["A"][0]["wait"] = "1s";
    scenario["faults"] = json::array({{{"drop_reply", json::array({"A", "n1"})}, {"at", at}}});
    EXPECT_EQ(run_once(scenario).verdict, verdict) << at;
  }
}

TEST(Evidence, GeneratedEvictionHitsAHashedKey) {
  model::allow_exec();
  const std::string file = kFixtures + "locks/planted/ok-js-watchdog-sha1.json";
  const auto subject =
      std::get<plan::Subject>(plan::parse_subject(model::read_text_file(file).value(), file));
  const auto result = search::search(subject, {.filter = {.kinds = {"evict"}}, .runs = 30});
  EXPECT_TRUE(result.examples.contains("limit-eviction"));
}

TEST(Evidence, NoFaultMakesTheCheckerAccuseACorrectDriver) {
  model::allow_exec();
  for (const std::string& file : model::json_files(kFixtures + "locks/planted")) {
    if (file.find("/ok-") == file.npos) continue;
    for (const random::Violation& violation : random::run_correct_lock(file, 1, 25).violations) {
      ADD_FAILURE() << check::name(violation.check) << " in " << violation.file;
    }
  }
}

}  // namespace
}  // namespace holdfast
