// Runs holdfast_soak with correct and broken locks, and checks its verdicts and its cleanup.
#include <gtest/gtest.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/support/finding.h"
#include "tests/support/started_program.h"

namespace holdfast::test {
namespace {

using Json = nlohmann::json;
using Words = std::vector<std::string>;

class SoakProgram : public StartedProgram {
 public:
  SoakProgram(const Sandbox& place, const Words& arguments)
      : StartedProgram(place, arguments, {}, "tests/holdfast_soak") {}
};

Json soaked(const Words& arguments) {
  const Sandbox place;
  Words words = arguments;
  words.insert(words.end(), {"--json", "soak.json"});
  const Outcome outcome = SoakProgram(place, words).wait();
  EXPECT_TRUE(place.tmp_is_empty());
  Json result = Json::parse(contents(place.work() / "soak.json")).at(0);
  const bool inconclusive = result.at("inconclusive") != "";
  EXPECT_EQ(outcome.code, result.at("lock_failure") != "" ? 1
                          : inconclusive                  ? 3
                                                          : 0)
      << outcome.out << outcome.err;
  return result;
}

// Faults and interleavings are random, so this repeats the run with new seeds until a conclusive
// run satisfies `happened`. Every run must satisfy `always`.
void expect_soon(
    const Words& arguments, const std::function<bool(const Json&)>& happened,
    const std::function<void(const Json&)>& always = [](const Json&) {}) {
  constexpr int kMost = 6;
  std::string last;
  for (int seed = 1; seed <= kMost; ++seed) {
    Words words = arguments;
    words.insert(words.end(), {"--seed", std::to_string(seed)});
    const Json result = soaked(words);
    always(result);
    if (result.at("inconclusive") == "" && happened(result)) return;
    last = result.dump(2);
  }
  ADD_FAILURE() << "the expected result did not occur in " << kMost << " soaks: " << last;
}

void expect_all_explained(const Json& result) {
  EXPECT_EQ(result.at("lock_failure"), "") << kFinding << result.dump(2);
}
void expect_fencing_to_hold(const Json& result) {
  expect_all_explained(result);
  EXPECT_EQ(result.at("stale_writes_accepted"), 0) << kFinding;
  EXPECT_EQ(result.at("token_regressions"), 0) << kFinding;
  EXPECT_EQ(result.at("lost_with_fencing"), 0) << kFinding;
  // Of two valid leases, the resource rightly rejects the older.
  EXPECT_LE(result.at("owners_writes_refused"), 2 * result.at("lease_overlaps").get<int>())
      << kFinding;
}
void expect_nothing_wrong(const Json& result) {
  expect_fencing_to_hold(result);
  EXPECT_EQ(result.at("lease_overlaps"), 0) << kFinding << result.dump(2);
  EXPECT_EQ(result.at("lost_updates"), result.at("stalled_writes")) << kFinding;
}

bool works(const Json& result) { return result.at("acquisitions") > 100; }
bool works_under_kills(const Json& result) {
  return works(result) && result.at("kills") > 0 && result.at("renewed") > 0;
}
bool has_overlap(const Json& result) { return result.at("lease_overlaps") > 0; }

TEST(Soak, SingleServerIsSafeUnderKillsAndPauses) {
  expect_soon({"--topology", "one", "--seconds", "6"}, works_under_kills, expect_nothing_wrong);
}

TEST(Soak, RedlockIsSafeUnderMinorityCrashes) {
  expect_soon({"--topology", "five", "--seconds", "8"}, works_under_kills, expect_nothing_wrong);
}

// A failover may lose leases and fencing counters, but the tokens must keep rising.
TEST(Soak, FencingSurvivesSentinelFailovers) {
  expect_soon(
      {"--topology", "sentinel", "--seconds", "12"},
      [](const Json& result) {
        return works(result) && result.at("failovers") > 0 && result.at("lost_without_fencing") > 3;
      },
      expect_fencing_to_hold);
}

TEST(Soak, SentinelWithWaitViolationsAreExplainedByFailovers) {
  expect_soon(
      {"--topology", "sentinel-wait", "--seconds", "12"},
      [](const Json& result) { return works(result) && result.at("failovers") > 0; },
      expect_all_explained);
}

TEST(Soak, ClusterIsSafeUnderReshardingAndMasterKills) {
  expect_soon(
      {"--topology", "cluster", "--seconds", "16"},
      [](const Json& result) { return works(result) && result.at("failovers") > 0; },
      expect_nothing_wrong);
}

TEST(Soak, DetectsLockWithoutToken) {
  expect_soon({"--topology", "one", "--seconds", "5", "--broken", "no-token"}, has_overlap);
}

TEST(Soak, DetectsOwnerThatIgnoresExpiry) {
  expect_soon(
      {"--topology", "one", "--seconds", "5", "--broken", "no-lease-end"},
      [](const Json& result) { return has_overlap(result) && result.at("lost_updates") > 0; });
}

TEST(Soak, DetectsMissingWait) {
  expect_soon({"--topology", "sentinel-wait", "--seconds", "12", "--broken", "no-wait"},
              [](const Json& result) { return result.at("unexplained") > 0; });
}

TEST(Soak, CleansUpWhenInterrupted) {
  const Sandbox place;
  SoakProgram program(place, {"--topology", "five", "--minutes", "5", "--json", "soak.json"});
  std::vector<pid_t> children;
  constexpr std::size_t kServersAndWorkers = 5 + 1 + 4;
  ASSERT_TRUE(program.reaches([&] {
    children = program.children();
    return children.size() == kServersAndWorkers;
  }));
  usleep(500'000);
  program.interrupt();
  const Outcome outcome = program.wait();
  EXPECT_EQ(outcome.code, 130);
  for (const pid_t child : children) {
    EXPECT_FALSE(fs::exists("/proc/" + std::to_string(child))) << "process " << child << " leaked";
  }
  EXPECT_TRUE(place.tmp_is_empty());
  EXPECT_EQ(Json::parse(contents(place.work() / "soak.json")).at(0).at("interrupted"), true);
}

TEST(Soak, RejectsInvalidOptions) {
  const Sandbox place;
  const auto refused = [&](const Words& words, const std::string& why) {
    const Outcome outcome = SoakProgram(place, words).wait();
    EXPECT_EQ(outcome.code, 2);
    EXPECT_EQ(outcome.err, "holdfast_soak: " + why + "\n");
    EXPECT_EQ(outcome.out, "");
  };
  refused({"--seconds", "0.5"}, "the length must be 1 second to 7 days");
  refused({"--seconds", "5", "--minutes", "1"}, "use either --minutes or --seconds");
  refused({"--workers", "1"}, "--workers must be 2 to 64");
  refused({"--broken", "x"}, "--broken x: expected no, no-token, no-lease-end or no-wait");
  refused({"--topology", "five", "--broken", "no-token"},
          "--broken no-token requires --topology one");
  refused({"--topology", "sentinel", "--broken", "no-wait"},
          "--broken no-wait requires --topology sentinel-wait");
  refused({"--sconds", "5"}, "unrecognised option '--sconds'");
}

}  // namespace
}  // namespace holdfast::test
