// Tests old masters that return after a failover, partitions, and Sentinel's TILT mode.
#include <gtest/gtest.h>

#include "tests/sim/redis/sentinel/sentinel_fixture.h"

namespace holdfast::sim {
namespace {

// Writes to `node` every millisecond for `time`. Returns how long it kept accepting writes.
Duration accepts_writes_for(SentinelFixture& fixture, const std::string& node, Duration time) {
  const Duration start = fixture.now();
  Duration last{};
  while (fixture.now() - start < time) {
    if (fixture.write(node) == "+OK") last = fixture.now() - start;
    fixture.run_for(milliseconds(1));
  }
  return last;
}

TEST(SentinelStaleMaster, ResumedMasterAcceptsWritesForTenSecondsAndLosesThem) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    SentinelFixture fixture({.seed = seed});
    fixture.run_to(seconds(20));
    const SessionId waiting = fixture.server("n1").open_session(0);
    fixture.server("n1").pause();
    fixture.server("n1").receive(waiting, Command{"SET", "waited", "1"});
    fixture.run_for(seconds(6));
    EXPECT_TRUE(has_new_master(fixture));
    fixture.server("n1").resume();
    EXPECT_TRUE(fixture.server("n1").holds("waited", "1"));
    const Duration time = accepts_writes_for(fixture, "n1", seconds(12));
    EXPECT_GE(time, milliseconds(9990)) << seed;
    EXPECT_LE(time, milliseconds(10'250)) << seed;
    EXPECT_EQ(fixture.write("n1").substr(0, 9), "-READONLY");
    EXPECT_TRUE(fixture.saw("+convert-to-slave"));
    fixture.run_for(seconds(5));  // repl-diskless-sync-delay
    EXPECT_EQ(fixture.server("n1").keys(), 0U);
  }
}

TEST(SentinelStaleMaster, AMasterRestartedAfterTheFailoverTakesWritesForTenSeconds) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(8));
  fixture.server("n1").restart(Persistence::none);
  EXPECT_TRUE(fixture.server("n1").is_master());
  const Duration time = accepts_writes_for(fixture, "n1", seconds(13));
  // The sentinels first reconnect, then need ten seconds to demote the old master.
  EXPECT_GE(time, seconds(10));
  EXPECT_LE(time, milliseconds(11'300));
  EXPECT_FALSE(fixture.server("n1").is_master());
}

// This is the negative control for the previous test.
TEST(SentinelStaleMaster, OldMasterIsNeverDemotedWithoutSentinels) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(8));
  fixture.each_sentinel([&](const auto& each) { fixture.server(each).crash(CrashKind::kill); });
  fixture.server("n1").restart(Persistence::none);
  fixture.run_for(seconds(40));
  EXPECT_TRUE(fixture.server("n1").is_master());
}

// Without min-replicas-to-write, both masters accept writes at the same time.
TEST(SentinelStaleMaster, PartitionedMasterAcceptsWritesUntilWellAfterHeal) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  const Duration begin = fixture.now();
  fixture.each_sentinel([&](const auto& each) { fixture.partition(each, "n1"); });
  for (const char* replica : {"n2", "n3"}) fixture.link(replica).hold_stream(true);
  ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(4)));
  EXPECT_GE(fixture.now() - begin, milliseconds(1200));
  EXPECT_LE(fixture.now() - begin, milliseconds(2600));
  EXPECT_EQ(fixture.write("n1"), "+OK");
  EXPECT_EQ(fixture.write(fixture.server("n2").is_master() ? "n2" : "n3"), "+OK");
  fixture.run_to(begin + seconds(12));
  EXPECT_EQ(fixture.write("n1"), "+OK");
  fixture.each_sentinel([&](const auto& each) { fixture.heal(each, "n1"); });
  for (const char* replica : {"n2", "n3"}) fixture.link(replica).hold_stream(false);
  const Duration time = accepts_writes_for(fixture, "n1", seconds(16));
  EXPECT_GE(time, seconds(8));
  EXPECT_LE(time, seconds(14));
  EXPECT_FALSE(fixture.server("n1").is_master());
}

TEST(SentinelTilt, StartsAfterClockJumpOrPauseAndLastsThirtySeconds) {
  enum class Cause { forward, back, stop };
  for (const Cause cause : {Cause::forward, Cause::back, Cause::stop}) {
    SentinelFixture fixture;
    fixture.run_to(seconds(20));
    const Duration begin = fixture.now();
    if (cause == Cause::forward) fixture.server("s1").step_wall(seconds(5));
    if (cause == Cause::back) fixture.server("s1").step_wall(-seconds(1));
    if (cause == Cause::stop) {
      fixture.server("s1").pause();
      fixture.run_for(seconds(3));
      fixture.server("s1").resume();
    }
    fixture.run_to(begin + seconds(40));
    ASSERT_EQ(fixture.events_on("+tilt").size(), 1U);
    ASSERT_EQ(fixture.events_on("-tilt").size(), 1U);
    EXPECT_EQ(fixture.events_on("+tilt")[0].text, "#tilt mode entered");
    const Duration lasted = fixture.first("-tilt") - fixture.first("+tilt");
    EXPECT_GE(lasted, milliseconds(29'990));
    EXPECT_LE(lasted, milliseconds(30'150));
  }
}

TEST(SentinelTilt, DoesNotBeginWithASmallJump) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.server("s1").step_wall(milliseconds(1800));
  fixture.run_for(seconds(5));
  EXPECT_FALSE(fixture.saw("+tilt"));
}

TEST(SentinelTilt, OneTiltedSentinelDoesNotDelayFailover) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.server("s1").step_wall(seconds(5));
  fixture.run_for(seconds(2));
  const Duration crash_time = fixture.now();
  fixture.server("n1").crash(CrashKind::kill);
  ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, seconds(9)));
  EXPECT_LE(fixture.now() - crash_time, milliseconds(2000));
  fixture.run_for(seconds(5));
  EXPECT_TRUE(fixture.saw("+switch-master", "s1"));
  EXPECT_FALSE(fixture.saw("+sdown", "s1"));
}

// When TILT ends, every replica has been disconnected for too long to be promoted.
TEST(SentinelTilt, AllSentinelsTiltedPreventsFailover) {
  SentinelFixture fixture({.failover_timeout = seconds(10)});
  fixture.run_to(seconds(20));
  fixture.each_sentinel([&](const auto& each) { fixture.server(each).step_wall(seconds(5)); });
  fixture.run_for(seconds(1));
  const Duration crash_time = fixture.now();
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(80));
  const auto aborts = fixture.events_on("-failover-abort-no-good-slave");
  ASSERT_GE(aborts.size(), 2U);
  EXPECT_GE(aborts[0].at - crash_time, seconds(29));
  EXPECT_LE(aborts[0].at - crash_time, seconds(33));
  EXPECT_FALSE(has_new_master(fixture));
}

TEST(SentinelStaleMaster, ClientPauseOfAReplicaMakesItLookDownUntilItEnds) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    SentinelFixture fixture({.seed = seed});
    fixture.run_to(seconds(20));
    const Duration begin = fixture.now();
    EXPECT_EQ(fixture.call("n2", Command{"CLIENT", "PAUSE", "6000", "WRITE"}), "+OK");
    fixture.run_for(seconds(10));
    ASSERT_TRUE(fixture.saw("+sdown"));
    // The pause blocks the next hello PUBLISH, and the PINGs queue behind it.
    EXPECT_GE(fixture.first("+sdown") - begin, milliseconds(1000));
    EXPECT_LE(fixture.first("+sdown") - begin, milliseconds(4200));
    EXPECT_GE(fixture.first("-sdown") - begin, seconds(6));
    EXPECT_LE(fixture.first("-sdown") - begin, milliseconds(6200));
    EXPECT_EQ(fixture.events_on("+odown").size(), 0U);
  }
}

TEST(SentinelStaleMaster, ClientPauseOfTheMasterLeadsToAFailover) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  const Duration begin = fixture.now();
  EXPECT_EQ(fixture.call("n1", Command{"CLIENT", "PAUSE", "4000", "WRITE"}), "+OK");
  EXPECT_EQ(fixture.write("n1"), "none");
  ASSERT_TRUE(fixture.run_until([&] { return has_new_master(fixture); }, milliseconds(4500)));
  fixture.run_to(begin + milliseconds(4010));
  EXPECT_TRUE(fixture.server("n1").is_master());
  EXPECT_TRUE(fixture.server("n1").holds("k", "1"));  // The stale master ran the postponed write.
}

TEST(Sentinels, FindEachOtherAndTheReplicasByThemselves) {
  SentinelFixture fixture({.know_each_other = false});
  fixture.run_to(seconds(5));
  EXPECT_EQ(fixture.events_on("+slave", "s1").size(), 2U);
  EXPECT_EQ(fixture.events_on("+sentinel", "s1").size(), 2U);
  EXPECT_EQ(fixture.call("s1", Command{"SENTINEL", "CKQUORUM", "mymaster"}),
            "+OK 3 usable Sentinels. Quorum and failover authorization can be reached");
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(8));
  EXPECT_TRUE(has_new_master(fixture));
}

TEST(Sentinels, RememberMasterAfterRestart) {
  SentinelFixture fixture;
  fixture.run_to(seconds(20));
  fixture.server("n1").crash(CrashKind::kill);
  fixture.run_for(seconds(8));
  const std::string now = fixture.server("n2").is_master() ? "[n2 6379]" : "[n3 6379]";
  fixture.server("s1").crash(CrashKind::kill);
  fixture.run_for(seconds(1));
  fixture.server("s1").restart(Persistence::none);
  fixture.run_for(seconds(5));
  EXPECT_EQ(fixture.call("s1", Command{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"}), now);
  EXPECT_EQ(fixture.call("s1", Command{"SENTINEL", "CKQUORUM", "mymaster"}).substr(0, 5), "+OK 3");
}

TEST(Sentinels, ReplyToClientCommands) {
  SentinelFixture fixture;
  fixture.run_to(seconds(3));
  const auto call = [&](Command command) { return fixture.call("s1", std::move(command)); };
  EXPECT_EQ(call(Command{"PING"}), "+PONG");
  EXPECT_EQ(call(Command{"ROLE"}), "[sentinel [mymaster]]");
  EXPECT_EQ(call(Command{"CLIENT", "SETNAME", "me"}), "+OK");
  EXPECT_NE(call(Command{"HELLO"}).find(" mode sentinel modules "), std::string::npos);
  const std::string id = call(Command{"SENTINEL", "MYID"});
  EXPECT_EQ(id.size(), 40U);
  EXPECT_NE(fixture.call("s2", {"SENTINEL", "SENTINELS", "mymaster"}).find(id), std::string::npos);
  EXPECT_EQ(call(Command{"SENTINEL", "MASTER", "mymaster"}).substr(0, 30),
            "[name mymaster ip n1 port 6379");
  EXPECT_EQ(call(Command{"SENTINEL", "MASTER", "x"}), "-ERR No such master with that name");
  EXPECT_EQ(call(Command{"GET", "k"}).substr(0, 27), "-ERR unknown command 'GET',");
  EXPECT_EQ(call(Command{"SENTINEL", "NONE"}),
            "-ERR unknown subcommand 'NONE'. Try SENTINEL HELP.");
  EXPECT_EQ(call(Command{"PUBLISH", "news", "x"}),
            "-ERR Only HELLO messages are accepted by Sentinel instances.");
  EXPECT_EQ(call(Command{"SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "n1", "6379", "0", "*"}),
            "[:0 * :0]");
  EXPECT_NE(call(Command{"INFO"})
                .find("master0:name=mymaster,status=ok,address=n1:6379,slaves=2,"
                      "sentinels=3"),
            std::string::npos);
  EXPECT_NE(call(Command{"SENTINEL", "REPLICAS", "mymaster"}).find("name n2:6379"),
            std::string::npos);
  // A regular server has no SENTINEL command.
  EXPECT_EQ(fixture.call("n1", Command{"SENTINEL", "MASTERS"}).substr(0, 31),
            "-ERR unknown command 'SENTINEL'");
}

}  // namespace
}  // namespace holdfast::sim
