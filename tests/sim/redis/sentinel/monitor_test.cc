// Tests SENTINEL MONITOR and SENTINEL SET.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/sim/redis/sentinel/sentinel_fixture.h"

namespace holdfast::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Command set_option(std::string_view option, std::string_view value) {
  return {"SENTINEL", "SET", "mymaster", option, value};
}

TEST(SentinelOptions, AreKeptOverARestart) {
  SentinelFixture fixture;
  fixture.run_to(seconds(3));
  EXPECT_EQ(fixture.call("s1", set_option("quorum", "3")), "+OK");
  EXPECT_EQ(fixture.call("s1", Command{"SENTINEL", "MONITOR", "other", "n2", "6379", "1"}), "+OK");
  fixture.server("s1").crash(CrashKind::kill);
  fixture.run_for(seconds(1));
  fixture.server("s1").restart(Persistence::none);
  fixture.run_for(seconds(5));
  EXPECT_NE(fixture.call("s1", Command{"SENTINEL", "MASTER", "mymaster"}).find("quorum 3"),
            std::string::npos);
  EXPECT_EQ(fixture.call("s1", Command{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other"}),
            "[n2 6379]");
}

TEST(SentinelOptions, MonitorAcceptsIpAddressesAndSimulatedHosts) {
  SentinelFixture fixture;
  fixture.run_to(seconds(3));
  const auto monitor = [&fixture](std::string_view host) {
    return fixture.call("s1", Command{"SENTINEL", "MONITOR", host, host, "6379", "1"});
  };
  EXPECT_EQ(monitor("n3"), "+OK");
  EXPECT_EQ(monitor("10.0.0.1"), "+OK");
  EXPECT_EQ(monitor("::1"), "+OK");
  EXPECT_EQ(monitor("n99"), "-ERR Invalid IP address or hostname specified");
}

// The servers do not know the renamed PING, so the sentinel marks them as down.
TEST(SentinelOptions, RenameTheCommandsThatAreSent) {
  SentinelFixture fixture;
  fixture.run_to(seconds(3));
  EXPECT_EQ(
      fixture.call("s1", Command{"SENTINEL", "SET", "mymaster", "rename-command", "PING", "PONG"}),
      "+OK");
  fixture.run_for(seconds(5));
  EXPECT_FALSE(fixture.events_on("+sdown", "s1").empty());
  EXPECT_EQ(
      fixture.call("s1", Command{"SENTINEL", "SET", "mymaster", "rename-command", "ping", "PING"}),
      "+OK");
  fixture.run_for(seconds(2));
  EXPECT_FALSE(fixture.events_on("-sdown", "s1").empty());
}

// The master counts as rebooting until its next PONG, up to a second after INFO shows a new run id.
TEST(SentinelOptions, RebootDownAfterPeriodMarksRestartedMasterDown) {
  const auto seen_down = [](std::string_view period) {
    SentinelFixture fixture({.replicas = 0, .sentinels = 1, .down_after = seconds(5)});
    fixture.run_to(milliseconds(9900));
    fixture.call("s1", set_option("master-reboot-down-after-period", period));
    fixture.server("n1").crash(CrashKind::kill);
    fixture.server("n1").restart(Persistence::none);
    fixture.run_for(seconds(4));
    EXPECT_TRUE(fixture.saw("+reboot"));
    return fixture.saw("+sdown");
  };
  EXPECT_TRUE(seen_down("100"));
  EXPECT_FALSE(seen_down("2000"));
  EXPECT_FALSE(seen_down("0"));  // 0 disables the check.
}

TEST(SentinelChance, SeedDecidesTheId) {
  EXPECT_NE(SentinelFixture({.seed = 1}).call("s1", {"SENTINEL", "MYID"}),
            SentinelFixture({.seed = 2}).call("s1", {"SENTINEL", "MYID"}));
}

TEST(SentinelScripts, KillsTheScriptOfAServerThatSeemsDown) {
  SentinelFixture fixture({.replicas = 0, .down_after = milliseconds(100)});
  fixture.call("n1", {"CONFIG", "SET", "busy-reply-threshold", "10"});
  fixture.call("n1", {"EVAL", "while true do end", "0"});
  fixture.run_to(milliseconds(800));
  EXPECT_EQ(fixture.call("n1", {"PING"}), "+PONG");
}

}  // namespace
}  // namespace holdfast::sim
