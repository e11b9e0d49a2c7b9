// Tests that the search finds the bugs of broken locks, and blames no correct one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/search/findings.h"
#include "scenarios/src/search/shrink.h"
#include "tests/scenarios/plan/example_subjects.h"
#include "tests/scenarios/search/search_until.h"

namespace holdfast::search {
namespace {

using namespace example_subjects;

std::optional<Example> first_bug(const plan::Subject& subject, std::uint64_t runs) {
  std::string group;
  const SearchResult result = search_until(subject, runs, &check::Finding::is_bug, group);
  EXPECT_EQ(result.unfinished, 0U);
  EXPECT_GT(result.totals.grants, 0U);
  if (group.empty()) return std::nullopt;
  return shrink(subject, result.examples.at(group), [] { return false; });
}

void expect_small_bug(const plan::Subject& subject) {
  const auto bug = first_bug(subject, 3'000);
  if (!bug) FAIL() << "no bug in " << subject.setup;
  EXPECT_TRUE(bug->finding.is_bug());
  EXPECT_LE(Json::parse(bug->trial)["faults"].size(), 3U) << bug->trial;
  EXPECT_LE(Json::parse(bug->trial)["clients"].size(), 3U) << bug->trial;
}

void expect_no_bug(const plan::Subject& subject, std::uint64_t runs) {
  const auto bug = first_bug(subject, runs);
  if (bug) FAIL() << bug->finding.slug() << "\n" << subject.file_text(bug->trial).plain;
}

std::string renewal(const std::string& every, const std::string& ttl = "$lease_ms") {
  return R"({ "every": ")" + every + R"(", "renew": [ { "expect": 1, "send": ["EVAL", )" +
         "\"if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end "
         "return redis.call('pexpire', KEYS[1], ARGV[2])\", \"1\", \"$key\", \"$token\", \"" +
         ttl + "\"] } ] }";
}

TEST(Swarm, FindsAndShrinksTheBugOfEveryBrokenProtocol) {
  for (const std::string& file : model::json_files(kScenarios + "protocols")) {
    const std::string name = model::stem(file);
    const bool is_correct = name == "set-nx-px" || name == "semaphore" || name == "read-write";
    if (name == "pxat-client-clock" || name == "try-lock-wall-clock") {
      const SearchResult result = search(with_protocol(name), {.filter = {{"clock"}}, .runs = 200});
      EXPECT_TRUE(result.examples.contains("weakness-wall-clock")) << name;
      continue;
    }
    if (!is_correct && name != "get-then-expire") expect_small_bug(with_protocol(name));
  }
}

TEST(Swarm, ExceedsThePermitsAndMixesTheModes) {
  const auto shared = [](const char* protocol, int permits) {
    const Json lock = {{"protocol", protocol}, {"permits", permits}, {"ttl", "2s"}};
    return example("single", {{"/lock", lock.dump()}});
  };
  expect_no_bug(shared("semaphore", 2), 200);
  expect_no_bug(shared("read-write", 1), 200);

  const Example crowd = first_bug(shared("semaphore-count-then-add", 4), 1'000).value();
  EXPECT_EQ(Json::parse(crowd.trial)["clients"].size(), 5U);
  const Example mixed = first_bug(shared("read-write-check-then-set", 1), 1'000).value();
  EXPECT_NE(mixed.trial.find(R"("mode":"read")"), std::string::npos);
}

TEST(Swarm, FindsBugsThatNoShippedProtocolHas) {
  for (const std::string& patch : std::vector<std::string>{
           renewal("3s"), renewal("700ms", "$lease_s"), R"({ "token": "constant" })",
           R"({ "acquire": [ { "send": ["SET", "$key", "$token", "NX", "EX", "$lease_ms"],
                               "expect": "OK" } ] })",
           R"({ "acquire": [ { "send": ["EXISTS", "$key"], "expect": 0 },
                             { "send": ["SET", "$key", "$token", "PX", "$lease_ms"] } ] })"}) {
    expect_small_bug(with_protocol("set-nx-px", patch));
  }
}

// contract.md explains why no caller can tell these locks from correct ones.
TEST(Swarm, MistakesBeyondTheContractAreWeaknesses) {
  const auto found = [](const plan::Subject& subject) {
    return search(subject, {.has_random_runs = false}).examples;
  };
  EXPECT_TRUE(found(with_protocol("get-then-expire")).contains("weakness-extended-by-non-owner"));
  EXPECT_TRUE(found(with_protocol("set-nx-px", R"({ "quorum": true, "check_elapsed": true })"))
                  .contains("weakness-key-left-behind"));
}

TEST(Swarm, BlamesOnlyARenewalThatIgnoresItsReply) {
  const SearchOptions options{.filter = {{"evict"}}, .runs = 100};
  const std::string bug = "bug-loss-notification hold";
  Json patch = Json::parse(renewal("700ms"));
  patch["claim"] = "deadline";
  EXPECT_FALSE(search(with_protocol("set-nx-px", patch.dump()), options).examples.contains(bug));
  patch["renew"][0].erase("expect");
  EXPECT_TRUE(search(with_protocol("set-nx-px", patch.dump()), options).examples.contains(bug));
}

TEST(Swarm, BlamesNoCorrectProtocol) {
  for (const std::string& patch : std::vector<std::string>{
           "{}", R"({ "claim": "until_lost" })", renewal("700ms"),
           R"({ "quorum": true, "check_elapsed": true, "cleanup_tries": 1 })"}) {
    expect_no_bug(with_protocol("set-nx-px", patch), 150);
  }
}

TEST(Swarm, BlamesTheLockLibraryInNoExample) {
  for (const std::string& file : model::json_files(kScenarios + "examples/locks")) {
    expect_no_bug(example(model::stem(file)), 20);
  }
}

const SearchOptions kPlannedOnly{.has_random_runs = false};

TEST(PlannedTrials, FindTheGapBetweenTwoCommandsAndNameItsSite) {
  const SearchResult broken = search(with_protocol("get-then-del"), kPlannedOnly);
  EXPECT_EQ(broken.why_incomplete(), "");
  EXPECT_EQ(broken.totals.runs, broken.planned.size());
  const auto first =
      std::ranges::find(broken.planned, "bug-deleted-by-non-owner", &PlannedRun::worst);
  ASSERT_NE(first, broken.planned.end());
  EXPECT_EQ(first->command, "release GET");
  EXPECT_EQ(first->fault, "long pause");
}

TEST(PlannedTrials, FindTheGapAlsoIfWaitersPollSeldom) {
  const plan::Subject subject = example(
      "single", {{"/lock", R"({ "protocol": "get-then-del", "ttl": "1s", "retry": "3s" })"}});
  EXPECT_TRUE(
      search(subject, kPlannedOnly).examples.contains("bug-deleted-by-non-owner release DEL"));
}

TEST(PlannedTrials, TakeEffect) {
  const SearchResult result = search(with_protocol("set-nx-px"), kPlannedOnly);
  EXPECT_GT(result.count(PlannedRun::State::tested), result.planned.size() * 4 / 5);
}

TEST(PlannedTrials, AreIncompleteIfTheBudgetEndsFirst) {
  const SearchResult result = search(with_protocol("set-nx-px"), {.runs = 5});
  EXPECT_THAT(
      result.why_incomplete(),
      testing::EndsWith("5 of its " + std::to_string(result.planned.size()) + " planned runs"));
}

}  // namespace
}  // namespace holdfast::search
