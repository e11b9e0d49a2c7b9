// Tests fault commands from the point of view of a TCP client.
#include <gtest/gtest.h>

#include <stdexcept>

#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using test::Client;
using test::TcpClient;

std::string error_of(LoopbackServer& server, const std::string& input) {
  try {
    server.fault(input);
  } catch (const std::invalid_argument& error) {
    return error.what();
  }
  return "done";
}

TEST(ServedFault, PausedNodeAcceptsConnectionsButDoesNotReply) {
  LoopbackServer server;
  TcpClient before(server.port());
  ASSERT_TRUE(before.replies("SET a 1\r\n", "+OK\r\n"));
  server.fault("pause n1");
  TcpClient during(server.port());
  EXPECT_TRUE(during.connected());
  during.send("GET a\r\n");
  before.send("SET a 2\r\n");
  server.fault("status");  // Let the event loop run.
  server.fault("status");
  EXPECT_FALSE(during.has_reply());
  EXPECT_FALSE(before.has_reply());
  server.fault("resume n1");
  EXPECT_EQ(before.read(5), "+OK\r\n");
  EXPECT_EQ(during.read(4), "$1\r\n");
}

TEST(ServedFault, PauseEndsAfterItsDuration) {
  LoopbackServer server;
  server.fault("pause n1 10m");
  TcpClient client(server.port());
  client.send("PING\r\n");
  server.advance(std::chrono::minutes(10));
  EXPECT_EQ(client.read(7), "+PONG\r\n");
}

TEST(ServedFault, StatusListsActiveFaults) {
  LoopbackServer server;
  EXPECT_EQ(server.fault("status").find("active: "), std::string::npos);
  server.fault("error n1 \"OOM x\" for 5s");
  server.fault("slow-fsync n1 2s for 10s");
  const std::string both = server.fault("status");
  EXPECT_NE(both.find("OOM x"), std::string::npos) << both;
  server.advance(std::chrono::seconds(6));
  const std::string one = server.fault("status");
  EXPECT_EQ(one.find("OOM x"), std::string::npos) << one;
  EXPECT_NE(one.find("active: "), std::string::npos) << one;
}

TEST(ServedFault, CrashRefusesConnectionsAndLosesData) {
  LoopbackServer server;
  TcpClient client(server.port());
  ASSERT_TRUE(client.replies("SET a 1\r\n", "+OK\r\n"));
  server.fault("crash n1");
  EXPECT_EQ(client.read(1), "");
  EXPECT_EQ(TcpClient(server.port()).error(), ECONNREFUSED);
  EXPECT_NE(error_of(server, "crash n1").find("n1 is not running"), std::string::npos);
  server.fault("restart n1");
  EXPECT_TRUE(TcpClient(server.port()).replies("GET a\r\n", "$-1\r\n"));
}

TEST(ServedFault, ShutdownClosesThePort) {
  LoopbackServer server;
  TcpClient client(server.port());
  client.send("SHUTDOWN NOSAVE\r\n");
  EXPECT_EQ(client.read_to_end(), "");
  EXPECT_EQ(TcpClient(server.port()).error(), ECONNREFUSED);
}

TEST(ServedFault, ClockStepExpiresAKey) {
  LoopbackServer server;
  Client client(server.port());
  ASSERT_EQ(client.call({"SET", "a", "1", "PX", "10000"}), "OK");
  server.fault("clock n1 +9s");
  EXPECT_EQ(client.call({"GET", "a"}), "1");
  server.fault("clock n1 +1001ms");
  EXPECT_EQ(client.call({"GET", "a"}), "(nil)");
}

TEST(ServedFault, ClockRateAndFreezeAffectExpiry) {
  LoopbackServer server;
  Client client(server.port());
  server.fault("rate n1 2");
  ASSERT_EQ(client.call({"SET", "a", "1", "PX", "20000"}), "OK");
  server.advance(std::chrono::milliseconds(10'001));
  EXPECT_EQ(client.call({"GET", "a"}), "(nil)");
  server.fault("freeze-clock n1");
  ASSERT_EQ(client.call({"SET", "a", "1", "PX", "1000"}), "OK");
  server.advance(std::chrono::hours(1));
  EXPECT_EQ(client.call({"GET", "a"}), "1");
  server.fault("freeze-clock n1 0");
  EXPECT_EQ(server.fault("status").find("clock frozen"), std::string::npos);
  server.advance(std::chrono::milliseconds(501));  // The doubled rate still applies.
  EXPECT_EQ(client.call({"GET", "a"}), "(nil)");
}

TEST(ServedFault, ClockReturnsToItsConfiguredRate) {
  LoopbackServer server(
      R"({ "holdfast": 1, "name": "fast", "description": "a clock of twice the speed",
    "servers": { "n1": { "clock": { "rate_ppm": 1000000 } } },
    "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s" },
    "clients": { "A": [ { "acquire": "jobs/42" } ] } })");
  Client client(server.port());
  server.fault("rate n1 1 for 10s");
  server.advance(std::chrono::seconds(10));
  ASSERT_EQ(client.call({"SET", "a", "1", "PX", "20000"}), "OK");
  server.advance(std::chrono::milliseconds(10'001));
  EXPECT_EQ(client.call({"GET", "a"}), "(nil)");
}

TEST(ServedFault, FailoverRoutesThePortToTheReplica) {
  LoopbackServer server(test::kMasterAndReplica);
  TcpClient old(server.port());
  ASSERT_TRUE(old.replies("SET a 1\r\n", "+OK\r\n"));
  ASSERT_TRUE(old.replies("WAIT 1 5000\r\n", ":1\r\n"));
  server.fault("failover");  // Defaults to the only master.
  EXPECT_EQ(old.read_to_end(), "");
  Client client(server.port());
  EXPECT_EQ(client.call({"GET", "a"}), "1");
  EXPECT_EQ(client.call({"SET", "a", "2"}), "OK");
  const std::string status = server.fault("status");
  EXPECT_NE(status.find("(routed to n1r)"), std::string::npos) << status;
  EXPECT_NE(status.find("replica of n1r"), std::string::npos) << status;
  server.fault("failover n1r n1");
  EXPECT_EQ(server.fault("status").find("routed to"), std::string::npos);
}

constexpr std::string_view kWithSentinels = R"({ "holdfast": 1, "name": "watched",
    "description": "a master with sentinels",
    "servers": { "n1": { "sentinels": 3, "down_after": "1s" }, "n1r": { "replica_of": "n1" } },
    "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s" },
    "clients": { "A": [ { "acquire": "jobs/42" }, { "release": "jobs/42" } ] } })";

TEST(ServedSentinel, AcceptsOnlyProcessFaults) {
  LoopbackServer server(kWithSentinels);
  server.advance(std::chrono::seconds(3));
  const std::string status = server.fault("status");
  EXPECT_NE(status.find(": up, master, 1 replica, offset "), std::string::npos) << status;
  EXPECT_NE(status.find(": up, sentinel, 0 clients\n"), std::string::npos) << status;
  for (const std::string input :
       {"flush s1", "promote s1", "hold s1", "error s1 OOM", "evict s1 k", "slow-fsync s1 1s",
        "failover n1 s1", "replicaof s1 n1", "restart n1r replica-of s1"}) {
    EXPECT_NE(error_of(server, input).find("no server is named \"s1\""), std::string::npos)
        << input << ": " << error_of(server, input);
  }
  EXPECT_NE(error_of(server, "restart s1 persistence rdb").find("applies only to Redis servers"),
            std::string::npos);
  for (const std::string input :
       {"pause s1", "resume s1", "crash s1", "restart s1", "clock s1 +1s"}) {
    EXPECT_EQ(error_of(server, input), "done") << input;
  }
}

// The Sentinels all lose the master, but can fail over only once they reach each other again.
TEST(ServedSentinel, LinksCanBePartitionedAndHealed) {
  LoopbackServer server(kWithSentinels);
  const auto role_of_the_replica = [&] { return Client(server.port("n1r")).call({"ROLE"}); };
  server.advance(std::chrono::seconds(3));
  for (const std::string link :
       {"s1 -> n1", "n1 -> s2", "s3 -> n1", "s1 -> s2", "s2 -> s3", "s3 -> s1"}) {
    server.fault("partition " + link);
  }
  server.advance(std::chrono::seconds(20));
  EXPECT_EQ(role_of_the_replica(), "(5 elements)");
  server.fault("heal s1 s2");
  server.fault("heal s2 s3");
  server.fault("heal s3 s1");
  for (int i = 0; i < 100 && role_of_the_replica() != "(3 elements)"; ++i) {
    server.advance(std::chrono::seconds(5));
  }
  EXPECT_EQ(role_of_the_replica(), "(3 elements)");  // A master's ROLE reply.
}

TEST(ServedSentinel, AnnouncesTheNewMastersPortAfterFailover) {
  LoopbackServer server(kWithSentinels);
  const auto address_of = [&](std::string_view node) {
    const std::string port = std::to_string(server.port(node));
    return "*2\r\n$9\r\n127.0.0.1\r\n$" + std::to_string(port.size()) + "\r\n" + port + "\r\n";
  };
  const std::string question = "SENTINEL GET-MASTER-ADDR-BY-NAME n1\r\n";
  server.advance(std::chrono::seconds(3));
  for (const char* sentinel : {"s1", "s2", "s3"}) {
    EXPECT_TRUE(TcpClient(server.port(sentinel)).replies(question, address_of("n1"))) << sentinel;
  }
  server.fault("crash n1");
  server.advance(std::chrono::seconds(8));
  for (const char* sentinel : {"s1", "s2", "s3"}) {
    EXPECT_TRUE(TcpClient(server.port(sentinel)).replies(question, address_of("n1r"))) << sentinel;
  }
  EXPECT_EQ(Client(server.port("n1r")).call({"SET", "a", "1"}), "OK");
}

constexpr std::string_view kCluster = R"({ "holdfast": 1, "name": "cluster",
  "description": "three masters, and a replica of the first",
  "servers": { "n1": {}, "n2": {}, "n3": {}, "n1r": { "replica_of": "n1" } },
  "cluster": { "node_timeout": "1s" },
  "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s" },
  "clients": { "A": [ { "acquire": "jobs/42" }, { "release": "jobs/42" } ] } })";

TEST(ServedFault, RedisClusterRedirectsAndFailsOver) {
  LoopbackServer server(kCluster);
  Client client(server.port("n1"));
  const std::string moved = "127.0.0.1:" + std::to_string(server.port("n2"));
  EXPECT_EQ(client.call({"SET", "c", "1"}), "-MOVED 7365 " + moved);
  ASSERT_EQ(client.call({"SET", "b", "1"}), "OK");
  ASSERT_EQ(client.call({"WAIT", "1", "5000"}), ":1");
  server.fault("crash n1");
  server.advance(std::chrono::seconds(5));
  Client successor(server.port("n1r"));
  EXPECT_EQ(successor.call({"GET", "b"}), "1");
  EXPECT_EQ(successor.call({"SET", "b", "2"}), "OK");
  EXPECT_EQ(successor.call({"CLUSTER", "SLOTS"}), "(3 elements)");
}

TEST(ServedFault, ReplicationPartitionWithholdsWrites) {
  LoopbackServer server(test::kMasterAndReplica);
  Client client(server.port());
  ASSERT_EQ(client.call({"SET", "a", "1"}), "OK");
  ASSERT_EQ(client.call({"WAIT", "1", "5000"}), ":1");
  server.fault("partition n1 -> n1r");
  ASSERT_EQ(client.call({"SET", "a", "2"}), "OK");
  EXPECT_EQ(client.call({"WAIT", "1", "1"}), ":0");
  server.fault("heal n1 n1r");
  EXPECT_EQ(client.call({"WAIT", "1", "20000"}), ":1");
}

TEST(ServedFault, HoldAndPartitionDoNotCancelEachOther) {
  for (const auto& [permanent, brief] : {std::pair("hold n1r", "partition n1 -> n1r 1s"),
                                         std::pair("partition n1 -> n1r", "hold n1r 1s")}) {
    LoopbackServer server(test::kMasterAndReplica);
    Client client(server.port());
    server.fault(permanent);
    server.fault(brief);
    ASSERT_EQ(client.call({"SET", "a", "1"}), "OK");
    server.fault("advance 30s");
    EXPECT_EQ(client.call({"WAIT", "1", "50"}), ":0") << permanent;
    server.fault("heal n1 n1r");
    EXPECT_EQ(client.call({"WAIT", "1", "20000"}), ":1") << permanent;
  }
}

TEST(ServedFault, PartitionBuffersRepliesUntilHealed) {
  LoopbackServer server;
  TcpClient client(server.port());
  ASSERT_TRUE(client.replies("PING\r\n", "+PONG\r\n"));
  server.fault("partition n1 to-client");
  client.send("SET a 1\r\n");
  while (server.fault("status").find("1 key,") == std::string::npos) {
  }
  EXPECT_FALSE(client.has_reply());
  server.fault("heal n1");
  EXPECT_EQ(client.read(5), "+OK\r\n");
}

TEST(ServedFault, RefuseResetsConnections) {
  LoopbackServer server;
  TcpClient client(server.port());
  ASSERT_TRUE(client.replies("PING\r\n", "+PONG\r\n"));
  server.fault("refuse n1 10m");
  EXPECT_EQ(client.read(1), "");
  EXPECT_EQ(client.error(), ECONNRESET);
  EXPECT_EQ(TcpClient(server.port()).error(), ECONNREFUSED);
  server.advance(std::chrono::minutes(10));
  EXPECT_TRUE(TcpClient(server.port()).replies("PING\r\n", "+PONG\r\n"));
}

TEST(ServedFault, EndOfAPartitionKeepsOtherFaults) {
  LoopbackServer server;
  server.fault("error n1 \"OOM still\"");
  server.fault("refuse n1 10m");
  server.advance(std::chrono::minutes(10));
  EXPECT_TRUE(TcpClient(server.port()).replies("PING\r\n", "-OOM still\r\n"));
  server.fault("heal n1");
  EXPECT_TRUE(TcpClient(server.port()).replies("PING\r\n", "+PONG\r\n"));
}

TEST(ServedFault, NodeResumesWhenTheLastPauseEnds) {
  LoopbackServer server;
  server.fault("pause n1 20m");
  server.fault("pause n1 10m");
  TcpClient client(server.port());
  client.send("PING\r\n");
  server.advance(std::chrono::minutes(10));
  server.fault("status");
  EXPECT_FALSE(client.has_reply());
  server.advance(std::chrono::minutes(10));
  EXPECT_EQ(client.read(7), "+PONG\r\n");
}

TEST(ServedFault, TimerOfAResumedPauseDoesNotEndALaterPause) {
  LoopbackServer server;
  server.fault("pause n1 10m");
  server.fault("resume n1");
  server.fault("pause n1 20m");
  server.advance(std::chrono::minutes(10));
  EXPECT_NE(server.fault("status").find("paused"), std::string::npos);
}

TEST(ServedFault, EndingOneFaultKeepsAnOverlappingOne) {
  LoopbackServer server(test::kMasterAndReplica);
  struct Row {
    std::string longer, shorter, status;
  };
  const std::vector<Row> rows{
      {"refuse n1 20m", "refuse n1 10m", "clients refused"},
      {"partition n1 20m", "partition n1 10m", "clients partitioned"},
      {"delay n1 50ms for 20m", "delay n1 70ms for 10m", "delayed 50ms"},
      {"rate n1 1.5 for 20m", "rate n1 2 for 10m", "rate +500000 ppm"},
      {"freeze-clock n1 20m", "freeze-clock n1 10m", "clock frozen"},
  };
  for (const Row& row : rows) {
    server.fault(row.longer);
    server.fault(row.shorter);
    server.advance(std::chrono::minutes(10));
    EXPECT_NE(server.fault("status").find(row.status), std::string::npos) << row.longer << "\n"
                                                                          << server.fault("status");
    server.advance(std::chrono::minutes(10));
    EXPECT_EQ(server.fault("status").find(row.status), std::string::npos) << row.longer;
  }
}

TEST(ServedFault, EarlierErrorReturnsWhenALaterOneEnds) {
  LoopbackServer server;
  Client client(server.port());
  server.fault("error n1 \"OOM first\" for 20m");
  server.fault("error n1 \"OOM second\" for 10m");
  EXPECT_EQ(client.call({"PING"}), "-OOM second");
  server.advance(std::chrono::minutes(10));
  EXPECT_EQ(client.call({"PING"}), "-OOM first");
  server.advance(std::chrono::minutes(10));
  EXPECT_EQ(client.call({"PING"}), "PONG");
}

TEST(ServedFault, CommandsWithDroppedRepliesAreExecuted) {
  LoopbackServer server;
  TcpClient client(server.port());
  ASSERT_TRUE(client.replies("PING\r\n", "+PONG\r\n"));
  server.fault("drop-replies n1 2 reset");
  client.send("INCR a\r\n");
  TcpClient other(server.port());
  other.send("INCR a\r\n");
  EXPECT_EQ(other.read_to_end(), "");
  EXPECT_TRUE(TcpClient(server.port()).replies("GET a\r\n", "$1\r\n2\r\n"));
  EXPECT_FALSE(client.has_reply());
}

TEST(ServedFault, DelayAppliesToRequestsAndReplies) {
  LoopbackServer server;
  TcpClient client(server.port());
  ASSERT_TRUE(client.replies("PING\r\n", "+PONG\r\n"));
  server.fault("delay n1 10m");
  client.send("SET a 1\r\nGET a\r\n");
  while (server.fault("status").find("1 key,") == std::string::npos) {
    server.advance(std::chrono::seconds(30));
  }
  EXPECT_FALSE(client.has_reply());
  server.advance(std::chrono::minutes(20));
  EXPECT_EQ(client.read(12), "+OK\r\n$1\r\n1\r\n");
  server.fault("delay n1 0");
  EXPECT_TRUE(client.replies("PING\r\n", "+PONG\r\n"));
}

TEST(ServedFault, ErrorAppliesUntilHealed) {
  LoopbackServer server;
  Client client(server.port());
  server.fault("error n1 \"OOM command not allowed\" writes");
  EXPECT_EQ(client.call({"SET", "a", "1"}), "-OOM command not allowed");
  EXPECT_EQ(client.call({"GET", "a"}), "(nil)");
  server.fault("error n1 \"\"");
  EXPECT_EQ(client.call({"SET", "a", "1"}), "OK");
}

TEST(ServedFault, TimedScenarioFaultsAreInjected) {
  LoopbackServer server(R"({ "holdfast": 1, "name": "timeline", "description": "a crash at 100 s",
    "servers": { "n1": {} },
    "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s" },
    "clients": { "A": [ { "acquire": "jobs/42" } ] },
    "faults": [ { "crash": "n1", "at": "100s" },
                { "pause": "A", "at": "1s", "for": "1s" } ] })");
  EXPECT_TRUE(TcpClient(server.port()).replies("PING\r\n", "+PONG\r\n"));
  server.advance(std::chrono::seconds(100));
  EXPECT_EQ(TcpClient(server.port()).error(), ECONNREFUSED);
  EXPECT_NE(error_of(server, "inject F2").find("client A"), std::string::npos);
  EXPECT_NE(error_of(server, "inject F3").find("F1 to F2"), std::string::npos);
}

TEST(ServedFault, InjectNeedsAScenarioFault) {
  LoopbackServer server;
  EXPECT_EQ(error_of(server, "inject F7"), "ERR inject: the scenario defines no faults");
}

TEST(ServedFault, InvalidCommandsAreRejectedWithAReason) {
  LoopbackServer server(test::kMasterAndReplica);
  const std::vector<std::pair<std::string, std::string>> rows{
      {"puase n1", "did you mean \"pause\"?"},
      {"pause", "expected a node"},
      {"pause n2", "no client or node is named \"n2\""},
      {"pause n1 5", "\"for\" must be a duration"},
      {"pause n1 0s", "than 0s"},
      {"pause n1 5s 5s", "unexpected '5s'"},
      {"rate n1 fast", "expected a number"},
      {"rate n1 0", "from -999999"},
      {"drop-replies n1 x", "expected a number"},
      {"restart n1 persistence disk", "must be one of"},
      {"hold n1", "is a master"},
      {"resume n1", "n1 is not paused"},
      {"evict n1 nothing", "has no key"},
      {"failover n1r n1r", "not a replica"},
      {"replicaof n1 n1", "cannot replicate itself"},
      {"advance -3s", "expected a positive duration"},
  };
  for (const auto& [input, why] : rows) {
    EXPECT_NE(error_of(server, input).find(why), std::string::npos)
        << input << " -> " << error_of(server, input);
  }
  EXPECT_EQ(error_of(server, "status"), "done");
}

}  // namespace
}  // namespace holdfast::serve
