// Tests what the shrinker removes, and what it must keep.
#include "scenarios/src/search/shrink.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "scenarios/src/search/margins.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::search {
namespace {

// A's release deletes B's key after a pause. C, the last two faults and the odd numbers are noise.
constexpr const char* kNoisyTrial = R"({
  "clients": {
    "A": [ { "sleep": "13ms" }, { "acquire": "job" }, { "work": "517ms" }, { "release": "job" } ],
    "B": [ { "sleep": "1037ms" }, { "acquire": "job", "wait": "9123ms" }, { "work": "1777ms" },
           { "release": "job" } ],
    "C": [ { "sleep": "20s" }, { "acquire": "job" }, { "release": "job" } ] },
  "faults": [ { "pause": "A", "at": "211ms", "for": "2543ms" },
              { "clock": "n1", "rate_ppm": 3, "at": "0s" },
              { "reset": ["C", "n1"], "at": "15s" } ],
  "until": "60s" })";

plan::Subject subject_with(const std::string& protocol) {
  const std::string text =
      R"({ "servers": { "n1": {} }, "lock": { "ttl": "2s", "protocol": ")" + protocol + "\" } }";
  return std::get<plan::Subject>(plan::parse_subject(text, "subject.json"));
}

Example foreign_delete_in(const std::string& trial) {
  Example example{trial};
  example.finding.check = check::Check::non_owner_write;
  example.finding.cause = check::Cause::deleted_by_non_owner;
  example.finding.call = check::LockCall::release;
  return example;
}

Example shrink_noisy_trial(const std::string& protocol, bool stop = false) {
  return shrink(subject_with(protocol), foreign_delete_in(kNoisyTrial), [stop] { return stop; });
}

TEST(Shrinker, RemovesWhatTheViolationDoesNotNeed) {
  const Example shrunk = shrink_noisy_trial("bare-del");
  const auto trial = nlohmann::json::parse(shrunk.trial);
  EXPECT_TRUE(shrunk.complete);
  EXPECT_EQ(shrunk.finding.cause, check::Cause::deleted_by_non_owner);
  EXPECT_FALSE(trial["clients"].contains("C"));
  ASSERT_EQ(trial["faults"].size(), 1U) << shrunk.trial;
  EXPECT_TRUE(trial["faults"][0].contains("pause"));
}

TEST(Shrinker, ReplacesAFlushByAPause) {
  auto trial = nlohmann::ordered_json::parse(kNoisyTrial);
  trial["clients"]["B"][0]["sleep"] = "300ms";
  trial["faults"] = nlohmann::ordered_json::parse(R"([ { "flush": "n1", "at": "200ms" } ])");
  const Example shrunk =
      shrink(subject_with("bare-del"), foreign_delete_in(trial.dump()), [] { return false; });
  EXPECT_EQ(shrunk.trial.find("flush"), std::string::npos) << shrunk.trial;
}

TEST(Shrinker, ReplacesAPauseWithinARoundTripByALostReply) {
  Example example{R"({
    "clients": { "A": [ { "acquire": "job", "wait": "20s" }, { "release": "job" } ],
                 "Z": [ { "sleep": "30s" }, { "acquire": "job", "wait": "10s" },
                        { "release": "job" } ] },
    "faults": [ { "pause": "A", "for": "3s", "after": "700us",
                  "on": { "client": "A", "point": "acquire_sent" } } ] })"};
  const plan::Subject subject = subject_with("setnx-expire");
  const model::Scenario scenario = subject.parse(example.trial).value();
  simulated::SimRun run(scenario);
  const check::CheckResult& result = run.run(example.seed);
  example.finding = engine::classify(scenario, run, result, check::Check::progress).at(0);

  const Example shrunk = shrink(subject, example, [] { return false; });
  EXPECT_TRUE(shrunk.finding.is_bug());
  EXPECT_NE(shrunk.trial.find("drop_reply"), std::string::npos) << shrunk.trial;
}

TEST(Margins, MoveTheStartOfAFaultAndASleepBetweenTurns) {
  model::Scenario scenario = subject_with("bare-del")
                                 .parse(R"({
    "clients": { "A": [ { "acquire": "job" }, { "release": "job" }, { "sleep": "400ms" } ] },
    "faults": [ { "pause": "A", "at": "999999us", "for": "3s" } ] })")
                                 .value();
  for (const Shift& shift : shifts_of(scenario)) shift(scenario, plan::Ms(200));
  EXPECT_EQ(scenario.faults[0].when.at, plan::Ms(1200));
  EXPECT_EQ(scenario.clients[0].steps.front().duration, plan::Ms(200));
  EXPECT_EQ(scenario.clients[0].steps.back().duration, plan::Ms(600));
}

TEST(Shrinker, RoundsDurations) {
  const std::string trial = shrink_noisy_trial("bare-del").trial;
  for (const char* odd : {"517", "037", "123", "777", "211", "543"}) {
    EXPECT_EQ(trial.find(odd), std::string::npos) << trial;
  }
}

TEST(Shrinker, KeepsEachReleaseWithItsAcquire) {
  const auto trial = nlohmann::json::parse(shrink_noisy_trial("bare-del").trial);
  for (const auto& steps : trial["clients"]) {
    const auto count = [&](const char* verb) {
      return std::ranges::count_if(steps, [verb](const auto& step) { return step.contains(verb); });
    };
    EXPECT_EQ(count("acquire"), count("release")) << steps;
  }
}

TEST(Shrinker, ResultCannotBeShrunkFurther) {
  const Example once = shrink_noisy_trial("bare-del");
  const Example twice = shrink(subject_with("bare-del"), once, [] { return false; });
  EXPECT_EQ(twice.trial, once.trial);
}

TEST(Shrinker, ReturnsTheExampleItselfWhenStopped) {
  const Example shrunk = shrink_noisy_trial("bare-del", /*stop=*/true);
  EXPECT_FALSE(shrunk.complete);
  EXPECT_EQ(nlohmann::json::parse(shrunk.trial), nlohmann::json::parse(kNoisyTrial));
}

TEST(Shrinker, RejectsAnExampleWithoutItsViolation) {
  EXPECT_THROW(shrink_noisy_trial("set-nx-px"), NotReproducible);
}

}  // namespace
}  // namespace holdfast::search
