// Tests that no Lua script keeps a command from ending.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class ExpensiveScript : public testing::Test {
 protected:
  // Writes a scenario whose acquire runs `script`, and fails.
  void write_scenario(const std::string& script) const {
    auto scenario = nlohmann::json::parse(R"({
      "servers": { "n1": {} }, "seeds": 1,
      "lock": { "ttl": "100s", "request_timeout": "20s",
        "protocol": { "holdfast-protocol": 1, "name": "p", "claim": "until_lost",
          "acquire": [ { "expect": 1 } ], "release": [ { "send": ["DEL", "$key"] } ] } },
      "clients": { "A": [ { "acquire": "job" } ] },
      "requires": [ "A failed" ] })");
    scenario["lock"]["protocol"]["acquire"][0]["script"] = script + " return 0";
    sandbox.write("s.json", scenario.dump());
  }

  Sandbox sandbox;
};

// The waiters of the run that infers the lock's key would call this script thousands of times.
TEST_F(ExpensiveScript, CountsTowardsTheBudgetOfARun) {
  write_scenario("for i = 1, 300 do local garbage = string.rep('g', 100000) .. i end");
  const Outcome outcome = run_program(sandbox, {"run", "s.json", "--max-events", "200000"});
  EXPECT_EQ(outcome.code, 1);
  EXPECT_TRUE(has_text(outcome.out, "even an uncontended acquire fails")) << outcome.out;
}

TEST_F(ExpensiveScript, ObeysATimeBudget) {
  write_scenario("local s = string.rep('g', 1e6) while true do local copy = s .. 'x' end");
  const Outcome outcome = run_program(sandbox, {"test", "s.json", "--budget", "500ms"});
  EXPECT_EQ(outcome.code, 1);
  EXPECT_TRUE(has_text(outcome.err, "longer than --budget")) << outcome.out << outcome.err;
}

TEST_F(ExpensiveScript, EndsTheCommandAfterAMinute) {
  write_scenario("local s = string.rep('g', 1e6) while true do local copy = s .. 'x' end");
  const Outcome outcome = run_program(sandbox, {"run", "s.json"});
  EXPECT_EQ(outcome.code, 3);
  EXPECT_TRUE(has_text(outcome.err, "Lua scripts have computed for 60 s")) << outcome.err;
}

}  // namespace
}  // namespace holdfast::test
