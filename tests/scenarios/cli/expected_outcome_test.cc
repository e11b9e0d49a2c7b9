// Tests "expect" with an outcome, and the "expect" that an unmet scenario prints.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/scenarios/cli/started_program.h"

namespace holdfast::test {
namespace {

class ExpectedOutcome : public testing::Test {
 protected:
  void patch(const std::string& json) { scenario_.merge_patch(nlohmann::json::parse(json)); }

  // Runs the scenario, expects an exit code and some text, and returns the output.
  std::string expect(int code, const std::string& text) const {
    sandbox_.write("s.json", scenario_.dump());
    const Outcome outcome = run_program(sandbox_, {"run", "s.json", "--seeds", "4"});
    EXPECT_EQ(outcome.code, code) << outcome.out << outcome.err;
    EXPECT_NE((outcome.out + outcome.err).find(text), std::string::npos)
        << outcome.out << outcome.err;
    return outcome.out;
  }

  Sandbox sandbox_;
  nlohmann::json scenario_ = nlohmann::json::parse(R"({
    "servers": { "n1": {}, "n2": {}, "n3": {} },
    "guarded": { "stock": {} },
    "lock": { "algorithm": "redlock", "ttl": "10s", "watchdog": false },
    "clients": {
      "A": [ { "acquire": "job" }, { "work": "9s" }, { "write": "stock" }, { "release": "job" } ],
      "B": [ { "sleep": "1s" }, { "acquire": "job", "wait": "30s" }, { "write": "stock" },
             { "release": "job" } ] },
    "faults": [ { "clock": "n1", "rate_ppm": 300000, "at": "0s" },
                { "clock": "n2", "rate_ppm": 300000, "at": "0s" } ],
    "expect": "two holders and a stale write" })");
};

TEST_F(ExpectedOutcome, CoversTheCausesAndEffectsOfClockDrift) {
  expect(0, "two holders and a stale write, as expected");
  scenario_["expect"] = "a stale write";
  expect(0, "expect: a stale write");
}

TEST_F(ExpectedOutcome, CoversTheCausesAndEffectsOfASentinelFailover) {
  patch(R"({ "lock": { "algorithm": "single" },
    "servers": { "n1": { "sentinels": 3, "down_after": "1s" }, "n2": { "replica_of": "n1" },
                 "n3": null },
    "faults": [ { "partition": ["n1", "n2"], "at": "0s" }, { "crash": "n1", "at": "2s" } ] })");
  expect(0, "two holders and a stale write, as expected");
}

TEST_F(ExpectedOutcome, TwoHoldersFailsOnceFencingIsOff) {
  patch(R"({ "servers": { "n2": null, "n3": null }, "expect": "two holders",
    "lock": { "algorithm": "single", "fencing": true }, "guarded": { "stock": { "fencing": true } },
    "faults": [ { "pause": "A", "at": "1s", "for": "5s" } ] })");
  expect(0, "two holders, as expected");
  patch(R"({ "guarded": { "stock": { "fencing": false } } })");
  expect(1, "unexpected: a stale write");
}

TEST_F(ExpectedOutcome, MayBeNoViolation) {
  scenario_["expect"] = "no violation";
  expect(1, "unexpected: two holders");
  patch(R"({ "faults": [] })");
  expect(0, "no violation");
}

TEST_F(ExpectedOutcome, LesserHarmDoesNotCoverAWorseOne) {
  scenario_["expect"] = "a lease that outlasts its key";
  expect(1, "unexpected: two holders");
  scenario_["clients"]["B"][0]["sleep"] = "20s";
  expect(0, "a lease that outlasts its key, as expected");
}

TEST_F(ExpectedOutcome, DoesNotCoverTheSameInvariantOnAnotherLock) {
  patch(R"({ "clients": { "C": [ { "acquire": "x" }, { "work": "9s" }, { "release": "x" } ] } })");
  expect(1, "unexpected violation: validity and key-lost");
}

TEST_F(ExpectedOutcome, CoversNothingUnlessItOccurs) {
  scenario_["clients"]["B"][0]["sleep"] = "20s";
  expect(1, "unexpected violation: validity and key-lost");
}

TEST_F(ExpectedOutcome, PrintedExpectCanBePasted) {
  patch(R"({ "expect": { "mutual-exclusion": "violated" } })");
  const std::string out = expect(1, "If this result is intended");
  const std::size_t begin = out.find("\"expect\":");
  patch("{" + out.substr(begin, out.find('\n', begin) - begin) + "}");
  expect(0, ", as expected");
}

TEST_F(ExpectedOutcome, NoExpectIsPrintedIfNoneWouldBeMet) {
  patch(R"({ "faults": [], "requires": [ "A acquired at least 2 times" ] })");
  EXPECT_EQ(expect(1, "NOT MET").find("\"expect\":"), std::string::npos);
}

TEST_F(ExpectedOutcome, MustBeKnownAndEnabled) {
  scenario_["expect"] = "two holder";
  expect(2, "two holders");
  scenario_["expect"] = "a lost update";
  expect(2, "checked_by");
}

}  // namespace
}  // namespace holdfast::test
