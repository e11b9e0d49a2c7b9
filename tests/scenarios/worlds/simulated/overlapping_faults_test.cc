// Tests overlapping faults in complete simulated runs. Ending one fault must not end the other, and
// ending both must restore the original state.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/simulated/sim_run.h"

namespace holdfast::simulated {
namespace {

using history::Event;
using history::Kind;

// Returns the events of one kind from a run in which A holds the lock for 20 s and renews it every
// second. `faults` and `server` are JSON fragments.
std::vector<Event> events_of(const std::string& faults, Kind kind,
                             const std::string& server = "{}") {
  const std::string text = R"({ "holdfast": 1, "name": "two", "description": "x",
    "servers": { "n1": )" + server +
                           R"( }, "lock": { "algorithm": "single", "nodes": ["n1"],
      "ttl": "3s", "watchdog": true, "retry": "200ms", "request_timeout": "100ms" },
    "clients": { "A": [ { "acquire": "k" }, { "work": "20s" }, { "release": "k" } ] },
    "until": "60s", "faults": [ )" +
                           faults + " ] }";
  auto parsed = model::parse_text(text, "two.json");
  if (auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    ADD_FAILURE() << errors->front().text();
    return {};
  }
  const auto scenario = std::get<model::Scenario>(parsed);
  simulated::SimRun run(scenario);
  const check::CheckResult check_result = run.run(1);
  EXPECT_EQ(check_result.vacuous_reason, "");
  std::vector<Event> found;
  for (const Event& event : run.history().events) {
    if (event.kind == kind) found.push_back(event);
  }
  return found;
}

std::vector<std::int64_t> seconds_of(const std::vector<Event>& events) {
  std::vector<std::int64_t> seconds;
  for (const Event& event : events) seconds.push_back(event.at / 1'000'000'000);
  return seconds;
}

using Seconds = std::vector<std::int64_t>;

TEST(OverlappingFaults, TargetResumesWhenBothPausesEnd) {
  for (const std::string target : {"A", "n1"}) {
    const std::string two = R"({ "pause": ")" + target + R"(", "at": "2s", "for": "3s" },
      { "pause": ")" + target +
                            R"(", "at": "4s", "for": "5s" })";
    const Kind resumed = target == "A" ? Kind::process_resumed : Kind::node_resumed;
    EXPECT_EQ(seconds_of(events_of(two, resumed)), Seconds{9}) << target;
  }
}

TEST(OverlappingFaults, PauseBeforeACrashDoesNotResumeTheNextIncarnation) {
  const std::string faults = R"({ "pause": "n1", "at": "2s", "for": "6s" },
    { "crash": "n1", "at": "3s", "restart_after": "1s" },
    { "pause": "n1", "at": "5s", "for": "5s" })";
  EXPECT_EQ(seconds_of(events_of(faults, Kind::node_resumed)), Seconds{10});
}

TEST(OverlappingFaults, LongestActiveDelayApplies) {
  const std::string faults =
      R"({ "delay": ["A", "n1"], "by": "50ms", "at": "2.5s", "for": "15s",
           "direction": "to_server" },
         { "delay": ["A", "n1"], "by": "20ms", "at": "5s", "for": "3s" })";
  const auto renewals = events_of(faults, Kind::renewal_sent);
  const auto confirmed = events_of(faults, Kind::renewed);
  ASSERT_GT(confirmed.size(), 12U);
  ASSERT_EQ(renewals.size(), confirmed.size());
  for (std::size_t i = 0; i < confirmed.size(); ++i) {
    const auto took = confirmed[i].at - renewals[i].at;
    const bool is_late = renewals[i].at > 2'500'000'000 && renewals[i].at < 17'500'000'000;
    EXPECT_EQ(took >= 50'000'000, is_late) << i << ": " << renewals[i].at;
  }
}

TEST(OverlappingFaults, LinkHealsWhenBothPartitionsEnd) {
  for (const std::string modes :
       {"buffer refuse", "refuse buffer", "buffer buffer", "refuse refuse"}) {
    const auto first = modes.substr(0, modes.find(' '));
    const auto second = modes.substr(modes.find(' ') + 1);
    const std::string faults = R"({ "partition": ["A", "n1"], "mode": ")" + first +
                               R"(", "at": "2s", "for": "4s" },
           { "partition": ["A", "n1"], "mode": ")" +
                               second + R"(", "at": "3s", "for": "5s" })";
    EXPECT_EQ(seconds_of(events_of(faults, Kind::link_up)), Seconds{8}) << modes;
    for (const Event& renewed : events_of(faults, Kind::renewed)) {
      EXPECT_TRUE(renewed.at < 2'000'000'000 || renewed.at >= 8'000'000'000) << modes;
    }
  }
}

TEST(OverlappingFaults, ClockReturnsToItsPreviousRate) {
  const std::string faults = R"({ "clock": "n1", "rate_ppm": 500, "at": "2s", "for": "6s" },
    { "clock": "n1", "rate_ppm": 700, "at": "4s", "for": "6s" },
    { "clock": "n1", "freeze": true, "at": "5s", "for": "2s" })";
  std::vector<std::int64_t> rates;
  const std::string server = R"({ "clock": { "rate_ppm": 90 } })";
  for (const Event& change : events_of(faults, Kind::clock_rate, server))
    rates.push_back(change.drift_ppm());
  EXPECT_EQ(rates, (std::vector<std::int64_t>{90, 500, 700, -1'000'000, 700, 700, 90}));
}

TEST(OverlappingFaults, FsyncLatencyRecoversWhenTheFaultEnds) {
  const std::string faults = R"({ "slow_fsync": "n1", "by": "50ms", "at": "1500ms", "for": "7s" })";
  const std::string server = R"({ "persistence": "aof_always" })";
  const auto sent = events_of(faults, Kind::renewal_sent, server);
  const auto confirmed = events_of(faults, Kind::renewed, server);
  ASSERT_EQ(sent.size(), confirmed.size());
  for (std::size_t i = 0; i < sent.size(); ++i) {
    const bool is_slow = sent[i].at > 1'500'000'000 && sent[i].at < 8'500'000'000;
    EXPECT_EQ(confirmed[i].at - sent[i].at >= 50'000'000, is_slow) << sent[i].at;
  }
}

TEST(OverlappingFaults, ErrorsContinueUntilTheLastFaultEnds) {
  const std::string faults = R"({ "error": "n1", "text": "READONLY a", "at": "2s", "for": "4s" },
    { "error": "n1", "text": "READONLY b", "at": "3s", "for": "1500ms" })";
  for (const Event& renewed : events_of(faults, Kind::renewed)) {
    EXPECT_TRUE(renewed.at < 2'000'000'000 || renewed.at >= 6'000'000'000) << renewed.at;
  }
}

TEST(OverlappingFaults, RestartAfterSkipsARunningServer) {
  const std::string faults = R"({ "crash": "n1", "at": "2s", "restart_after": "8s" },
    { "restart": "n1", "at": "3s" })";
  const std::string server = R"({ "persistence": "aof_always" })";
  EXPECT_EQ(seconds_of(events_of(faults, Kind::node_crashed, server)), Seconds{2});
}

}  // namespace
}  // namespace holdfast::simulated
