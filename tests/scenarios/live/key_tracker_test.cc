#include "scenarios/live/backends/redis/key_tracker.h"

#include <gtest/gtest.h>

#include <string>

namespace holdfast::live {
namespace {

using history::Kind;
using namespace std::chrono_literals;

constexpr Duration kServerWallMinusHost = 1'700'000'000s;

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
    line.client = client;
    line.arguments = std::move(arguments);
    lines_.push_back(std::move(line));
  }

  // Replays the lines and returns the events as text, such as "set A ta @1000" (time in ms).
  std::vector<std::string> events_until(Duration end) {
    LiveHistory live(history_, Instant());
    KeyTracker keys(1, history_, live, [](const std::string& client) -> history::ActorId {
      return client == "a" ? 1 : client == "b" ? 2 : 0;
    });
    keys.replay(lines_, times_);
    keys.finish(Instant(end), times_);
    live.finish(Instant(end), history::RunEnd::clients_done);
    std::vector<std::string> words;
    for (const auto& event : history_.events) {
      if (event.kind == Kind::run_ended) continue;
      words.push_back(word(event.kind) + " " + history_.actors[event.actor] + " " +
                      history_.tokens[event.token] + " @" + std::to_string(event.at / 1'000'000));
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
};

using Words = std::vector<std::string>;

TEST_F(KeyTrackerTest, SetNxOnUnexpiredKeyChangesNothing) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1400ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  EXPECT_EQ(events_until(1450ms),
            (Words{"set A ta @1000", "executed A  @1000", "executed B  @1400"}));
}

TEST_F(KeyTrackerTest, SetNxOnExpiredKeySucceeds) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1502ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  EXPECT_EQ(events_until(1600ms), (Words{"set A ta @1000", "executed A  @1000", "expired  ta @1501",
                                         "set B tb @1502", "executed B  @1502"}));
}

TEST_F(KeyTrackerTest, KeyStillExistsAtItsDeadline) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1500ms, {"SET", "lock", "tb", "NX", "PX", "500"});
  EXPECT_EQ(events_until(1500ms).back(), "executed B  @1500");
}

// The time that Redis uses for expiry can differ from the MONITOR timestamp by a millisecond.
TEST_F(KeyTrackerTest, ScriptWriteInLastMillisecondImpliesExpiry) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "500"});
  see("b", 1500ms, {"EVALSHA", "abc", "1", "lock", "tb"});
  see("lua", 1500ms, {"SET", "lock", "tb", "PX", "500"});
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
                                     "deleted A ta @3000", "executed A ta @3000"}));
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
  times_.record_change(Instant(2s), 10s, 0);
  EXPECT_EQ(events_until(3s).back(), "expired  ta @2000");
}

// The recorded time of a clock jump is approximate, so commands can fall on either side of it.
TEST_F(KeyTrackerTest, ExpiryIsDecidedByMonitorTimestamps) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "5000"});
  see("b", 2010ms, {"SET", "lock", "tb", "NX", "PX", "5000"});  // Before the jump.
  see("b", 2030ms, {"SET", "lock", "tb", "NX", "PX", "5000"}, 10s);
  for (const Duration noted : {2000ms, 2020ms, 2040ms}) {
    times_ = ClockTimeline(kServerWallMinusHost);
    times_.record_change(Instant(noted), 10s, 0);
    history_.events.clear();
    const Words words = events_until(2100ms);
    ASSERT_EQ(words.size(), 6U);
    EXPECT_TRUE(words[2].starts_with("executed B")) << words[2];
    EXPECT_TRUE(words[3].starts_with("expired  ta @20")) << words[3];
    EXPECT_EQ(words[4], "set B tb @2030");
  }
}

TEST_F(KeyTrackerTest, KeyMissingAfterRestartIsDropped) {
  see("a", 1s, {"SET", "lock", "ta", "NX", "PX", "5000"});
  LiveHistory live(history_, Instant());
  KeyTracker keys(1, history_, live, [](const std::string&) -> history::ActorId { return 1; });
  keys.replay(lines_, times_);
  keys.record_snapshot("lock", "", -2, Instant(2s), times_, history::DropCause::restart);
  live.finish(Instant(3s), history::RunEnd::clients_done);
  const auto& last = history_.events[history_.events.size() - 2];
  EXPECT_EQ(last.kind, Kind::key_dropped);
  EXPECT_EQ(last.drop_cause(), history::DropCause::restart);
}

}  // namespace
}  // namespace holdfast::live
