#include "scenarios/src/worlds/live/live_history.h"

#include <gtest/gtest.h>

namespace holdfast::live {
namespace {

using history::Kind;
using namespace std::chrono_literals;

ClientLine line(Kind kind, Duration at, std::int64_t a = 0, std::int64_t b = 0) {
  ClientLine one;
  one.event.at = (100s + at).count();
  one.event.kind = kind;
  one.event.grant = 7;
  one.event.raw_a = a;
  one.event.raw_b = b;
  return one;
}
ClientLine watch(Duration at, Duration until) {
  return line(Kind::valid_until_reached, at, (100s + until).count());
}

class LiveHistoryTest : public testing::Test {
 protected:
  // Returns the times of the valid_until_reached events in milliseconds.
  std::vector<std::int64_t> reached(Duration end) {
    live_.finish(Instant(100s + end), history::RunEnd::clients_done);
    std::vector<std::int64_t> times;
    for (const auto& event : history_.events) {
      if (event.kind == Kind::valid_until_reached) times.push_back(event.at / 1'000'000);
    }
    return times;
  }
  history::History history_;
  LiveHistory live_{history_, Instant(100s)};
};

TEST_F(LiveHistoryTest, EmitsValidityEndForPausedClient) {
  live_.add(1, watch(1s, 5s));
  EXPECT_EQ(reached(20s), std::vector<std::int64_t>{5000});
}

TEST_F(LiveHistoryTest, RenewalPostponesValidityEnd) {
  live_.add(1, watch(1s, 5s));
  live_.add(1, watch(3s, 8s));
  EXPECT_EQ(reached(20s), std::vector<std::int64_t>{8000});
}

TEST_F(LiveHistoryTest, LateRenewalDoesNotCancelValidityEnd) {
  live_.add(1, watch(1s, 5s));
  live_.add(1, watch(6s, 8s));
  EXPECT_EQ(reached(20s), (std::vector<std::int64_t>{5000, 8000}));
}

TEST_F(LiveHistoryTest, ReleaseAndCrashCancelValidityEnd) {
  live_.add(1, watch(1s, 5s));
  live_.add(1, line(Kind::valid_until_reached, 2s, kCancelWatch));
  live_.add(2, watch(1s, 5s));
  history::Event crash;
  crash.kind = Kind::process_crashed;
  crash.actor = 2;
  live_.add(Instant(103s), crash);
  EXPECT_TRUE(reached(20s).empty());
}

TEST_F(LiveHistoryTest, SortsEventsByHostTime) {
  live_.add(1, line(Kind::acquire_called, 2s));
  history::Event crash;
  crash.kind = Kind::node_crashed;
  live_.add(Instant(101s), crash);
  live_.finish(Instant(103s), history::RunEnd::clients_done);
  ASSERT_EQ(history_.events.size(), 3U);
  EXPECT_EQ(history_.events[0].kind, Kind::node_crashed);
  EXPECT_EQ(history_.events[0].at, 1'000'000'000);
  EXPECT_EQ(history_.events[1].kind, Kind::acquire_called);
  EXPECT_EQ(history_.events[2].kind, Kind::run_ended);
}

TEST(ClientProtocol, EventLineRoundTrips) {
  ClientLine one = line(Kind::attempt_sent, 1s, -5, 1'000'000'000'000);
  one.resource = "jobs/42";
  one.token = "abc:1";
  std::string text = to_line(one);
  ASSERT_EQ(text.back(), '\n');
  text.pop_back();
  const auto back = parse_client_line(text);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->event.at, one.event.at);
  EXPECT_EQ(back->event.kind, one.event.kind);
  EXPECT_EQ(back->event.raw_a, one.event.raw_a);
  EXPECT_EQ(back->event.raw_b, one.event.raw_b);
  EXPECT_EQ(back->resource, one.resource);
  EXPECT_EQ(back->token, one.token);
}

TEST(ClientProtocol, RejectsMalformedLines) {
  EXPECT_FALSE(parse_client_line(""));
  EXPECT_FALSE(parse_client_line("12\t3"));
  EXPECT_FALSE(parse_client_line("12\t999\t0\t0\t0\t0\tr\tt"));
}

TEST(ClientProtocol, ConfigRoundTrips) {
  ClientConfig config;
  config.scenario_text = "{ \"a\": 1 } // \n";
  config.client = "A";
  config.scale = 0.1;
  config.start_at = 123456789012345;
  config.addresses.push_back({"n1", "127.0.0.1", 4711});
  const std::string text = to_json_line(config);
  EXPECT_EQ(text.find('\n'), text.size() - 1);
  const auto back = parse_client_config(text);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->scenario_text, config.scenario_text);
  EXPECT_EQ(back->start_at, config.start_at);
  ASSERT_EQ(back->addresses.size(), 1U);
  EXPECT_EQ(back->addresses[0].port, 4711);
  EXPECT_FALSE(parse_client_config("not json"));
}

}  // namespace
}  // namespace holdfast::live
