// Each fault of a link, between a plain connection and a real server.
#include "scenarios/live/network/proxy.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "scenarios/live/backends/redis/command_connection.h"
#include "tests/scenarios/live/one_redis.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;

constexpr Duration kPatience = 10s;
constexpr Duration kShort = 100ms;

struct LinkedServer {
  test::Servers servers;
  std::unique_ptr<RedisProcess> redis = servers.start("n1");
  Proxy proxy;
  ProxyLink& link = proxy.open("A-n1", redis->port(), Traffic::commands);
  CommandConnection client{"127.0.0.1", link.port()};

  std::optional<Reply> call(const Command& command, Duration timeout = kPatience) {
    return client.try_call(command, timeout);
  }
  Reply at_server(const Command& command) { return redis->call(command); }
  // The fault has struck when the server has done this much.
  bool server_shows(const Command& command, const Reply& wanted) {
    const Instant end = host_now() + kPatience;
    while (host_now() < end) {
      if (at_server(command) == wanted) return true;
    }
    return false;
  }
};

TEST(Proxy, PassesRequestsAndRepliesOnAndCountsThem) {
  LinkedServer cluster;
  const std::string large(1 << 20, 'x');
  EXPECT_TRUE(cluster.call({"SET", "k", large})->is_ok());
  EXPECT_EQ(cluster.call({"GET", "k"}), Reply::bulk(large));
  const LinkCounters counters = cluster.link.counters();
  EXPECT_EQ(counters.to_server.messages, 2u);
  EXPECT_EQ(counters.to_client.messages, 2u);
  EXPECT_GT(counters.to_server.bytes, large.size());
  EXPECT_EQ(counters.connections, 1u);
  EXPECT_EQ(counters.open, 1u);
  EXPECT_EQ(cluster.link.source_ports().size(), 1u);
}

TEST(Proxy, AHeldRequestIsExecutedAfterTheReleaseNotBefore) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.hold(Direction::to_server);
  EXPECT_EQ(cluster.call({"SET", "k", "late"}, kShort), std::nullopt);
  EXPECT_TRUE(cluster.at_server({"GET", "k"}).is_nil());
  const LinkCounters held = cluster.link.counters();
  EXPECT_EQ(held.to_server.held, 1u);
  EXPECT_EQ(held.to_server.queued, 1u);
  EXPECT_GT(held.to_server.queued_bytes, 0u);
  cluster.link.release(Direction::to_server);
  EXPECT_TRUE(cluster.server_shows({"GET", "k"}, Reply::bulk("late")))
      << "the client has gone, but its request was on its way (FID-X1, X3)";
  EXPECT_EQ(cluster.link.counters().to_server.queued, 0u);
}

TEST(Proxy, AHeldReplyMeansExecutedButNotTold) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.hold(Direction::to_client);
  EXPECT_EQ(cluster.call({"SET", "k", "v"}, kShort), std::nullopt);
  EXPECT_EQ(cluster.at_server({"GET", "k"}), Reply::bulk("v"));
  EXPECT_EQ(cluster.link.counters().to_client.held, 1u);
  cluster.link.release(Direction::both);
  EXPECT_EQ(cluster.call({"GET", "k"}), Reply::bulk("v"));
}

TEST(Proxy, AHoldHidesTheEndOfTheServerToo) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.hold(Direction::both);
  cluster.redis->kill_hard();
  EXPECT_EQ(cluster.call({"PING"}, kShort), std::nullopt);
  EXPECT_EQ(cluster.client.last_error(), "Resource temporarily unavailable") << "not: closed";
}

TEST(Proxy, RefuseResetsWhatIsConnectedAndRefusesTheNext) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  const Proof proof = cluster.link.refuse();
  EXPECT_NE(proof.seen.find("1 connections reset"), std::string::npos) << proof.seen;
  EXPECT_EQ(cluster.call({"PING"}), std::nullopt);
  EXPECT_EQ(cluster.client.last_error(), "Connection reset by peer");
  EXPECT_EQ(cluster.call({"PING"}), std::nullopt);
  EXPECT_EQ(cluster.client.last_error(), "Connection refused");
  cluster.link.accept();
  EXPECT_TRUE(cluster.call({"PING"}));
}

TEST(Proxy, ResetAfterExecutionLosesTheReplyOnly) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.drop_replies(1, true);
  EXPECT_EQ(cluster.call({"SET", "k", "v"}), std::nullopt);
  EXPECT_EQ(cluster.client.last_error(), "Connection reset by peer");
  EXPECT_EQ(cluster.at_server({"GET", "k"}), Reply::bulk("v"));
  EXPECT_EQ(cluster.link.counters().dropped, 1u);
  EXPECT_EQ(cluster.link.counters().resets, 1u);
  EXPECT_EQ(cluster.call({"GET", "k"}), Reply::bulk("v")) << "the next connection is whole";
}

TEST(Proxy, ADroppedReplyIsNeverToldAndTheNextConnectionIsWhole) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.drop_replies(1, false);
  EXPECT_EQ(cluster.call({"SET", "k", "v"}, kShort), std::nullopt);
  EXPECT_EQ(cluster.at_server({"GET", "k"}), Reply::bulk("v"));
  EXPECT_EQ(cluster.link.counters().dropped, 1u);
  EXPECT_EQ(cluster.call({"GET", "k"}), Reply::bulk("v"));
}

TEST(Proxy, ResetClosesAndTheClientMayComeBack) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.reset();
  EXPECT_EQ(cluster.link.counters().open, 0u);
  EXPECT_EQ(cluster.call({"PING"}), std::nullopt);
  EXPECT_TRUE(cluster.call({"PING"}));
  EXPECT_EQ(cluster.link.counters().connections, 2u);
}

TEST(Proxy, ADelayMakesARoundTripLongerInItsDirection) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.delay(Direction::to_server, 60ms);
  cluster.link.delay(Direction::to_client, 40ms);
  const Instant begin = host_now();
  ASSERT_TRUE(cluster.call({"PING"}));
  EXPECT_GE(host_now() - begin, 100ms);
  cluster.link.delay(Direction::both, Duration::zero());
  ASSERT_TRUE(cluster.call({"PING"}));
  EXPECT_EQ(cluster.link.counters().to_client.messages, 3u);
}

TEST(Proxy, RetargetLeadsToTheOtherServer) {
  LinkedServer cluster;
  const auto other = cluster.servers.start("n2");
  ASSERT_TRUE(cluster.call({"SET", "k", "first"}));
  ASSERT_TRUE(other->call({"SET", "k", "second"}).is_ok());
  cluster.link.retarget(other->port());
  EXPECT_EQ(cluster.call({"GET", "k"}), std::nullopt) << "the old connection is reset";
  EXPECT_EQ(cluster.call({"GET", "k"}), Reply::bulk("second"));
}

TEST(Proxy, ADeadTargetIsRefusedAndComesBackOnTheSamePort) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.redis->kill_hard();
  const Instant end = host_now() + kPatience;
  do {
    EXPECT_EQ(cluster.call({"PING"}), std::nullopt);
  } while (cluster.client.last_error() != "Connection refused" && host_now() < end);
  EXPECT_EQ(cluster.client.last_error(), "Connection refused");
  cluster.redis->restart(scenario::Persistence::none, std::nullopt);
  std::optional<Reply> pong;
  while (!pong && host_now() < end) pong = cluster.call({"PING"});
  EXPECT_TRUE(pong);
}

// The catalogue's sixth scenario in small: the loss that every asynchronous replica allows.
TEST(Proxy, AHeldReplicationLinkLosesTheLockWhenTheMasterDies) {
  test::Servers servers;
  const auto master = servers.start("n1");
  Proxy proxy;
  ProxyLink& link = proxy.open("n1r-n1", master->port(), Traffic::replication);
  RedisOptions options = servers.options("n1r");
  options.replica_of = MasterAddress{"127.0.0.1", link.port()};
  const auto replica = servers.start(options);
  ASSERT_TRUE(master->call({"SET", "before", "x"}).is_ok());
  master->wait_for_replicas(1, kPatience);

  link.hold(Direction::to_client);
  ASSERT_TRUE(master->call({"SET", "lock", "A", "NX", "PX", "30000"}).is_ok());
  const Instant end = host_now() + kPatience;
  while (link.counters().to_client.queued_bytes == 0 && host_now() < end) {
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
  ProxyLink& link = proxy.open("n1r-n1", master->port(), Traffic::replication);
  RedisOptions options = servers.options("n1r");
  options.replica_of = MasterAddress{"127.0.0.1", link.port()};
  const auto replica = servers.start(options);
  ASSERT_TRUE(master->call({"SET", "lock", "A", "NX", "PX", "30000"}).is_ok());
  master->wait_for_replicas(1, kPatience);
  master->kill_hard();
  replica->promote();
  EXPECT_EQ(replica->call({"GET", "lock"}), Reply::bulk("A"));
}

TEST(Proxy, EndsWithOpenAndHeldConnections) {
  LinkedServer cluster;
  ASSERT_TRUE(cluster.call({"PING"}));
  cluster.link.hold(Direction::both);
  EXPECT_EQ(cluster.call({"PING"}, kShort), std::nullopt);
}

}  // namespace
}  // namespace holdfast::live
