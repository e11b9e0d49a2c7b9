#include "scenarios/src/worlds/live/backends/redis/key_tracker.h"

#include <gtest/gtest.h>

#include <string>

#include "scenarios/src/worlds/live/backends/redis/clock_reading.h"
#include "tests/scenarios/worlds/live/one_redis.h"

namespace holdfast::live {
namespace {

using history::Kind;
using namespace std::chrono_literals;

constexpr Duration kServerWallMinusHost = 1'700'000'000s;
constexpr std::int64_t kFrozen = -1'000'000;

class KeyTrackerTest : public testing::Test {
 protected:
  KeyTrackerTest() {
    history_.actors.intern("A");
    history_.actors.intern("B");
    history_.nodes.intern("n1");
    history::LockSetup lock;
    lock.resource = static_cast<history::ResourceId>(history_.resources.intern("lock"));
    history_.setup.locks.push_back(lock);
  }

  void see(const std::string& client, Duration at, std::vector<std::string> arguments,
           Duration ahead = 0s) {
    MonitorLine line;
    line.arrived = Instant(at + 200us);
    line.server_time = WallInstant(kServerWallMinusHost + at + ahead);
    line.client = client == "operator" || client == "lua" ? client
                  : client == "b"                         ? "host:2"
                                                          : "host:1";
    line.arguments = std::move(arguments);
    lines_.push_back(std::move(line));
  }

  // Lets A send a command that the proxy forwards 50 us before it runs. The server's clock stamps
  // its line, which arrives `lag` later.
  void request(Duration at, const std::vector<std::string>& arguments, Duration lag) {
    see("a", at, arguments);
    lines_.back().arrived = Instant(at + lag);
    lines_.back().server_time =
        std::chrono::floor<std::chrono::microseconds>(times_.wall(Instant(at)));
    std::string bytes = "*" + std::to_string(arguments.size()) + "\r\n";
    for (const auto& word : arguments) {
      bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    }
    const Instant forwarded(at - 50us);
    connections_[{1, Instant()}].requests.push_back({forwarded, forwarded, bytes});
  }

  void set_clock(Duration at, Duration ahead, std::int64_t ppm = 0) {
    times_.record_change({Instant(at), WallInstant(kServerWallMinusHost + at + ahead), ppm});
  }

  // Adds keyspace notifications to the last line.
  void notify(const std::vector<std::string>& events) {
    notifies_ = true;
    for (const auto& event : events) lines_.back().notifications.push_back({0, "lock", event});
  }

  // Replays the lines and returns the events as text, such as "set A ta @1000" (time in ms).
  std::vector<std::string> events_until(Duration end) {
    LiveHistory live(history_, Instant());
    worlds::LockKeys ids(history_);
    KeyTracker keys({1, sim::RedisVersion::redis_8_4, notifies_, times_, connections_}, ids,
                    history_.setup.evidence, live);
    keys.replay(lines_, snapshot_);
    keys.expire_until(Instant(end));
    live.finish(Instant(end), history::RunEnd::clients_done);
    std::vector<std::string> words;
    for (const auto& event : history_.events) {
      if (event.kind == Kind::run_ended) continue;
      words.push_back(word(event.kind) + " " + history_.actors[event.actor] + " " +
                      (event.is(Kind::command_executed) ? "" : history_.tokens[event.token]) +
                      " @" + std::to_string(event.at / 1'000'000));
    }
    return words;
  }
  static std::string word(Kind kind) {
    if (kind == Kind::key_set) return "set";
    if (kind == Kind::key_deleted) return "deleted";
    if (kind == Kind::key_expired) return "expired";
    if (kind == Kind::key_ttl_changed) return "ttl";
    return kind == Kind::command_executed ? "executed" : "other";
  }

  history::History history_;
  ClockTimeline times_{kServerWallMinusHost};
  std::vector<MonitorLine> lines_;
  std::optional<KeySnapshot> snapshot_;
  ClientConnections connections_{{{1, Instant()}, {1, {}}}, {{2, Instant()}, {2, {}}}};
  bool notifies_ = false;
};

using Words = std::vector<std::string>;

TEST_F(KeyTrackerTest, SetNxOnUnexpiredKeyChangesNothing) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1400ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  EXPECT_EQ(events_until(1450ms),
            (Words{"set A ta @1000", "executed A  @1000", "executed B  @1400"}));
}

TEST_F(KeyTrackerTest, ReusedPortBelongsToItsLatestConnection) {
  connections_[{1, Instant(2s)}].client = 2;  // B gets the port that A had.
  see("a", 1s, {"SET", "lock", "ta"});
  see("a", 3s, {"SET", "lock", "tb"});
  EXPECT_EQ(events_until(4s),
            (Words{"set A ta @1000", "executed A  @1000", "set B tb @3000", "executed B  @3000"}));
}

TEST_F(KeyTrackerTest, SetNxOnExpiredKeySucceeds) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1502ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  EXPECT_EQ(events_until(1600ms), (Words{"set A ta @1000", "executed A  @1000", "expired  ta @1501",
                                         "set B tb @1502", "executed B  @1502"}));
}

TEST_F(KeyTrackerTest, CommandAtTheDeadlineNeedsNotifications) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1500ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  EXPECT_EQ(events_until(1500ms).back(), "executed B  @1500");
  EXPECT_FALSE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, SetNxWithoutNotificationFailedDespiteLateTimestamp) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  notify({"set", "expire"});
  see("b", 1502ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  EXPECT_EQ(events_until(2s), (Words{"set A ta @1000", "executed A  @1000", "expired  ta @1501",
                                     "executed B  @1502"}));
  EXPECT_TRUE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, ChangeByUnknownCommandIsAGap) {
  see("a", 1s, {"CAD", "lock", "ta"});
  notify({"del"});
  events_until(2s);
  EXPECT_TRUE(history_.setup.evidence.key_gap.starts_with("the effect of CAD"));
}

TEST_F(KeyTrackerTest, FollowsConditionalCommands) {
  see("a", 1s, {"SET", "lock", "ta"});
  notify({"set"});
  see("b", 2s, {"DELEX", "lock", "IFEQ", "tb"});
  see("b", 3s, {"SET", "lock", "tb", "IFEQ", "tb"});
  see("a", 4s, {"DELEX", "lock", "IFEQ", "ta"});
  notify({"del"});
  EXPECT_EQ(events_until(5s),
            (Words{"set A ta @1000", "executed A  @1000", "executed B  @2000", "executed B  @3000",
                   "deleted A ta @4000", "executed A  @4000"}));
  EXPECT_TRUE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, SnapshotOfRealServerIsOrderedAmongCommands) {
  const test::Servers servers;
  const auto server = servers.start("n1");
  times_ = ClockTimeline(read_host_clock().wall_minus_host);
  server->call({"CONFIG", "SET", "notify-keyspace-events", "KA"});
  server->call({"SELECT", "3"});
  server->call({"HSET", "lock", "ta", "1"});
  Monitor monitor(*server);
  snapshot_ = take_snapshot(*server, history::DropCause::restart);
  server->call({"HINCRBY", "lock", "ta", "1"});
  server->call({"PEXPIRE", "lock", "0"});
  ASSERT_TRUE(monitor.catch_up(server->commands(), 5s));
  lines_ = monitor.take();
  for (MonitorLine& line : lines_) {
    if (!line.in_script()) line.client = "host:1";
  }
  notifies_ = true;
  Words changes;
  for (const auto& event : events_until(os::host_now().time_since_epoch())) {
    if (!event.starts_with("executed")) changes.push_back(event.substr(0, event.find(" @")));
  }
  EXPECT_EQ(changes, (Words{"set  ta", "set A ta", "deleted A ta"}));
  EXPECT_TRUE(history_.setup.evidence.server_keys);
}

// The time that Redis uses for expiry can differ from the MONITOR timestamp by a millisecond.
TEST_F(KeyTrackerTest, NotificationDecidesExpiryInLastMillisecond) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  notify({"set", "expire"});
  see("b", 1500ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  notify({"expired", "set", "expire"});
  EXPECT_EQ(events_until(1600ms), (Words{"set A ta @1000", "executed A  @1000", "expired  ta @1500",
                                         "set B tb @1500", "executed B  @1500"}));
}

TEST_F(KeyTrackerTest, ScriptWriteBeforeLastMillisecondOverwrites) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1499ms, {"EVALSHA", "abc", "1", "lock", "tb"});
  see("lua", 1499ms, {"SET", "lock", "tb", "PX", "500"});
  EXPECT_EQ(events_until(1600ms),
            (Words{"set A ta @1000", "executed A  @1000", "set B tb @1499", "executed B  @1499"}));
}

TEST_F(KeyTrackerTest, ScriptCommandsAreAttributedToTheCaller) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "5000"});
  see("b", 2s, {"EVALSHA", "abc", "1", "lock", "tb"});
  see("lua", 2s, {"get", "lock"});
  see("a", 3s, {"EVALSHA", "abc", "1", "lock", "ta"});
  see("lua", 3s, {"get", "lock"});
  see("lua", 3s, {"del", "lock"});
  EXPECT_EQ(events_until(4s), (Words{"set A ta @1000", "executed A  @1000", "executed B  @2000",
                                     "deleted A ta @3000", "executed A  @3000"}));
}

TEST_F(KeyTrackerTest, AnExtensionMovesTheExpiry) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "1000"});
  see("a", 1500ms, {"PEXPIRE", "lock", "1000"});
  EXPECT_EQ(events_until(3s), (Words{"set A ta @1000", "executed A  @1000", "ttl A ta @1500",
                                     "executed A  @1500", "expired  ta @2501"}));
}

TEST_F(KeyTrackerTest, ASetnxWithoutExpireNeverExpires) {
  see("a", 1s, {"SETNX", "lock", "ta"});
  see("b", 90s, {"SETNX", "lock", "tb"});
  EXPECT_EQ(events_until(100s),
            (Words{"set A ta @1000", "executed A  @1000", "executed B  @90000"}));
}

TEST_F(KeyTrackerTest, FlushDropsUnexpiredKeys) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "5000"});
  see("operator", 2s, {"FLUSHALL"});
  see("b", 3s, {"SET", "lock", "tb", "NX", "PX", "500"});
  see("operator", 4s, {"flushdb", "async"});
  EXPECT_EQ(events_until(9s), (Words{"set A ta @1000", "executed A  @1000", "other  ta @2000",
                                     "set B tb @3000", "executed B  @3000", "expired  tb @3501"}));
}

TEST_F(KeyTrackerTest, IgnoresNonLockKeys) {
  see("a", 1s, {"SET", "lock:fence", "1"});
  see("a", 1s, {"DEL", "other"});
  EXPECT_TRUE(events_until(2s).empty());
}

TEST_F(KeyTrackerTest, ForwardClockJumpExpiresKey) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "5000"});
  set_clock(2s, 10s);
  EXPECT_EQ(events_until(3s).back(), "expired  ta @2000");
}

// Valkey sees a clock jump a little late, so commands can fall on either side of it.
TEST_F(KeyTrackerTest, ExpiryIsDecidedByMonitorTimestamps) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "5000"});
  see("b", 2010ms, {"SET", "lock", "tb", "NX", "PX", "5000"});  // Before the jump.
  see("b", 2030ms, {"SET", "lock", "tb", "NX", "PX", "5000"}, 10s);
  for (const Duration noted : {2000ms, 2020ms, 2040ms}) {
    times_ = ClockTimeline(kServerWallMinusHost);
    set_clock(noted, 10s);
    history_.events.clear();
    const Words words = events_until(2100ms);
    ASSERT_EQ(words.size(), 6U);
    EXPECT_TRUE(words[2].starts_with("executed B")) << words[2];
    EXPECT_TRUE(words[3].starts_with("expired  ta @20")) << words[3];
    EXPECT_EQ(words[4], "set B tb @2030");
  }
}

// A write that seemed to run after its reply would make a correct acquire look like one without a
// key.
TEST_F(KeyTrackerTest, LateMonitorLineNeverMovesAWritePastItsReply) {
  for (const Duration jump : {-1000ms, -3ms, 0ms, 3ms, 1000ms}) {
    for (const std::int64_t ppm : {kFrozen, kFrozen / 4, std::int64_t{0}, -kFrozen / 4}) {
      for (const Duration runs_at : {1999ms, 2000ms, 2001ms, 2500ms}) {
        for (const Duration lag : {0ms, 5ms, 2000ms}) {
          times_ = ClockTimeline(kServerWallMinusHost);
          set_clock(2s, jump, ppm);
          lines_.clear();
          request(runs_at, {"SET", "lock", "ta"}, lag);
          events_until(9s);
          const history::Event& write = history_.events.front();
          SCOPED_TRACE(testing::Message() << jump.count() << " ns, " << ppm << " ppm, at "
                                          << runs_at.count() << ", lag " << lag.count());
          EXPECT_EQ(write.kind, Kind::key_set);
          EXPECT_GE(write.at, (runs_at - 50us).count());
          EXPECT_LE(write.at, runs_at.count());
          connections_[{1, Instant()}].requests.clear();
        }
      }
    }
  }
  EXPECT_TRUE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, WritesKeepTheOrderOfMonitorOnAFrozenClock) {
  set_clock(1s, 0s, kFrozen);
  request(2s, {"SET", "lock", "ta"}, 10ms);
  std::swap(connections_[{1, Instant()}].requests, connections_[{2, Instant()}].requests);
  lines_[0].client = "host:2";
  request(2001ms, {"SET", "lock", "tb"}, 9ms);
  std::swap(lines_[0], lines_[1]);  // The server runs B's earlier request later.
  const Words words = events_until(3s);
  EXPECT_EQ(words.at(0), "set A tb @2000");
  EXPECT_EQ(words.at(2), "set B ta @2000");
}

TEST_F(KeyTrackerTest, RepeatedRequestOnAFrozenClockIsAGapOnlyIfItsLineComesAfterTheNextOne) {
  set_clock(1s, 0s, kFrozen);
  request(2000ms, {"SET", "lock", "ta"}, 1ms);
  request(2010ms, {"DEL", "lock"}, 1ms);
  request(2020ms, {"SET", "lock", "ta"}, 1ms);
  const Words words = events_until(3s);
  EXPECT_EQ(words.at(0), "set A ta @1999");
  EXPECT_EQ(words.at(4), "set A ta @2019");
  EXPECT_TRUE(history_.setup.evidence.server_keys);

  for (MonitorLine& line : lines_) line.arrived = Instant(2021ms);
  events_until(3s);
  EXPECT_FALSE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, LateLinesOfRepeatedRequestsAreTimedByARunningClock) {
  request(2000ms, {"SET", "lock", "ta"}, 30ms);
  request(2020ms, {"SET", "lock", "ta"}, 10ms);
  const Words words = events_until(3s);
  EXPECT_EQ(words.at(0), "set A ta @2000");
  EXPECT_EQ(words.at(2), "set A ta @2020");
  EXPECT_TRUE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, WriteWithoutRequestOnAFrozenClockIsAGap) {
  set_clock(1s, 0s, kFrozen);
  see("a", 2s, {"SET", "lock", "ta"}, -1s);
  events_until(3s);
  EXPECT_FALSE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, WriteBeforeTheLineOfAnUntimedChangeIsAGap) {
  set_clock(1s, 0s, kFrozen);
  see("operator", 2s, {"SET", "lock", "x"}, -1s);
  request(2001ms, {"SET", "lock", "ta"}, 10ms);
  events_until(3s);
  EXPECT_TRUE(history_.setup.evidence.server_keys);

  lines_[0].arrived += 5ms;
  events_until(3s);
  EXPECT_FALSE(history_.setup.evidence.server_keys);
}

TEST_F(KeyTrackerTest, KeyMissingAfterRestartIsDropped) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "5000"});
  snapshot_ = KeySnapshot{{}, Instant(2s), history::DropCause::restart};
  events_until(3s);
  const auto& last = history_.events[history_.events.size() - 2];
  EXPECT_EQ(last.kind, Kind::key_dropped);
  EXPECT_EQ(last.drop_cause(), history::DropCause::restart);
}

}  // namespace
}  // namespace holdfast::live
