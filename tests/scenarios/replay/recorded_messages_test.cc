// Tests the messages that a replay records for the timeline.
#include <gtest/gtest.h>

#include <algorithm>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/replay/recorded_runs.h"
#include "sim/core/message_log.h"

namespace holdfast::replay {
namespace {

// Returns the overdue messages of a run in which A sends one SET, at 1 s.
std::vector<history::Message> overdue_messages(const std::string& faults) {
  const std::string text = R"({ "holdfast": 1, "name": "x", "description": "x",
    "servers": { "n1": {}, "n1r": { "replica_of": "n1" } },
    "lock": { "protocol": "set-nx-px", "nodes": ["n1"], "ttl": "60s", "request_timeout": "2s" },
    "clients": { "A": [ { "sleep": "1s" }, { "acquire": "k" }, { "work": "5s" } ] },
    "faults": [)";
  const auto scenario = std::get<0>(model::parse_text(text + faults + "]}", "x.json"));
  report::ViolationRun run = record_violation(scenario, 1, "");
  EXPECT_TRUE(run.rerun_identical) << "recording must not change the fingerprint";
  EXPECT_FALSE(run.history.messages.empty());
  std::erase_if(run.history.messages, [](const auto& message) { return !message.overdue; });
  return run.history.messages;
}

TEST(RecordedMessages, NoneIsOverdueWithoutFaults) { EXPECT_TRUE(overdue_messages("").empty()); }

TEST(RecordedMessages, HeldCommandArrivesAfterThePartition) {
  const auto all = overdue_messages(
      R"({ "partition": ["A", "n1"], "mode": "buffer", "at": "500ms", "for": "1s" })");
  ASSERT_EQ(all.size(), 1U);
  EXPECT_TRUE(all[0].text.starts_with("SET k ")) << all[0].text;
  EXPECT_EQ(all[0].sent / 10'000'000, 100);
  EXPECT_EQ(all[0].arrived / 10'000'000, 150);
}

TEST(RecordedMessages, DroppedReplyNeverArrives) {
  const auto all = overdue_messages(R"({ "drop_reply": ["A", "n1"], "at": "500ms" })");
  ASSERT_EQ(all.size(), 1U);
  EXPECT_TRUE(all[0].is_reply);
  EXPECT_EQ(all[0].text, "OK");
  EXPECT_EQ(all[0].arrived, -1);
}

TEST(RecordedMessages, FailoverLosesUnreplicatedWrite) {
  const auto all = overdue_messages(R"({ "partition": ["n1", "n1r"], "at": "500ms" },
    { "crash": "n1", "at": "2s" }, { "promote": "n1r", "at": "3s" })");
  ASSERT_EQ(all.size(), 1U);
  EXPECT_NE(all[0].master, 0);
  EXPECT_TRUE(all[0].text.starts_with("SET k ")) << all[0].text;
  EXPECT_EQ(all[0].arrived, -1);
}

TEST(RecordedMessages, EvalshaIsShownByTheSourceThatWasLoaded) {
  sim::ScriptSources scripts;
  const Command by_hash{"evalsha", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "0"};
  EXPECT_EQ(scripts.source_of(by_hash), "");
  scripts.source_of({"SCRIPT", "load", "return 1"});
  EXPECT_EQ(scripts.source_of(by_hash), "return 1");
  EXPECT_EQ(scripts.source_of({"EVAL", "-- Why.\n  return\t2 -- Two.\n", "0"}), "return 2");
}

TEST(RecordedMessages, LongRunKeepsThoseAroundTheFocus) {
  sim::Kernel kernel;
  sim::MessageLog log(kernel, 15'000);
  for (int i = 1; i < 30'000; ++i) {
    const std::uint32_t id = log.sent({.text = "x"});
    kernel.advance(sim::SimTime(Duration(i)));
    log.arrived(id);
  }
  history::History recorded;
  log.finish(Duration(1), recorded);
  const auto& all = recorded.messages;
  EXPECT_EQ(all.front().sent, 5'000);
  EXPECT_EQ(all.back().arrived, 25'000);
  EXPECT_TRUE(std::ranges::none_of(all, &history::Message::overdue));
}

}  // namespace
}  // namespace holdfast::replay
