// Tests what protocol locks record, and the event budget. The verdicts of protocol locks are tested
// by the scenarios in tests/fixtures/scenarios/regressions/settings.
#include <gtest/gtest.h>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::protocol_lock_test {
namespace {

model::ParseResult renewing_lock(const std::map<std::string, std::string>& set) {
  return model::parse_file(
      HOLDFAST_SOURCE_DIR
      "/tests/fixtures/scenarios/regressions/settings/read-only-for-a-moment.json",
      set);
}

TEST(ProtocolLock, RecordsTheErrorTextOfEachOperation) {
  using enum history::Kind;
  const auto scenario = std::get<model::Scenario>(
      renewing_lock({{"/faults/0/for", R"("20s")"}, {"/faults/0/writes_only", "false"}}));
  simulated::SimRun run(scenario);
  run.run(1);
  for (const history::Kind kind : {acquire_returned, renewal_failed, release_returned}) {
    EXPECT_TRUE(std::ranges::any_of(run.history().events, [&](const history::Event& event) {
      return event.is(kind) && run.history().notes[event.note].starts_with("READONLY");
    })) << static_cast<int>(kind);
  }
}

TEST(ProtocolLock, RejectsVariablesThatWouldBeSentLiterally) {
  const auto accepts = [](const std::string& pointer, const std::string& word) {
    return renewing_lock({{"/lock/protocol/" + pointer, '"' + word + '"'}}).index() == 0;
  };
  for (const char* word : {"{$key}:$token", "$key_lock", "US$", "$5"})
    EXPECT_TRUE(accepts("acquire/0/send/1", word)) << word;
  for (const char* word : {"lock:$kee", "$keys", "${key}", "$key:$lease"})
    EXPECT_FALSE(accepts("acquire/0/send/1", word)) << word;
  EXPECT_FALSE(accepts("release/0/script", "return redis.call('DEL', 'lock:$key')"));
}

TEST(EventBudget, StopsLoopsInWhichNoTimePasses) {
  for (const std::string body : {"", R"({"check_held": "job"})", R"({"sleep": "0s"})"}) {
    auto scenario = std::get<model::Scenario>(renewing_lock(
        {{"/clients/A/1",
          R"({"repeat": 1000000, "steps": [{"repeat": 1000000, "steps": [)" + body + "]}]}"}}));
    scenario.max_events = 10'000;
    simulated::SimRun run(scenario);
    EXPECT_EQ(run.run(1).verdict, check::RunVerdict::out_of_budget) << body;
    EXPECT_LT(run.history().events.size(), scenario.max_events);
  }
}

}  // namespace
}  // namespace holdfast::protocol_lock_test
