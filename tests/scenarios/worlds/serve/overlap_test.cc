// Tests overlap detection end to end, with clients on real TCP connections.
#include <gtest/gtest.h>

#include <array>
#include <optional>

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
    // The late DEL is itself evidence of another overlap.
    EXPECT_EQ(server.possible_overlaps().size(), renewed ? 1U : 2U) << overlaps(server);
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
  LoopbackServer server(test::kThreeMasters);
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

TEST(PossibleOverlap, AllowsOnePercentOfTheTtlForClockDrift) {
  for (const int seconds : {9'910, 9'800}) {
    LoopbackServer server;
    ASSERT_EQ(Client(server.port()).acquire(kKey, kTokenOfA, "10000000"), "OK");
    server.advance(std::chrono::seconds(seconds));
    server.fault("flush n1");
    ASSERT_EQ(Client(server.port()).acquire(kKey, kTokenOfB), "OK");
    EXPECT_EQ(server.possible_overlaps().size(), seconds < 9'900 ? 1U : 0U);
  }
}

TEST(PossibleOverlap, MastersAreIndependentWithoutAQuorum) {
  LoopbackServer server(R"({ "holdfast": 1, "name": "two", "description": "two masters",
    "servers": { "n1": {}, "n2": {} }, "lock": { "nodes": ["n1"] },
    "clients": { "A": [ { "acquire": "job" } ] } })");
  ASSERT_EQ(Client(server.port("n1")).acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(Client(server.port("n2")).acquire(kKey, kTokenOfB), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST(PossibleOverlap, IsExplainedIfBothHoldersShareAConnection) {
  LoopbackServer server;
  Client pooled(server.port());
  ASSERT_EQ(pooled.acquire(kKey, kTokenOfA), "OK");
  server.advance(std::chrono::seconds(11));
  ASSERT_EQ(pooled.acquire(kKey, kTokenOfB), "OK");
  ASSERT_EQ(pooled.release(kKey, kTokenOfA), ":0");
  EXPECT_NE(overlaps(server).find("client 1's key expired on n1"), std::string::npos);
}

// Client A's lease runs out, and then client B acquires the lock.
class OutlivedLease : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(a->acquire(kKey, kTokenOfA), "OK");
    server.advance(std::chrono::seconds(11));
    ASSERT_EQ(b.acquire(kKey, kTokenOfB, "600000"), "OK");
    ASSERT_EQ(overlaps(server), "");
  }
  void expect_one_overlap(const std::string& evidence) {
    EXPECT_EQ(server.possible_overlaps().size(), 1U) << overlaps(server);
    EXPECT_NE(overlaps(server).find(evidence), std::string::npos) << overlaps(server);
  }

  LoopbackServer server;
  std::optional<Client> a{server.port()};
  Client b{server.port()}, pooled{server.port()};
};

TEST_F(OutlivedLease, LateReleaseIsReportedOnceEvenAfterTheSuccessorsRelease) {
  ASSERT_EQ(b.release(kKey, kTokenOfB), ":1");
  ASSERT_EQ(pooled.release(kKey, kTokenOfA), ":0");
  ASSERT_EQ(pooled.release(kKey, kTokenOfA), ":0");
  expect_one_overlap("evidence: client 1 released or renewed it only at");
}

TEST_F(OutlivedLease, LateRenewalWithoutATokenIsReported) {
  ASSERT_EQ(a->call({"PEXPIRE", kKey, "10000"}), ":1");
  expect_one_overlap("evidence: client 1 released or renewed it only at");
}

TEST_F(OutlivedLease, LateReleaseIsReportedAfterManyOtherLocks) {
  pooled.call({"EVAL", "for i = 1, 5000 do redis.call('set', i, 'x', 'NX', 'PX', 1) end", "0"});
  ASSERT_EQ(a->release(kKey, kTokenOfA), ":0");
  expect_one_overlap("evidence: client 1 released or renewed it only at");
}

TEST_F(OutlivedLease, DelFromAPooledConnectionIsReported) {
  ASSERT_EQ(pooled.call({"DEL", kKey}), ":1");
  ASSERT_EQ(pooled.acquire(kKey, "c-0123456789abcdef"), "OK");
  expect_one_overlap("a DEL without a token removed client 2's key");
}

TEST_F(OutlivedLease, DelFromAPooledConnectionIsAReleaseIfThePredecessorCrashed) {
  a.reset();
  while (b.call({"INFO", "clients"}).find("connected_clients:2") == std::string::npos) usleep(1000);
  ASSERT_EQ(pooled.call({"DEL", kKey}), ":1");
  ASSERT_EQ(pooled.acquire(kKey, "c-0123456789abcdef"), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST_F(OutlivedLease, WatchedDelFromAPooledConnectionIsARelease) {
  pooled.call({"WATCH", kKey});
  pooled.call({"MULTI"});
  pooled.call({"DEL", kKey});
  ASSERT_EQ(pooled.call({"EXEC"}), "(1 elements)");
  ASSERT_EQ(pooled.acquire(kKey, "c-0123456789abcdef"), "OK");
  EXPECT_EQ(overlaps(server), "");
}

TEST_F(OutlivedLease, DelOnAConnectionThatALaterHolderReusedIsNotLate) {
  ASSERT_EQ(b.release(kKey, kTokenOfB), ":1");
  ASSERT_EQ(a->acquire(kKey, "c-0123456789abcdef"), "OK");
  ASSERT_EQ(a->release(kKey, "c-0123456789abcdef"), ":1");
  ASSERT_EQ(a->call({"DEL", kKey}), ":0");
  EXPECT_EQ(overlaps(server), "");
}

TEST_F(OutlivedLease, NewAttemptWithTheSameTokenIsNotLate) {
  ASSERT_EQ(a->acquire(kKey, kTokenOfA), "(nil)");
  ASSERT_EQ(b.release(kKey, kTokenOfB), ":1");
  ASSERT_EQ(a->acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(a->release(kKey, kTokenOfA), ":1");
  EXPECT_EQ(overlaps(server), "");
}

TEST_F(OutlivedLease, ReleaseIsLateAfterAPauseThatHeldNothingBack) {
  ASSERT_EQ(b.release(kKey, kTokenOfB), ":1");
  ASSERT_EQ(pooled.acquire("other", kTokenOfA), "OK");
  server.fault("pause n1");
  server.advance(std::chrono::seconds(11));
  server.fault("resume n1");
  ASSERT_EQ(b.acquire("other", kTokenOfB), "OK");
  ASSERT_EQ(pooled.release("other", kTokenOfA), ":0");
  expect_one_overlap("possible overlap of other");
}

// Two clients with a connection to each of three masters.
class RedlockOverlap : public testing::Test {
 protected:
  using Connections = std::array<Client, 3>;
  Connections connect() {
    return {Client(server.port("n1")), Client(server.port("n2")), Client(server.port("n3"))};
  }

  LoopbackServer server{test::kThreeMasters};
  Connections a = connect(), b = connect();
};

TEST_F(RedlockOverlap, LateReleaseOfAQuorumIsReportedOnce) {
  for (Client& node : a) ASSERT_EQ(node.acquire(kKey, kTokenOfA), "OK");
  server.advance(std::chrono::seconds(11));
  for (Client& node : b) ASSERT_EQ(node.acquire(kKey, kTokenOfB), "OK");
  for (Client& node : a) ASSERT_EQ(node.release(kKey, kTokenOfA), ":0");
  EXPECT_EQ(server.possible_overlaps().size(), 1U) << overlaps(server);
}

TEST_F(RedlockOverlap, LateCleanupOfAFailedAttemptIsNotReported) {
  ASSERT_EQ(a[0].acquire(kKey, kTokenOfA), "OK");
  for (const std::size_t i : {1U, 2U}) ASSERT_EQ(b[i].acquire(kKey, kTokenOfB), "OK");
  for (Client& node : a) node.release(kKey, kTokenOfA);
  EXPECT_EQ(overlaps(server), "");
}

TEST_F(RedlockOverlap, ReleaseOnOneMasterEndsTheLease) {
  for (Client& node : a) ASSERT_EQ(node.acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(a[0].release(kKey, kTokenOfA), ":1");
  server.fault("flush n2");
  for (const std::size_t i : {0U, 1U}) ASSERT_EQ(b[i].acquire(kKey, kTokenOfB), "OK");
  for (const std::size_t i : {1U, 2U}) a[i].release(kKey, kTokenOfA);
  EXPECT_EQ(overlaps(server), "");
}

TEST_F(RedlockOverlap, CleanupOfAnEarlierAttemptOrOneMissingKeyDoesNotEndTheLease) {
  for (Client& node : a) ASSERT_EQ(node.acquire(kKey, kTokenOfA), "OK");
  ASSERT_EQ(a[2].release(kKey, kTokenOfA), ":1");
  ASSERT_EQ(a[2].acquire(kKey, kTokenOfA), "OK");
  server.fault("flush n1");
  ASSERT_EQ(a[0].call({"PEXPIRE", kKey, "10000"}), ":0");
  server.fault("flush n2");
  for (const std::size_t i : {0U, 1U}) ASSERT_EQ(b[i].acquire(kKey, kTokenOfB), "OK");
  EXPECT_EQ(server.possible_overlaps().size(), 1U) << overlaps(server);
}

TEST_F(RedlockOverlap, ReleaseThatAFaultHeldBackIsNotLate) {
  for (const std::string fault : {"partition n1 to-server", "pause n1"}) {
    const std::string key = fault.substr(0, 5);
    test::TcpClient held(server.port("n1"));
    ASSERT_TRUE(held.replies("SET " + key + " a-0123456789abcdef NX PX 10000\r\n", "+OK\r\n"));
    ASSERT_EQ(a[1].acquire(key, kTokenOfA), "OK");
    server.fault(fault + " for 60s");
    held.send("DEL " + key + "\r\n");
    server.advance(std::chrono::seconds(11));
    for (const std::size_t i : {1U, 2U}) ASSERT_EQ(b[i].acquire(key, kTokenOfB), "OK");
    server.advance(std::chrono::seconds(60));
    ASSERT_EQ(held.read(4), ":0\r\n");
    EXPECT_EQ(overlaps(server), "") << fault;
  }
}

}  // namespace
}  // namespace holdfast::serve
