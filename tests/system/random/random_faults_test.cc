// The lock core under all classes of faults at once, in a thousand random scenarios; the documented
// command runs many more.
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

#include "tests/support/text_sum.h"
#include "tests/system/random/random_runs.h"
#include "tests/system/random/random_scenario.h"

namespace holdfast::random {
namespace {

using check::Invariant;

TEST(RandomFaults, BreakNothingThatTheCoreGivesItsWordFor) {
  const Outcome outcome = run_random(1, 1'000, std::nullopt);
  for (const Breach& breach : outcome.breaches) {
    ADD_FAILURE() << check::name(breach.invariant) << " violated with --seed " << breach.seed
                  << " of\n"
                  << breach.file;
  }
  // Something was really tried.
  EXPECT_GT(outcome.inside, 300U);
  EXPECT_GT(outcome.contended_grants, 1'000U);
  EXPECT_EQ(outcome.out_of_budget, 0U);
  for (const auto invariant :
       {Invariant::promise, Invariant::backed, Invariant::foreign_touch, Invariant::zombie_renewal,
        Invariant::leak, Invariant::progress, Invariant::late_loss, Invariant::validity,
        Invariant::bounded_calls, Invariant::token_order, Invariant::truthful_outcome}) {
    EXPECT_GT(outcome.of(invariant).held, 100U) << check::name(invariant);
  }
  for (const Row& row : kSurvived) {
    for (std::size_t i = 0; i < kServers; ++i) {
      if (!row.by_servers[i]) continue;
      const Shown& shown = outcome.shown[static_cast<std::size_t>(row.harm)][i];
      for (const Count& part : shown) EXPECT_GT(part.held + part.violated, 0U) << row.name << i;
    }
  }
  // And the faults bite: what no lease lock gives is broken now and then.
  EXPECT_GT(outcome.of(Invariant::mutual_exclusion).violated, 20U);
  EXPECT_GT(outcome.of(Invariant::promise).violated, 0U);
}

std::string_view word(std::optional<Left> left) {
  if (!left) return "";
  if (*left == kAll) return "all";
  if (*left == kPromise) return "lease-exclusion";
  return *left == kOrder ? "tokens" : "nothing";
}

TEST(Survived, IsTheTableOfTheReadme) {
  std::ifstream file(HOLDFAST_SOURCE_DIR "/lockcore/README.md");
  const std::string readme{std::istreambuf_iterator<char>(file), {}};
  for (const Row& row : kSurvived) {
    std::string line = "\n| " + std::string(row.name) + " |";
    for (const auto& left : row.by_servers) line += " " + std::string(word(left)) + " |";
    EXPECT_NE(readme.find(line + "\n"), std::string::npos) << line;
  }
}

// Else the table would claim too little: for each thing that it does not claim there is a run that
// breaks it.
TEST(Survived, ClaimsAllThatIsNeverBroken) {
  for (const Row& row : kSurvived) {
    for (std::size_t i = 0; i < kServers; ++i) {
      for (const Part& part : kParts) {
        const auto servers = static_cast<Servers>(i);
        if (row.left(servers).*part.left) continue;
        EXPECT_NE(breaking_seed(row, servers, part), 0U)
            << row.name << ", " << i << ": " << check::name(part.invariant);
      }
    }
  }
}

TEST(RandomFaults, BreakLocksThatAreKnownToBeBroken) {
  EXPECT_GT(run_random(1, 300, "bare-del").of(Invariant::foreign_touch).violated, 0U);
  EXPECT_GT(run_random(1, 300, "setnx-expire").of(Invariant::leak).violated, 0U);
  EXPECT_GT(run_random(1, 300, "one-token-for-retries").breach_count, 0U);
}

TEST(RandomFaults, AreAPureFunctionOfTheSeed) {
  EXPECT_EQ(random_scenario(7, std::nullopt).text, random_scenario(7, std::nullopt).text);
  EXPECT_NE(random_scenario(7, std::nullopt).text, random_scenario(8, std::nullopt).text);
}

// Whoever changes what is drawn changes the sum, on all compilers to the same one.
TEST(RandomFaults, AreTheSameOnEveryCompiler) {
  std::uint64_t sum = text_sum("");
  for (std::uint64_t seed = 1; seed <= 1'000; ++seed) {
    sum = text_sum(random_scenario(seed, std::nullopt).text, sum);
  }
  EXPECT_EQ(sum, 14'908'007'564'797'691'471U);
}

}  // namespace
}  // namespace holdfast::random
