// Tests each network fault of the proxy between a blocking client and a real server.
#include "scenarios/src/worlds/live/network/proxy.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "scenarios/src/worlds/live/backends/redis/command_connection.h"
#include "sim/core/retransmission.h"
#include "tests/scenarios/worlds/live/one_redis.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongTimeout = 10s;
constexpr Duration kShort = 100ms;

struct LinkedServer {
  test::Servers servers;
  std::unique_ptr<RedisProcess> redis = servers.start("n1");
  Proxy proxy;
  ProxyLink& link = proxy.open("A-n1", redis->port(), Framing::commands);
  CommandConnection client{"127.0.0.1", link.port()};

  std::optional<Reply> call(const Command& command, Duration timeout = kLongTimeout) {
    return client.try_call(command, timeout);
  }
  Reply at_server(const Command& command) { return redis->call(command); }
  // Polls the server directly until `command` returns `wanted`. Returns false on timeout.
  bool server_shows(const Command& command, const Reply& wanted) {
    const Instant end = os::host_now() + kLongTimeout;
    while (os::host_now() < end) {
      if (at_server(command) == wanted) return true;
    }
    return false;
  }
};

TEST(Proxy, ForwardsAndCountsMessages) {
  LinkedServer fixture;
  const std::string large(1 << 20, 'x');
  EXPECT_TRUE(fixture.call({"SET", "k", large})->is_ok());
  EXPECT_EQ(fixture.call({"GET", "k"}), Reply::bulk(large));
  const LinkCounters counters = fixture.link.counters();
  EXPECT_EQ(counters.to_server.messages, 2u);
  EXPECT_EQ(counters.to_client.messages, 2u);
  EXPECT_EQ(counters.connections, 1u);
  EXPECT_EQ(counters.open, 1u);
  EXPECT_EQ(fixture.link.requests().size(), 1u);
}

TEST(Proxy, AliasReplacesTheHostOnlyInRepliesThatNameAServer) {
  LinkedServer fixture;
  const std::string port = std::to_string(fixture.redis->port());
  const ProxyLink& link =
      fixture.proxy.open_alias("B-n1", SocketAddress::loopback(fixture.redis->port()),
                               Framing::commands, {"127.1.2.3", {port}}, fixture.redis->port());
  EXPECT_EQ(link.port(), fixture.redis->port());

  CommandConnection client{link.host(), link.port()};
  EXPECT_EQ(client.try_call({"ECHO", "127.0.0.1:" + port}, kLongTimeout),
            Reply::bulk("127.1.2.3:" + port));
  EXPECT_EQ(client.try_call({"ECHO", "127.0.0.1:7"}, kLongTimeout), Reply::bulk("127.0.0.1:7"));
}

TEST(Proxy, HeldRequestRunsOnlyAfterRelease) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.hold(Direction::to_server);
  EXPECT_EQ(fixture.call({"SET", "k", "late"}, kShort), std::nullopt);
  EXPECT_TRUE(fixture.at_server({"GET", "k"}).is_nil());
  const LinkCounters held = fixture.link.counters();
  EXPECT_EQ(held.to_server.held, 1u);
  EXPECT_EQ(held.to_server.queued, 1u);
  EXPECT_GT(held.to_server.queued_bytes, 0u);
  fixture.link.release(Direction::to_server);
  EXPECT_TRUE(fixture.server_shows({"GET", "k"}, Reply::bulk("late")))
      << "a request in flight must run even though the client has disconnected";
  EXPECT_EQ(fixture.link.counters().to_server.queued, 0u);
}

TEST(Proxy, CommandRunsWhileItsReplyIsHeld) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.hold(Direction::to_client);
  EXPECT_EQ(fixture.call({"SET", "k", "v"}, kShort), std::nullopt);
  EXPECT_EQ(fixture.at_server({"GET", "k"}), Reply::bulk("v"));
  EXPECT_EQ(fixture.link.counters().to_client.held, 1u);
  fixture.link.release(Direction::both);
  EXPECT_EQ(fixture.call({"GET", "k"}), Reply::bulk("v"));
}

TEST(Proxy, HoldAlsoDelaysConnectionClose) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.hold(Direction::both);
  fixture.redis->kill_hard();
  EXPECT_EQ(fixture.call({"PING"}, kShort), std::nullopt);
  EXPECT_EQ(fixture.client.last_error(), "Resource temporarily unavailable")
      << "expected a timeout";
}

TEST(Proxy, RefuseResetsOpenConnectionsAndRejectsNewOnes) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  const os::FaultEvidence evidence = fixture.link.refuse();
  EXPECT_NE(evidence.observation.find("1 connections reset"), std::string::npos)
      << evidence.observation;
  EXPECT_EQ(fixture.call({"PING"}), std::nullopt);
  EXPECT_EQ(fixture.client.last_error(), "Connection reset by peer");
  EXPECT_EQ(fixture.call({"PING"}), std::nullopt);
  EXPECT_EQ(fixture.client.last_error(), "Connection refused");
  fixture.link.accept();
  EXPECT_TRUE(fixture.call({"PING"}));
}

TEST(Proxy, ResetAfterExecutionLosesTheReplyOnly) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.drop_replies(1, true);
  EXPECT_EQ(fixture.call({"SET", "k", "v"}), std::nullopt);
  EXPECT_EQ(fixture.client.last_error(), "Connection reset by peer");
  EXPECT_EQ(fixture.at_server({"GET", "k"}), Reply::bulk("v"));
  EXPECT_EQ(fixture.link.counters().dropped, 1u);
  EXPECT_EQ(fixture.link.counters().resets, 1u);
  EXPECT_EQ(fixture.call({"GET", "k"}), Reply::bulk("v")) << "a new connection must be unaffected";
}

TEST(Proxy, DroppedReplyDoesNotAffectNextConnection) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.drop_replies(1, false);
  EXPECT_EQ(fixture.call({"SET", "k", "v"}, kShort), std::nullopt);
  EXPECT_EQ(fixture.at_server({"GET", "k"}), Reply::bulk("v"));
  EXPECT_EQ(fixture.link.counters().dropped, 1u);
  EXPECT_EQ(fixture.call({"GET", "k"}), Reply::bulk("v"));
}

TEST(Proxy, ClientCanReconnectAfterReset) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.reset();
  EXPECT_EQ(fixture.link.counters().open, 0u);
  EXPECT_EQ(fixture.call({"PING"}), std::nullopt);
  EXPECT_TRUE(fixture.call({"PING"}));
  EXPECT_EQ(fixture.link.counters().connections, 2u);
}

TEST(Proxy, DelaysOfBothDirectionsAddUp) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.delay(Direction::to_server, 60ms);
  fixture.link.delay(Direction::to_client, 40ms);
  const Instant begin = os::host_now();
  ASSERT_TRUE(fixture.call({"PING"}));
  EXPECT_GE(os::host_now() - begin, 100ms);
  fixture.link.delay(Direction::both, Duration::zero());
  ASSERT_TRUE(fixture.call({"PING"}));
  EXPECT_EQ(fixture.link.counters().to_client.messages, 3u);
}

TEST(Proxy, HeldHandshakeLetsNoRequestThrough) {
  LinkedServer fixture;
  fixture.link.set_rules({.partition = {.holds_to_client = true}, .holds_handshakes = true});
  CommandConnection early("127.0.0.1", fixture.link.port());
  EXPECT_FALSE(early.try_call({"SET", "k", "v"}, std::chrono::milliseconds(100)));
  EXPECT_TRUE(fixture.redis->call({"GET", "k"}).is_nil());

  fixture.link.set_rules({});
  EXPECT_TRUE(fixture.call({"PING"}));
}

TEST(Proxy, PortCanLeadToAnotherLinkWhileOpenConnectionsStay) {
  LinkedServer fixture;
  const auto other = fixture.servers.start("n2");
  ProxyLink& second = fixture.proxy.open("second", other->port(), Framing::commands);
  ASSERT_TRUE(fixture.call({"SET", "k", "first"}));
  ASSERT_TRUE(other->call({"SET", "k", "second"}).is_ok());
  fixture.link.lead_to(second);
  EXPECT_EQ(fixture.call({"GET", "k"}), Reply::bulk("first"));

  // A fault on the first link no longer keeps new connections out.
  fixture.link.set_rules({.partition = {.refuses = true}});
  EXPECT_EQ(fixture.call({"GET", "k"}), std::nullopt);
  EXPECT_EQ(fixture.call({"GET", "k"}), Reply::bulk("second"));
  EXPECT_EQ(fixture.link.requests().size(), 1u);
  EXPECT_EQ(second.requests().size(), 1u);

  second.set_rules({.partition = {.refuses = true}});
  EXPECT_TRUE(refuses(SocketAddress::loopback(fixture.link.port())));
}

TEST(Proxy, LostDataWaitsForItsRetransmission) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.set_rules({.partition = {.holds_to_server = true, .loses_packets = true}});
  const Instant sent = os::host_now();
  std::jthread healer([&] {
    while (fixture.link.counters().to_server.queued == 0) std::this_thread::sleep_for(1ms);
    std::this_thread::sleep_for(450ms);
    fixture.link.set_rules({});
  });
  ASSERT_TRUE(fixture.call({"PING"}));
  EXPECT_GE(os::host_now() - sent, 4 * sim::kDataBackoff.timeout);
}

TEST(Proxy, RefusesConnectionsWhileTargetIsDown) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.redis->kill_hard();
  const Instant end = os::host_now() + kLongTimeout;
  do {
    EXPECT_EQ(fixture.call({"PING"}), std::nullopt);
  } while (fixture.client.last_error() != "Connection refused" && os::host_now() < end);
  EXPECT_EQ(fixture.client.last_error(), "Connection refused");
  fixture.redis->restart(model::Persistence::none, std::nullopt);
  std::optional<Reply> pong;
  while (!pong && os::host_now() < end) pong = fixture.call({"PING"});
  EXPECT_TRUE(pong);
}

// Replication is asynchronous, so a failover loses a lock that has not reached the replica.
TEST(Proxy, AHeldReplicationLinkLosesTheLockWhenTheMasterDies) {
  test::Servers servers;
  const auto master = servers.start("n1");
  Proxy proxy;
  ProxyLink& link = proxy.open("n1r-n1", master->port(), Framing::bytes);
  RedisOptions options = servers.options("n1r");
  options.replica_of = MasterAddress{"127.0.0.1", link.port()};
  const auto replica = servers.start(options);
  ASSERT_TRUE(master->call({"SET", "before", "x"}).is_ok());
  master->wait_for_replicas(1, kLongTimeout);

  link.hold(Direction::to_client);
  ASSERT_TRUE(master->call({"SET", "lock", "A", "NX", "PX", "30000"}).is_ok());
  const Instant end = os::host_now() + kLongTimeout;
  while (link.counters().to_client.queued_bytes == 0 && os::host_now() < end) {
  }
  EXPECT_GT(link.counters().to_client.queued_bytes, 0u);
  EXPECT_GT(master->replication_offset(), replica->replication_offset());
  master->kill_hard();
  link.refuse();
  replica->promote();
  EXPECT_EQ(replica->call({"GET", "before"}), Reply::bulk("x"));
  EXPECT_TRUE(replica->call({"GET", "lock"}).is_nil());
}

TEST(Proxy, AnUndisturbedReplicationLinkKeepsTheLock) {
  test::Servers servers;
  const auto master = servers.start("n1");
  Proxy proxy;
  ProxyLink& link = proxy.open("n1r-n1", master->port(), Framing::bytes);
  RedisOptions options = servers.options("n1r");
  options.replica_of = MasterAddress{"127.0.0.1", link.port()};
  const auto replica = servers.start(options);
  ASSERT_TRUE(master->call({"SET", "lock", "A", "NX", "PX", "30000"}).is_ok());
  master->wait_for_replicas(1, kLongTimeout);
  master->kill_hard();
  replica->promote();
  EXPECT_EQ(replica->call({"GET", "lock"}), Reply::bulk("A"));
}

TEST(Proxy, CanBeDestroyedWithHeldConnections) {
  LinkedServer fixture;
  ASSERT_TRUE(fixture.call({"PING"}));
  fixture.link.hold(Direction::both);
  EXPECT_EQ(fixture.call({"PING"}, kShort), std::nullopt);
}

}  // namespace
}  // namespace holdfast::live
