// Tests overlap detection end to end, with clients on real TCP connections.
#include <gtest/gtest.h>

#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using test::Client;

constexpr const char* kKey = "jobs/42";
constexpr const char* kTokenOfA = "a-0123456789abcdef";
constexpr const char* kTokenOfB = "b-0123456789abcdef";

std::string overlaps(LoopbackServer& server) {
  std::string text;
  for (const auto& line : server.possible_overlaps()) text += line + "\n";
  return text;
}

TEST(PossibleOverlap, IsReportedAfterAFailoverThatLostTheWrite) {
  LoopbackServer server(test::kMasterAndReplica);
  Client a(server.port());
  ASSERT_EQ(a.call({"SET", "warm", "up"}), "OK");
  ASSERT_EQ(a.call({"WAIT", "1", "5000"}), ":1");
  server.fault("hold n1r");
  ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
  server.fault("failover n1 n1r");
  Client b(server.port());
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  const std::string text = overlaps(server);
  EXPECT_NE(text.find("possible overlap of jobs/42: client 1 acquired it"), std::string::npos)
      << text;
  EXPECT_NE(text.find("n1r became master without client 1's key"), std::string::npos) << text;
}

TEST(PossibleOverlap, IsNotReportedWhenTheReplicaHadTheLock) {
  LoopbackServer server(test::kMasterAndReplica);
  Client a(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(a.call({"WAIT", "1", "5000"}), ":1");
  server.fault("failover n1 n1r");
  Client b(server.port());
  EXPECT_EQ(b.acquire(kKey, kTokenOfB), "(nil)");
  Client again(server.port());
  EXPECT_EQ(again.release(kKey, kTokenOfA), ":1");
  EXPECT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, IsNotReportedForCleanHandOvers) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "(nil)");
  ASSERT_EQ(a.release(kKey, kTokenOfA), ":1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  ASSERT_EQ(b.call({"DEL", kKey}), ":1");
  ASSERT_EQ(a.acquire(kKey, kTokenOfA, "1000"), "OK");
  server.advance(std::chrono::milliseconds(1002));
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, IsReportedAfterAClockStep) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
  server.fault("clock n1 +11s");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  const std::string text = overlaps(server);
  EXPECT_NE(text.find("expired on n1 by the server's own clock"), std::string::npos) << text;
}

TEST(PossibleOverlap, IsReportedWhenALateDelRemovesAnotherClientsKey) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  Client c(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA, "1000"), "OK");
  server.advance(std::chrono::milliseconds(1002));
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  ASSERT_EQ(a.call({"DEL", kKey}), ":1");
  ASSERT_EQ(c.acquire(kKey, "c-0123456789abcdef"), "OK");
  EXPECT_NE(overlaps(server).find("client 1 deleted client 2's key"), std::string::npos);
}

TEST(PossibleOverlap, ScriptRenewalExtendsTheLease) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA, "1000"), "OK");
  ASSERT_EQ(a.call({"EVAL",
                    "if redis.call('get',KEYS[1]) == ARGV[1] then return "
                    "redis.call('pexpire',KEYS[1],ARGV[2]) else return 0 end",
                    "1", kKey, kTokenOfA, "60000"}),
            ":1");
  server.advance(std::chrono::seconds(30));
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "(nil)");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_NE(overlaps(server).find("lost on n1 due to a flush"), std::string::npos);
}

TEST(PossibleOverlap, DroppedReplyGrantsNoLease) {
  LoopbackServer server;
  Client b(server.port());
  {
    test::TcpClient a(server.port());
    ASSERT_TRUE(a.replies("PING\r\n", "+PONG\r\n"));
    server.fault("drop-replies n1 1 reset");
    a.send("SET jobs/42 a-0123456789abcdef NX PX 10000\r\n");
    EXPECT_EQ(a.read_to_end(), "");
  }
  ASSERT_EQ(b.call({"GET", kKey}), kTokenOfA);
  server.fault("evict n1 jobs/42");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, DelayedReplyGrantsTheLeaseOnArrival) {
  LoopbackServer server;
  Client b(server.port());
  test::TcpClient a(server.port());
  ASSERT_TRUE(a.replies("PING\r\n", "+PONG\r\n"));
  server.fault("partition n1 to-client 2s");
  a.send("SET jobs/42 a-0123456789abcdef NX PX 60000\r\n");
  server.advance(std::chrono::seconds(3));
  ASSERT_EQ(a.read(5), "+OK\r\n");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_NE(overlaps(server).find("n1 due to a flush"), std::string::npos);
}

TEST(PossibleOverlap, DelayedGrantTracksRenewalsAndDeletions) {
  for (const bool renewed : {true, false}) {
    LoopbackServer server;
    Client b(server.port());
    ASSERT_EQ(b.acquire(kKey, kTokenOfB, "1000"), "OK");
    server.advance(std::chrono::milliseconds(1002));
    test::TcpClient a(server.port());
    ASSERT_TRUE(a.replies("PING\r\n", "+PONG\r\n"));
    server.fault("partition n1 to-client 5s");
    a.send("SET jobs/42 a-0123456789abcdef NX PX 10000\r\nPEXPIRE jobs/42 60000\r\n");
    test::TcpClient late(server.port());
    late.send("PING\r\n");
    server.advance(std::chrono::seconds(6));
    ASSERT_EQ(a.read(9), "+OK\r\n:1\r\n");
    ASSERT_EQ(late.read(7), "+PONG\r\n");
    server.advance(std::chrono::seconds(renewed ? 20 : 1));
    if (renewed) {
      server.fault("evict n1 jobs/42");
    } else {
      ASSERT_EQ(b.call({"DEL", kKey}), ":1");
    }
    Client c(server.port());
    ASSERT_EQ(c.acquire(kKey, "c-0123456789abcdef"), "OK");
    EXPECT_EQ(server.possible_overlaps().size(), 1U) << renewed;
  }
}

TEST(PossibleOverlap, DisconnectBeforeTheReplyGrantsNoLease) {
  LoopbackServer server;
  Client b(server.port());
  {
    test::TcpClient a(server.port());
    ASSERT_TRUE(a.replies("PING\r\n", "+PONG\r\n"));
    server.fault("delay n1 5s to-client");
    a.send("SET jobs/42 a-0123456789abcdef NX PX 60000\r\n");
    a.finish_sending();
    EXPECT_EQ(a.read_to_end(), "");
  }
  server.fault("heal n1");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, TracksAPromotedReplicaOnItsOwnPort) {
  for (const bool learns_of_loss : {true, false}) {
    LoopbackServer server(test::kMasterAndReplica);
    Client a(server.port("n1r"));
    Client b(server.port("n1r"));
    ASSERT_EQ(a.call({"REPLICAOF", "NO", "ONE"}), "OK");
    ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
    server.fault("flush n1r");
    if (learns_of_loss) {
      ASSERT_EQ(a.release(kKey, kTokenOfA), ":0");
    }
    ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
    const std::string text = overlaps(server);
    EXPECT_EQ(text.find("n1r due to a flush") == std::string::npos, learns_of_loss) << text;
  }
}

TEST(PossibleOverlap, IsReportedEachTimeWhenTokensAreReused) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
    server.fault("flush n1");
    ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
    ASSERT_EQ(a.release(kKey, kTokenOfA), ":0");
    ASSERT_EQ(b.release(kKey, kTokenOfB), ":1");
  }
  EXPECT_EQ(server.possible_overlaps().size(), 3U) << overlaps(server);
}

TEST(PossibleOverlap, TracksALockWhoseTokenChanges) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(a.call({"SET", kKey, "a-second-0123456789", "XX", "PX", "60000"}), "OK");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_NE(overlaps(server).find("value a-second-0123456"), std::string::npos);
}

TEST(PossibleOverlap, RenewingAConstantValueExtendsOnlyThatClientsLease) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, "1", "1000"), "OK");
  server.advance(std::chrono::minutes(1));
  ASSERT_EQ(b.acquire(kKey, "1"), "OK");
  ASSERT_EQ(b.call({"PEXPIRE", kKey, "10000"}), ":1");
  ASSERT_EQ(b.call({"DEL", kKey}), ":1");
  ASSERT_EQ(b.acquire(kKey, "1"), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, RenewalWithDroppedReplyDoesNotExtendTheLease) {
  LoopbackServer server;
  Client b(server.port());
  {
    test::TcpClient a(server.port());
    ASSERT_TRUE(a.replies("SET jobs/42 a-0123456789abcdef NX PX 3000\r\n", "+OK\r\n"));
    server.fault("drop-replies n1 1 reset");
    a.send("PEXPIRE jobs/42 60000\r\n");
    EXPECT_EQ(a.read_to_end(), "");
  }
  ASSERT_EQ(b.call({"GET", kKey}), kTokenOfA);
  server.advance(std::chrono::milliseconds(3100));
  server.fault("evict n1 jobs/42");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, IsReportedWithAFrozenClockOrAfterPersist) {
  for (const bool persists : {false, true}) {
    LoopbackServer server;
    Client a(server.port());
    Client b(server.port());
    if (!persists) server.fault("freeze-clock n1");
    ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
    if (persists) {
      ASSERT_EQ(a.call({"PERSIST", kKey}), ":1");
    }
    server.fault("evict n1 jobs/42");
    ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
    EXPECT_NE(overlaps(server), "") << persists;
  }
}

TEST(PossibleOverlap, FindingTheKeyMissingEndsTheLease) {
  for (const std::vector<std::string>& last :
       {std::vector<std::string>{"DEL", kKey}, {"PEXPIRE", kKey, "10000"}}) {
    LoopbackServer server;
    Client a(server.port());
    Client b(server.port());
    ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
    server.fault("evict n1 jobs/42");
    ASSERT_EQ(a.call(last), ":0");
    ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
    EXPECT_EQ(overlaps(server), "") << last[0];
  }
}

TEST(PossibleOverlap, FailedRenewalWithDroppedReplyKeepsTheLease) {
  LoopbackServer server;
  Client b(server.port());
  test::TcpClient a(server.port());
  ASSERT_TRUE(a.replies("SET jobs/42 a-0123456789abcdef NX PX 30000\r\n", "+OK\r\n"));
  server.fault("evict n1 jobs/42");
  server.fault("drop-replies n1 1");
  a.send("PEXPIRE jobs/42 60000\r\n");
  server.fault("heal n1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_NE(overlaps(server), "");
}

TEST(PossibleOverlap, MultiKeyAndTransactionalDelEndLostLeases) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(a.acquire("other", kTokenOfA), "OK");
  ASSERT_EQ(a.acquire("third", kTokenOfA), "OK");
  server.fault("flush n1");
  ASSERT_EQ(a.call({"DEL", "other", kKey}), ":0");
  ASSERT_EQ(a.call({"MULTI"}), "OK");
  a.call({"DEL", "third"});
  a.call({"EXEC"});
  for (const char* key : {kKey, "other", "third"}) ASSERT_EQ(b.acquire(key, kTokenOfB), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, IsExplainedAfterManyRenewalsAndOtherLocks) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA, "600000"), "OK");
  for (int i = 0; i < 200; ++i) ASSERT_EQ(a.call({"PEXPIRE", kKey, "600000"}), ":1");
  b.call(
      {"EVAL",
       "for i = 1, 12000 do redis.call('set', 'k', i, 'NX', 'PX', 99) redis.call('del', 'k') end",
       "0"});
  server.fault("flush n1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  EXPECT_NE(overlaps(server).find("n1 due to a flush"), std::string::npos) << overlaps(server);
}

TEST(PossibleOverlap, ExplainsHowAQuorumLostTheKey) {
  LoopbackServer server(R"({ "holdfast": 1, "name": "three", "description": "three masters",
    "servers": { "n1": {}, "n2": {}, "n3": {} }, "lock": { "algorithm": "redlock" },
    "clients": { "A": [ { "acquire": "job" } ] } })");
  const auto acquire = [&](const char* node, const char* token) {
    EXPECT_EQ(Client(server.port(node)).acquire(kKey, token), "OK");
  };
  for (const char* node : {"n1", "n2", "n3"}) acquire(node, kTokenOfA);
  server.fault("restart n2");
  acquire("n2", kTokenOfB);
  EXPECT_EQ(overlaps(server), "");
  server.fault("flush n3");
  acquire("n3", kTokenOfB);
  const std::string text = overlaps(server);
  EXPECT_NE(text.find("n2 restarted without client 1's key"), std::string::npos) << text;
  EXPECT_NE(text.find("n3 due to a flush"), std::string::npos) << text;
}

TEST(PossibleOverlap, IsNotWordedAsAViolation) {
  LoopbackServer server;
  Client a(server.port());
  Client b(server.port());
  ASSERT_EQ(a.acquire(kKey, kTokenOfA), "OK");
  server.fault("flush n1");
  ASSERT_EQ(b.acquire(kKey, kTokenOfB), "OK");
  const std::string text = overlaps(server);
  ASSERT_NE(text, "");
  for (const char* word : {"violat", "lease-exclusion", "section", "safety", "mutual"}) {
    EXPECT_EQ(text.find(word), std::string::npos) << text;
  }
}

}  // namespace
}  // namespace holdfast::serve
