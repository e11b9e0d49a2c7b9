// Tests the detection of milestones that a scaled or delayed live run would miss.
#include "scenarios/src/run/expected_milestones.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>

#include "scenarios/src/model/files/catalogue_files.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::run {
namespace {

const std::string kCatalogue = HOLDFAST_SOURCE_DIR "/scenarios/catalogue";

model::Scenario read(const std::string& file) {
  return std::get<model::Scenario>(model::parse_file(file));
}

TEST(ExpectedMilestones, CatalogueScalesLoseNoMilestone) {
  int looked_at = 0;
  for (const std::string& file : model::catalogue_files(kCatalogue)) {
    const model::Scenario one = read(file);
    if (!one.live || one.live_scale.value_or(1.0) == 1.0) continue;
    ++looked_at;
    EXPECT_EQ(milestone_lost_at_scale(one, *one.live_scale), std::nullopt) << one.name;
  }
  EXPECT_GT(looked_at, 30);
}

// Imitates a slow host, on which the promotion happens after the clients have finished.
TEST(ExpectedMilestones, LatePromotionIsMissing) {
  const model::Scenario one = read(kCatalogue + "/sentinel/sentinel-failover-followed.json");
  simulated::SimRun run(one);
  run.run(7);
  history::History late = run.history();
  EXPECT_EQ(missing_promotion(one, late), std::nullopt);
  std::vector<history::Event> promotions;
  for (const auto& event : late.events) {
    if (event.kind == history::Kind::node_promoted) promotions.push_back(event);
  }
  ASSERT_EQ(promotions.size(), 1U);
  std::erase(late.events, promotions.front());
  late.events.push_back(promotions.front());
  EXPECT_EQ(missing_promotion(one, late), "n1r is promoted while A is in its critical section");
}

// Two clients acquire almost simultaneously. A wins under all of the sampled seeds.
model::Scenario race() {
  return std::get<model::Scenario>(model::parse_text(R"({ "holdfast": 1, "name": "race",
      "description": "x", "worlds": ["sim", "live"],
      "servers": { "n1": { "sentinels": 3, "down_after": "1s" }, "n1r": { "replica_of": "n1" } },
      "lock": { "nodes": ["n1"], "ttl": "10s", "watchdog": true, "retry": "100ms",
                "request_timeout": "250ms" },
      "clients": {
        "A": [ { "acquire": "k", "wait": "60s" }, { "work": "25s" }, { "release": "k" } ],
        "B": [ { "sleep": "150us" }, { "acquire": "k", "wait": "60s" }, { "work": "25s" },
               { "release": "k" } ] },
      "faults": [ { "crash": "n1", "at": "3s" } ], "until": "90s" })",
                                                     "race.json"));
}

TEST(ExpectedMilestones, AnyClientMayHoldLockDuringPromotion) {
  const model::Scenario one = race();
  simulated::SimRun run(one);
  run.run(1);
  history::History other = run.history();
  EXPECT_EQ(missing_promotion(one, other), std::nullopt);
  const auto a = static_cast<history::ActorId>(other.actors.find("A"));
  const auto b = static_cast<history::ActorId>(other.actors.find("B"));
  for (auto& event : other.events) {
    if (event.actor == a || event.actor == b) event.actor = event.actor == a ? b : a;
  }
  EXPECT_EQ(missing_promotion(one, other), std::nullopt);
}

TEST(ExpectedMilestones, PromotionsAreCountedPerGroup) {
  const auto two = std::get<model::Scenario>(model::parse_text(R"({ "holdfast": 1, "name": "two",
      "description": "x", "worlds": ["sim", "live"],
      "servers": { "n1": { "sentinels": 3, "down_after": "1s" }, "n1r": { "replica_of": "n1" },
                   "n2": { "sentinels": 3, "down_after": "1s" }, "n2r": { "replica_of": "n2" } },
      "lock": { "nodes": ["n1"], "ttl": "10s", "watchdog": true, "retry": "100ms",
                "request_timeout": "250ms" },
      "clients": { "A": [ { "acquire": "k" }, { "work": "25s" }, { "release": "k" } ] },
      "faults": [ { "crash": "n1", "at": "3s" }, { "crash": "n2", "at": "3s" } ],
      "until": "90s" })",
                                                               "two.json"));
  simulated::SimRun run(two);
  run.run(1);
  history::History one_late = run.history();
  EXPECT_EQ(missing_promotion(two, one_late), std::nullopt);
  const auto n2r = one_late.nodes.find("n2r");
  EXPECT_EQ(std::erase_if(one_late.events,
                          [n2r](const history::Event& event) {
                            return event.kind == history::Kind::node_promoted && event.node == n2r;
                          }),
            1U);
  EXPECT_TRUE(missing_promotion(two, one_late).value_or("").starts_with("n2r is promoted while A"));
}

// Sentinel may promote either replica first. It promotes the other one when the first is paused.
model::Scenario twice(const std::string& work) {
  return std::get<model::Scenario>(model::parse_text(R"({ "holdfast": 1, "name": "twice",
      "description": "x", "worlds": ["sim", "live"],
      "servers": { "n1": { "sentinels": 3, "down_after": "1s", "failover_timeout": "2s" },
                   "n1r": { "replica_of": "n1" }, "n1s": { "replica_of": "n1" } },
      "lock": { "nodes": ["n1"], "ttl": "10s", "watchdog": true, "retry": "100ms",
                "request_timeout": "250ms" },
      "clients": { "A": [ { "acquire": "k" }, { "work": ")" +
                                                         work +
                                                         R"(" }, { "release": "k" } ] },
      "faults": [ { "pause": "n1", "at": "3s" }, { "pause": "n1r", "at": "20s", "for": "8s" },
                  { "pause": "n1s", "at": "40s" } ],
      "until": "120s" })",
                                                     "twice.json"));
}

TEST(ExpectedMilestones, SecondPromotionIsAlsoRequired) {
  const model::Scenario two = twice("60s");
  simulated::SimRun run(two);
  run.run(1);
  history::History history = run.history();
  EXPECT_EQ(missing_promotion(two, history), std::nullopt);
  const auto last = std::find_if(history.events.rbegin(), history.events.rend(), [](const auto& e) {
    return e.kind == history::Kind::node_promoted;
  });
  ASSERT_NE(last, history.events.rend());
  history.events.erase(std::next(last).base());
  EXPECT_NE(missing_promotion(two, history), std::nullopt);
}

TEST(ExpectedMilestones, ScaleLosesPromotionOfEitherReplica) {
  const auto lost = milestone_lost_at_scale(twice("6s"), 0.1);
  ASSERT_TRUE(lost.has_value());
  EXPECT_NE(lost->find("is promoted while A"), std::string::npos) << *lost;
}

TEST(ExpectedMilestones, FindsFaultWithoutEffect) {
  const auto idle = [](const std::string& at) {
    return ineffective_fault(std::get<model::Scenario>(model::parse_text(
        R"({ "holdfast": 1, "name": "idle", "description": "x", "servers": { "n1": {} },
        "lock": { "nodes": ["n1"], "ttl": "10s", "watchdog": false },
        "clients": { "A": [ { "acquire": "k" }, { "work": "5s" }, { "release": "k" } ] },
        "faults": [ { "partition": ["A", "n1"], "at": ")" +
            at + R"(", "for": "1s" } ], "until": "60s" })",
        "idle.json")));
  };
  const auto found = idle("1s");
  ASSERT_TRUE(found.has_value());
  EXPECT_TRUE(found->starts_with("any effect of fault 1 (drop packets ")) << *found;
  EXPECT_EQ(idle("4500ms"), std::nullopt);
}

TEST(ExpectedMilestones, LessLikelyMilestoneIsNotLost) {
  EXPECT_EQ(milestone_lost_at_scale(race(), 0.6), std::nullopt);
}

// The scaled lease expires before the failover, whose duration is not scaled.
TEST(ExpectedMilestones, ScaleMustNotAddViolations) {
  EXPECT_EQ(milestone_lost_at_scale(race(), 0.2), "mutual-exclusion holds");
}

}  // namespace
}  // namespace holdfast::run
