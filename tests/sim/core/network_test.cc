#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "sim/core/latency_table.h"
#include "sim/core/link.h"
#include "tests/sim/world_fixture.h"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

TEST(LatencyTable, MatchesConfiguredMedianAndP99) {
  const LatencyTable table({200us, 1ms});
  Random random(1, Purpose::latency);
  std::vector<Duration> draws;
  for (int i = 0; i < 100'000; ++i) draws.push_back(table.draw(random));
  std::sort(draws.begin(), draws.end());
  EXPECT_GE(draws.front(), 100us);
  EXPECT_LE(draws.back(), 1800us);
  EXPECT_NEAR(static_cast<double>(draws[50'000].count()), 200e3, 2e3);
  EXPECT_NEAR(static_cast<double>(draws[99'000].count()), 1000e3, 40e3);
}

TEST(LatencyTable, ClampsP99ToMedian) {
  const LatencyTable table({5ms, 1ms});
  Random random(1, Purpose::latency);
  for (int i = 0; i < 1000; ++i) ASSERT_LE(table.draw(random), 5ms);
}

TEST(Network, CarriesACallAndItsReplyWithLatencyBothWays) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.call_at(2s, kB, "set", "n1", kSetB, 250ms);
  fixture.call_at(3s, kB, "get", "n1", kGet, 250ms);
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"set: OK", "set: nil", "get: a"}));
  // The first call needs two round trips, because it must connect first.
  EXPECT_GE(fixture.times[0], 1s + 400us);
  EXPECT_GE(fixture.times[2], 3s + 200us);
  EXPECT_LE(fixture.times[2], 3s + 4ms);
}

TEST(Network, KilledServerSometimesAcceptsAnImmediateReconnect) {
  const auto connection_counts = [](CrashKind kind) {
    std::set<std::uint64_t> counts;
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      WorldFixture fixture(seed);
      fixture.start_both();
      fixture.call_at(1s, kA, "get", "n1", kGet, 250ms);
      fixture.at_time(2s, [&] { fixture.world.server(kN1).crash(kind); });
      fixture.run(3s);
      const auto client = fixture.world.process(kA).env().connect({"n1"}, Role::commands);
      EXPECT_TRUE(client->is_disconnected());
      counts.insert(client->generation());
    }
    return counts;
  };
  EXPECT_EQ(connection_counts(CrashKind::kill), (std::set<std::uint64_t>{1, 2}));
  EXPECT_EQ(connection_counts(CrashKind::power_loss), std::set<std::uint64_t>{1});
}

TEST(Network, ClassifiesRejectedCommandsAsNotExecuted) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(1s, kA, "incr", "n1", {"INCR"}, 250ms);
  fixture.call_at(2s, kA, "no script", "n1", {"EVALSHA", std::string(40, '0'), "0"}, 250ms);
  fixture.run();
  ASSERT_EQ(fixture.log.size(), 2U);
  EXPECT_EQ(fixture.log[0], "incr: not executed: ERR wrong number of arguments for 'incr' command");
  EXPECT_EQ(fixture.log[1].rfind("no script: not executed: NOSCRIPT", 0), 0U);
}

Task<void> many(Env& env, WorldFixture& fixture, RedisClient& client, int number) {
  Command command{"RPUSH", "list", std::to_string(number)};
  const Instant deadline = env.now() + 1s;
  const CallResult result = co_await Call(client, command, deadline);
  fixture.note(std::to_string(number) + ": " + describe(result));
}
Task<void> burst(Env& env, WorldFixture& fixture) {
  const Endpoint endpoint{"n1"};
  const auto client = env.connect(endpoint, Role::commands);
  for (int i = 1; i <= 50; ++i) {
    env.spawn(many(env, fixture, *client, i), ThreadRole::caller);
    const Instant until = env.now() + 10us;
    co_await Sleep(env, until);
  }
}

TEST(Network, PreservesMessageOrderWithinConnection) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    WorldFixture fixture(seed);
    fixture.world.process(kA).start([&fixture](Env& env) { return burst(env, fixture); });
    fixture.run();
    ASSERT_EQ(fixture.log.size(), 50U);
    for (int i = 1; i <= 50; ++i) {
      const std::string number = std::to_string(i);
      EXPECT_EQ(fixture.log[static_cast<std::size_t>(i) - 1], number + ": " + number);
    }
  }
}

TEST(Network, LetsTheSeedDecideWhichOfTwoClientsIsFirst) {
  std::set<std::string> winners;
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    WorldFixture fixture(seed);
    fixture.start_both();
    fixture.call_at(1s, kA, "A", "n1", kSetA, 250ms);
    fixture.call_at(1s, kB, "B", "n1", kSetB, 250ms);
    fixture.run();
    winners.insert(fixture.holds(kN1, "k", "a") ? "A" : "B");
    const auto won =
        std::count_if(fixture.log.begin(), fixture.log.end(),
                      [](const std::string& line) { return line.find("OK") != std::string::npos; });
    EXPECT_EQ(won, 1);
  }
  EXPECT_EQ(winners.size(), 2U);
}

TEST(Network, PartitionHoldsRequestsUntilHealed) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
  fixture.at_time(
      1s, [&] { fixture.world.partition(kA, kN1, Direction::to_server, PartitionMode::buffer); });
  fixture.call_at(1s + 1ms, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(4s, [&] {
    EXPECT_FALSE(fixture.holds(kN1, "k", "a"));
    fixture.world.heal(kA, kN1);
  });
  fixture.run(5s);
  EXPECT_EQ(fixture.log, (Log{"warm: PONG", "set: maybe executed: no reply before the deadline"}));
  EXPECT_TRUE(fixture.holds(kN1, "k", "a"));  // The timed-out SET was still executed.
}

TEST(Network, SeedDelaysLostDataByUpToTheLengthOfThePartition) {
  std::set<Duration> arrivals;
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    WorldFixture fixture(seed);
    fixture.start_both();
    fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
    fixture.at_time(
        1s, [&] { fixture.world.partition(kA, kN1, Direction::both, PartitionMode::hold); });
    fixture.call_at(1s + 1ms, kA, "set", "n1", kSetA, 20s);
    fixture.at_time(5s, [&] { fixture.world.heal(kA, kN1); });
    fixture.run(30s);
    ASSERT_EQ(fixture.log.back(), "set: OK");
    arrivals.insert(fixture.times.back());
  }
  EXPECT_LT(*arrivals.begin(), 6s);
  EXPECT_GT(*arrivals.rbegin(), 7500ms);
  EXPECT_LT(*arrivals.rbegin(), 9100ms);
}

TEST(Network, PartitionTowardClientStillDeliversRequests) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
  fixture.at_time(
      1s, [&] { fixture.world.partition(kA, kN1, Direction::to_client, PartitionMode::buffer); });
  fixture.call_at(1s + 1ms, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(1500ms, [&] { EXPECT_TRUE(fixture.holds(kN1, "k", "a")); });
  fixture.at_time(2s, [&] { fixture.world.heal(kA, kN1); });
  fixture.call_at(3s, kA, "get", "n1", kGet, 250ms);  // Must not receive the SET's reply.
  fixture.run(5s);
  EXPECT_EQ(fixture.log,
            (Log{"warm: PONG", "set: maybe executed: no reply before the deadline", "get: a"}));
}

// This matches live mode's proxy, and a real connection that predates the partition.
TEST(Network, ConnectsDuringPartitionButHoldsRequests) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.world.partition(kA, kN1, Direction::both, PartitionMode::buffer);
  fixture.call_at(1s, kA, "first", "n1", kSetA, 250ms);
  fixture.at_time(2s, [&] { fixture.world.heal(kA, kN1); });
  fixture.call_at(3s, kA, "second", "n1", kGet, 250ms);
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"first: maybe executed: no reply before the deadline", "second: a"}));
}

TEST(Network, RefusingPartitionResetsAndRefusesConnections) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
  fixture.at_time(
      1s, [&] { fixture.world.partition(kA, kN1, Direction::both, PartitionMode::refuse); });
  fixture.call_at(2s, kA, "refused", "n1", kSetA, 250ms);
  fixture.call_at(2s, kB, "other link", "n1", kGet, 250ms);
  fixture.call_at(3s, kA, "waits", "n1", kSetA, 5s);
  fixture.at_time(4s, [&] { fixture.world.heal(kA, kN1); });
  fixture.run();
  EXPECT_EQ(fixture.log,
            (Log{"warm: PONG", "other link: nil",
                 "refused: not executed: not connected before the deadline: Connection "
                 "refused",
                 "waits: OK"}));
  EXPECT_LE(fixture.times.back(), 4300ms);  // The reconnect backoff is at most 250 ms.
}

TEST(Network, ResetLosesReplyAndMayLoseRequest) {
  std::set<bool> executed;
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    WorldFixture fixture(seed);
    fixture.start_both();
    fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
    fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
    fixture.at_time(1s + 30us, [&] { fixture.world.reset_connections(kA, kN1); });
    fixture.call_at(2s, kA, "again", "n1", {"PING"}, 250ms);
    fixture.run(3s);
    ASSERT_EQ(fixture.log,
              (Log{"warm: PONG", "set: maybe executed: connection lost: Connection reset by peer",
                   "again: PONG"}));
    EXPECT_LE(fixture.times[1], 1s + 30us);
    executed.insert(fixture.holds(kN1, "k", "a"));
  }
  EXPECT_EQ(executed.size(), 2U);
}

TEST(Network, ResetDiscardsHeldRequests) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    WorldFixture fixture(seed);
    fixture.start_both();
    fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
    fixture.at_time(900ms, [&] {
      fixture.world.partition(kA, kN1, Direction::to_server, PartitionMode::buffer);
    });
    fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
    fixture.at_time(1100ms, [&] { fixture.world.reset_connections(kA, kN1); });
    fixture.at_time(1200ms, [&] { fixture.world.heal(kA, kN1); });
    fixture.run(3s);
    EXPECT_EQ(fixture.log.back(), "set: maybe executed: connection lost: Connection reset by peer");
    EXPECT_FALSE(fixture.holds(kN1, "k", "a"));
  }
}

TEST(Network, ASlowLinkDelaysItsOwnDirectionOnly) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
  fixture.at_time(900ms, [&] { fixture.world.delay(kA, kN1, Direction::to_client, 100ms); });
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(1s + 5ms, [&] { EXPECT_TRUE(fixture.holds(kN1, "k", "a")); });
  fixture.at_time(1500ms, [&] { fixture.world.delay(kA, kN1, Direction::both, 0ms); });
  fixture.call_at(2s, kA, "get", "n1", kGet, 250ms);
  fixture.run();
  EXPECT_EQ(fixture.log, (Log{"warm: PONG", "set: OK", "get: a"}));
  EXPECT_GE(fixture.times[1], 1100ms);
  EXPECT_LE(fixture.times[2], 2s + 4ms);
}

// TCP has no gaps, so no later reply on the same connection can be delivered.
TEST(Network, DroppedReplyBlocksLaterRepliesUntilReset) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
  fixture.at_time(900ms, [&] { fixture.world.drop_replies(kA, kN1, 1, false); });
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.call_at(1s + 10ms, kA, "get", "n1", kGet, 250ms);
  fixture.call_at(2s, kA, "still", "n1", kGet, 250ms);
  fixture.at_time(3s, [&] { EXPECT_TRUE(fixture.world.reset_connections(kA, kN1)); });
  fixture.call_at(4s, kA, "again", "n1", kGet, 250ms);
  fixture.run();
  const std::string unknown = ": maybe executed: no reply before the deadline";
  EXPECT_EQ(fixture.log,
            (Log{"warm: PONG", "set" + unknown, "get" + unknown, "still" + unknown, "again: a"}));
}

TEST(Network, DroppedReplyCanResetConnection) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(500ms, kA, "warm", "n1", {"PING"}, 250ms);
  fixture.at_time(900ms, [&] { fixture.world.drop_replies(kA, kN1, 1, true); });
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.call_at(2s, kA, "get", "n1", kGet, 250ms);
  fixture.run();
  EXPECT_EQ(fixture.log,
            (Log{"warm: PONG", "set: maybe executed: connection lost: Connection reset by peer",
                 "get: a"}));
}

TEST(Network, FollowsAnAddressThatMovesToAnotherNode) {
  WorldFixture fixture;
  fixture.start_both();
  fixture.call_at(1s, kA, "set", "n1", kSetA, 250ms);
  fixture.at_time(2s, [&] {
    EXPECT_EQ(fixture.world.resolve(kN1), kN1);
    fixture.world.redirect(kN1, kN2);
    EXPECT_EQ(fixture.world.resolve(kN1), kN2);
  });
  fixture.call_at(3s, kA, "moved", "n1", kGet, 250ms);
  fixture.call_at(3s + 10ms, kB, "set", "n1", kSetB, 250ms);
  fixture.run(4s);
  EXPECT_EQ(fixture.log, (Log{"set: OK", "moved: nil", "set: OK"}));
  EXPECT_TRUE(fixture.holds(kN2, "k", "b"));
  EXPECT_TRUE(fixture.holds(kN1, "k", "a"));
}

}  // namespace
}  // namespace holdfast::sim
