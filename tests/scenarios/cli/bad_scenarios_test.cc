// Runs the scenarios in fixtures/scenarios/bad/, each of which must be rejected or fail.
#include <gtest/gtest.h>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

void expect_failure(const std::string& name, int code, const std::string& words,
                    std::vector<std::string> options = {}) {
  const std::string file = HOLDFAST_SOURCE_DIR "/tests/fixtures/scenarios/bad/" + name + ".json";
  options.insert(options.begin(), {"run", file, "--seeds", "1"});
  const Outcome outcome = run_program(Sandbox(), options);
  EXPECT_EQ(outcome.code, code);
  EXPECT_TRUE(has_text(outcome.out + outcome.err, words)) << outcome.out << outcome.err;
}

TEST(BadScenarios, BusyRetryOfAProtocolIsRejected) {
  expect_failure("busy-retry", 2, "retry must be 1 ms to 365 days, not 1 ns");
}

TEST(BadScenarios, BusyLoopExhaustsTheEventBudget) {
  expect_failure("check-held-loop", 1, "1 out of budget (more than 10,000,000 events");
  expect_failure("check-held-loop", 1, "more than 5,000 events", {"--max-events", "5000"});
}

TEST(BadScenarios, HarmlessNegativeControlFailsTheRun) {
  expect_failure("harmless-control", 1, "did not violate key-left-behind");
}

TEST(BadScenarios, InvalidNegativeControlIsRejected) {
  expect_failure("harmless-control", 2, "unknown key \"mutant\"",
                 {"--set", "negative_controls.0.mutant=no-such-mutant"});
  expect_failure("harmless-control", 2, "negative control \"harmless\": \"ttl\" must be a duration",
                 {"--set", R"(negative_controls.0.set={"/lock/ttl": 1})"});
}

}  // namespace
}  // namespace holdfast::test
