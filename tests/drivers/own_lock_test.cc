// Searches the kinds of locks that users write themselves.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/write/starter.h"
#include "scenarios/src/search/search.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "tests/scenarios/search/search_until.h"

namespace holdfast::search {
namespace {

// Runs reused_token.py with two contending clients. Returns the violation's group, or "".
std::string group_with(const nlohmann::json& options,
                       const std::vector<model::FaultSpec>& faults = {}) {
  model::allow_exec();
  const auto subject = std::get<plan::Subject>(plan::parse_subject(
      R"({ "servers": { "n1": {} },
        "lock": { "driver": "reused_token.py", "ttl": "2s", "retry": "100ms" },
        "clients": {
          "A": [ { "repeat": 2, "steps": [ { "acquire": "k", "wait": "9s" }, { "work": "1s" },
                                           { "release": "k" } ] } ],
          "B": [ { "sleep": "600ms" }, { "acquire": "k", "wait": "9s" }, { "work": "1500ms" },
                 { "release": "k" } ] } })",
      HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/own.json", {{"/lock/options", options.dump()}}));
  const auto scenario = subject.scenario_of({subject.workload.value(), faults}).value();
  simulated::SimRun run(scenario);
  const auto violations = engine::classify(scenario, run.history(), run.run(plan::kTrialSeed));
  return violations.empty() ? "" : violations.front().slug();
}

TEST(OwnLock, ReusedTokenIsBlamedOnlyWhenAnotherClientsKeyIsDeleted) {
  const model::FaultSpec pause{.effect = model::Pause{},
                               .target = "A",
                               .when = {.at = plan::Ms(500)},
                               .duration = plan::Ms(2'000)};
  EXPECT_EQ(group_with({{"value", "1"}}), "");
  EXPECT_EQ(group_with({{"value", "1"}}, {pause}), "bug-shared-token");
  EXPECT_EQ(group_with({{"value", "worker-{}"}}), "");
  EXPECT_EQ(group_with({{"value", "worker-{}"}}, {pause}), "limit-pause");
}

TEST(OwnLock, VerdictAfterAFlushDoesNotNeedTheToken) {
  // It precedes B's acquire, and so cannot excuse the loss of B's key.
  const model::FaultSpec flush{
      .effect = model::Flush{}, .target = "n1", .when = {.at = plan::Ms(500)}};
  for (const bool hide : {false, true}) {
    EXPECT_EQ(group_with({{"value", "worker-{}"}, {"hide_token", hide}}, {flush}),
              "limit-eviction");
    // With a shared value, the first holder's release also deletes the second holder's key.
    EXPECT_EQ(group_with({{"value", "1"}, {"hide_token", hide}}, {flush}), "bug-shared-token");
  }
}

TEST(OwnLock, ReconnectBackoffAfterAResetIsNotABug) {
  model::allow_exec();
  const auto subject = std::get<plan::Subject>(plan::parse_subject(
      R"({ "servers": { "n1": {} },
        "clients": { "A": [ { "acquire": "k", "wait": "0s" }, { "release": "k" } ] },
        "lock": { "driver": "reused_token.py", "ttl": "200ms", "retry": "100ms",
                  "options": { "value": "{}" } } })",
      HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/own.json"));
  const SearchResult result = search(subject, {.filter = {{"drop_reply"}, 1},
                                               .check = check::Check::bounded_calls,
                                               .has_random_runs = false});
  EXPECT_TRUE(result.examples.contains("weakness-no-timeout"));
  for (const auto& [key, example] : result.examples) EXPECT_FALSE(example.finding.is_bug()) << key;
}

TEST(OwnLock, SemaphoreIsCorrectWithItsOwnPermitsAndRejectedWithOthers) {
  model::allow_exec();
  const auto search_with = [](const std::string& permits) {
    const auto subject = std::get<plan::Subject>(plan::parse_subject(
        R"({ "servers": { "n1": {} }, "lock": { "driver": "two-permits.js", "ttl": "10s" } })",
        HOLDFAST_SOURCE_DIR "/tests/fixtures/locks/regressions/own.json",
        {{"/lock/permits", permits}}));
    return search(subject, {.filter = {{}, 0}, .runs = 20});
  };
  const SearchResult result = search_with("2");
  EXPECT_GT(result.totals.contended_grants, 0U);
  for (const auto& [group, example] : result.examples)
    EXPECT_FALSE(group.starts_with("bug")) << group;
  EXPECT_THROW(search_with("1"), external::Failure);
  EXPECT_THROW(search_with("3"), external::Failure);
}

TEST(OwnLock, DefaultSearchFindsTheRaceInEachStarter) {
  model::allow_exec();
  for (const char* starter : {"python/starter.py", "node/starter.js", "php/starter.php"}) {
    std::string text = model::kStarterLockFile;
    text.replace(text.find("NAME"), 4, std::string(starter) + R"(", "ttl": "5s", "retry": "200ms)");
    const auto subject = std::get<plan::Subject>(
        plan::parse_subject(text, HOLDFAST_SOURCE_DIR "/scenarios/drivers/own.json"));
    std::string key;
    search_until(
        subject, 200, [](const auto& one) { return one.slug() == "bug-deleted-by-non-owner"; },
        key);
    EXPECT_NE(key, "") << starter;
  }
}

}  // namespace
}  // namespace holdfast::search
