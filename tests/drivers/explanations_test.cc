// Tests the explanations of violations by real libraries.
#include <gtest/gtest.h>

#include <string>

#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/replay/recorded_runs.h"

namespace holdfast::replay {
namespace {

check::Excuse cause_under(const std::string& fault) {
  const auto scenario = std::get<model::Scenario>(model::parse_file(
      HOLDFAST_SOURCE_DIR "/scenarios/comparisons/libraries/redlock5-partitioned-holder.json",
      {{"/faults", "[" + fault + "]"}}));
  const report::ViolationRun run = record_violation(scenario, 1, "");
  return report::explain(run.history, run.check_result).finding.excuse;
}

TEST(LibraryWatchdog, ExpiryIsAttributedToWhatStoppedTheRenewals) {
  EXPECT_EQ(cause_under(R"({ "partition": ["A", "n1"], "at": "2s" })"), check::Excuse::outage);
  EXPECT_EQ(cause_under(R"({ "pause": "A", "at": "2s", "for": "15s" })"), check::Excuse::pause);
}

report::FaultyCommand command_of(const std::string& name, check::Check check) {
  model::allow_exec();
  const auto scenario = std::get<model::Scenario>(
      model::parse_file(HOLDFAST_SOURCE_DIR "/tests/fixtures/scenarios/drivers/" + name + ".json"));
  const report::ViolationRun run = record_violation(scenario, 1, "");
  return report::explain(run.history, run.check_result, check).command;
}

TEST(LibraryCommands, ExplanationNamesTheCallAndTheCommand) {
  using enum check::Check;
  // No cause is proven here, so the explanation says only where the waiter is blocked.
  const report::FaultyCommand unproven = command_of("waiter-oversleeps", progress);
  EXPECT_EQ(unproven.id, "");
  EXPECT_TRUE(unproven.blocked_at.has_value());

  EXPECT_EQ(command_of("gives-up-early", progress).id, "");
  EXPECT_EQ(command_of("renewal-recreates-key", loss_notification).id, "background script");
  EXPECT_EQ(command_of("cancelled-watchdog", zombie_renewal).id, "background script");
}

TEST(DriverHistory, EndsWithTheRunWhileRepliesAreBeingDropped) {
  const auto scenario = std::get<model::Scenario>(model::parse_text(R"({
      "holdfast": 1, "name": "s", "description": "d", "servers": { "n1": {} }, "until": "3s",
      "lock": { "driver": "redis-py", "ttl": "2s" },
      "clients": { "A": [ { "acquire": "job" }, { "work": "2500ms" }, { "release": "job" } ] },
      "faults": [ { "drop_reply": ["A", "n1"], "at": "2400ms" } ] })",
                                                                    "s.json"));
  EXPECT_EQ(record_violation(scenario, 1, "").history.events.back().kind, history::Kind::run_ended);
}

}  // namespace
}  // namespace holdfast::replay
