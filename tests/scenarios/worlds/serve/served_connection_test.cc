// Tests connections to a served node: pipelining, buffer limits and disconnects.
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <limits>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "scenarios/src/worlds/serve/tcp_frontend.h"
#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using namespace std::chrono_literals;
using test::Client;
using test::TcpClient;

TEST(ProcessMemory, ReadsTheCgroupLimit) {
  const std::string cgroup = testing::TempDir() + "cgroup-" + std::to_string(getpid());
  const auto limit_with = [&cgroup](const char* file, const char* text) {
    std::filesystem::create_directories(cgroup + "/memory");
    std::ofstream(cgroup + file) << text << '\n';
    const std::int64_t limit = container_limit(cgroup);
    std::filesystem::remove_all(cgroup);
    return limit;
  };
  constexpr std::int64_t kNone = std::numeric_limits<std::int64_t>::max();
  EXPECT_EQ(limit_with("/memory.max", "268435456"), 268435456);
  EXPECT_EQ(limit_with("/memory.max", "max"), kNone);
  EXPECT_EQ(limit_with("/memory/memory.limit_in_bytes", "268435456"), 268435456);
  EXPECT_EQ(container_limit(cgroup), kNone);
}

TEST(ProcessMemory, IsExhaustedAboveTheLimit) {
  EXPECT_TRUE(ProcessMemory(1).check_exhausted());
  EXPECT_FALSE(ProcessMemory(std::int64_t{1} << 50).check_exhausted());
  EXPECT_FALSE(ProcessMemory().check_exhausted());
}

TEST(ServedConnection, RepliesToAPipelineInOrder) {
  LoopbackServer server;
  std::string requests, replies;
  for (int i = 1; i <= 2'000; ++i) {
    requests += "*2\r\n$4\r\nINCR\r\n$1\r\na\r\n";
    replies += ":" + std::to_string(i) + "\r\n";
  }
  EXPECT_TRUE(TcpClient(server.port()).replies(requests, replies));
}

TEST(ServedConnection, AcceptsRequestsByteByByte) {
  LoopbackServer server;
  TcpClient client(server.port());
  for (const char byte : std::string("*1\r\n$4\r\nPING\r\n")) client.send({&byte, 1});
  EXPECT_EQ(client.read(7), "+PONG\r\n");
}

TEST(ServedConnection, QuitDiscardsOnlyLaterCommands) {
  LoopbackServer server;
  TcpClient client(server.port());
  client.send("SET a 1\r\nQUIT\r\nSET a 2\r\n");
  EXPECT_EQ(client.read_to_end(), "+OK\r\n+OK\r\n");
  EXPECT_TRUE(TcpClient(server.port()).replies("GET a\r\n", "$1\r\n1\r\n"));
}

TEST(ServedConnection, ExecutesRequestsSentBeforeEof) {
  LoopbackServer server;
  {
    TcpClient client(server.port());
    client.send("INCR a\r\nINCR a\r\nINCR");
    client.finish_sending();
    EXPECT_EQ(client.read_to_end(), ":1\r\n:2\r\n");
  }
  EXPECT_TRUE(TcpClient(server.port()).replies("GET a\r\n", "$1\r\n2\r\n"));
}

TEST(ServedConnection, SlowReaderDoesNotBlockOtherClients) {
  LoopbackServer server;
  Client other(server.port());
  ASSERT_EQ(other.call({"SET", "big", std::string(1 << 20, 'x')}), "OK");
  TcpClient silent(server.port());
  std::string requests;
  constexpr int kMany = 200;  // Each message is 1 MiB.
  for (int i = 0; i < kMany; ++i) requests += "GET big\r\n";
  silent.send(requests + "SET last 1\r\n");
  EXPECT_EQ(other.call({"GET", "none"}), "(nil)");
  const std::string head = "$1048576\r\n";
  for (int i = 0; i < kMany; ++i) {
    ASSERT_EQ(silent.read(head.size()), head) << i;
    ASSERT_EQ(silent.read((1 << 20) + 2).size(), (1U << 20) + 2);
  }
  EXPECT_EQ(silent.read(5), "+OK\r\n");
  EXPECT_EQ(other.call({"GET", "last"}), "1");
}

TEST(ServedConnection, SlowSubscriberIsDisconnectedAlone) {
  LoopbackServer server;
  TcpClient silent(server.port());
  ASSERT_TRUE(silent.replies("PSUBSCRIBE a*\r\n", "*3\r\n$10\r\npsubscribe\r\n$2\r\na*\r\n:1\r\n"));
  TcpClient other(server.port());
  const std::string confirmation = "*3\r\n$9\r\nsubscribe\r\n$3\r\nend\r\n:1\r\n";
  ASSERT_TRUE(other.replies("SUBSCRIBE end\r\n", confirmation));
  Client publisher(server.port());
  const std::string big(1 << 20, 'x');
  int received = 0;
  while (received < 100 && publisher.call({"PUBLISH", "all", big}) == ":1") ++received;
  EXPECT_GE(received, 32);  // Each message is 1 MiB.
  EXPECT_LT(received, 100);
  EXPECT_EQ(publisher.call({"PUBLISH", "end", "b"}), ":1");
  EXPECT_EQ(other.read(33), "*3\r\n$7\r\nmessage\r\n$3\r\nend\r\n$1\r\nb\r\n");
}

TEST(ServedConnection, ClosesAtTheHardBufferLimits) {
  LoopbackServer server;
  const std::string big(2 << 20, 'x');
  ASSERT_EQ(Client(server.port()).call({"SET", "big", big}), "OK");
  Client other(server.port());
  ASSERT_EQ(other.call({"CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0"}), "OK");
  EXPECT_EQ(Client(server.port()).call({"GET", "big"}).substr(0, 4), "lost");
  ASSERT_EQ(other.call({"CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0"}), "OK");
  EXPECT_EQ(Client(server.port()).call({"GET", "big"}), big);
  ASSERT_EQ(other.call({"CONFIG", "SET", "client-query-buffer-limit", "1mb"}), "OK");
  EXPECT_EQ(Client(server.port()).call({"SET", "big", big}).substr(0, 4), "lost");
}

// A paused server enforces the limit only after it resumes.
TEST(ServedConnection, ClosesAtTheSoftOutputLimit) {
  LoopbackServer server;
  Client other(server.port());
  ASSERT_EQ(other.call({"SET", "big", std::string(20 << 20, 'x')}), "OK");
  ASSERT_EQ(other.call({"CONFIG", "SET", "client-output-buffer-limit", "normal 0 1mb 3"}), "OK");
  const auto clients = [&other] {
    const std::string all = other.call({"CLIENT", "LIST"});
    return std::count(all.begin(), all.end(), '\n');
  };
  TcpClient silent(server.port());
  silent.send("GET big\r\n");
  while (other.call({"CLIENT", "LIST"}).find("cmd=get") == std::string::npos) {
  }
  server.advance(1s);
  EXPECT_EQ(clients(), 2);
  server.fault("pause n1");
  server.advance(10s);
  EXPECT_NE(server.fault("status").find("2 connections"), std::string::npos);
  server.fault("resume n1");
  server.advance(1s);
  EXPECT_EQ(clients(), 1);
}

TEST(ServedConnection, ReadingResetsTheSoftLimitTimer) {
  LoopbackServer server;
  Client other(server.port());
  ASSERT_EQ(other.call({"SET", "big", std::string(20 << 20, 'x')}), "OK");
  ASSERT_EQ(other.call({"CONFIG", "SET", "client-output-buffer-limit", "normal 0 1mb 20"}), "OK");
  TcpClient slow(server.port());
  slow.send("GET big\r\n");
  server.advance(10s);
  EXPECT_EQ(slow.read((20 << 20) + 13).size(), std::size_t{(20 << 20) + 13});
  server.advance(20s);
  EXPECT_TRUE(slow.replies("PING\r\n", "+PONG\r\n"));
}

// The pattern makes Lua's matcher backtrack practically forever.
TEST(ServedConnection, BusyScriptDoesNotBlockOtherNodes) {
  LoopbackServer server(R"({ "holdfast": 1, "name": "two", "description": "x",
    "servers": { "n1": {}, "n2": {} },
    "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s" },
    "clients": { "A": [ { "acquire": "jobs/42" } ] } })");
  TcpClient busy(server.port("n1"));
  busy.send("EVAL \"return string.find(string.rep('a', 100000), '.-.-.-.-.-b')\" 0\r\n");
  Client same(server.port("n1"));
  Client other(server.port("n2"));
  EXPECT_EQ(other.call({"SET", "k", "v"}), "OK");
  while (server.fault("status").find("2 commands") == std::string::npos) {
  }
  server.advance(6s);
  EXPECT_EQ(same.call({"GET", "k"}).substr(0, 5), "-BUSY");
  EXPECT_EQ(other.call({"GET", "k"}), "v");
  EXPECT_EQ(same.call({"SCRIPT", "KILL"}), "OK");
}

TEST(ServedConnection, BlockedClientHasABoundedQueue) {
  LoopbackServer server;
  Client other(server.port());
  TcpClient waiting(server.port());
  waiting.send("BLPOP k 0\r\n");
  constexpr int kMany = 50'000;
  std::string requests;
  std::string replies = "*2\r\n$1\r\nk\r\n$1\r\nv\r\n";
  for (int i = 1; i <= kMany; ++i) {
    requests += "INCR a\r\n";
    replies += ":" + std::to_string(i) + "\r\n";
  }
  std::thread sender([&] { waiting.send(requests); });  // The send may block.
  const auto commands = [&server] {
    std::string status = server.fault("status");
    std::erase(status, ',');
    const auto end = status.find(" commands");
    return std::atoi(status.c_str() + status.rfind(' ', end - 1));
  };
  while (commands() < 1'025) {
  }
  for (int i = 0; i < 20; ++i) EXPECT_EQ(other.call({"GET", "a"}), "(nil)");
  EXPECT_LT(commands(), 1'100);
  EXPECT_EQ(other.call({"RPUSH", "k", "v"}), ":1");
  EXPECT_EQ(waiting.read(replies.size()), replies);
  sender.join();
}

TEST(ServedConnection, BlockedClientResumesWithRepliesTurnedOff) {
  LoopbackServer server;
  Client other(server.port());
  TcpClient waiting(server.port());
  std::string requests = "CLIENT REPLY OFF\r\nBLPOP k 0\r\n";
  for (int i = 0; i < 5'000; ++i) requests += "INCR a\r\n";
  waiting.send(requests);
  EXPECT_EQ(other.call({"GET", "a"}), "(nil)");
  EXPECT_EQ(other.call({"RPUSH", "k", "v"}), ":1");
  while (other.call({"GET", "a"}) != "5000") {
  }
}

TEST(ServedConnection, TwoThousandClientsAreServed) {
  LoopbackServer server;
  ASSERT_GT(raise_open_files(), 4'200U) << "this test needs both ends of 2,000 connections";
  std::vector<std::unique_ptr<TcpClient>> clients;
  for (int i = 0; i < 2'000; ++i) {
    clients.push_back(std::make_unique<TcpClient>(server.port()));
    ASSERT_TRUE(clients.back()->connected()) << i;
  }
  for (auto& client : clients) client->send("INCR a\r\n");
  for (auto& client : clients) EXPECT_EQ(client->read(1), ":");
  EXPECT_NE(server.fault("status").find("2,000 connections"), std::string::npos);
  clients.clear();
  EXPECT_TRUE(TcpClient(server.port()).replies("GET a\r\n", "$4\r\n2000\r\n"));
  while (server.fault("status").find(" 0 connections") == std::string::npos) {
  }
}

TEST(ServedConnection, ResetConnectionsAreFreed) {
  LoopbackServer server;
  for (int i = 0; i < 100; ++i) {
    TcpClient client(server.port());
    client.send("*1\r\n$100\r\nhalf");
  }
  EXPECT_TRUE(TcpClient(server.port()).replies("PING\r\n", "+PONG\r\n"));
  while (server.fault("status").find(" 0 connections") == std::string::npos) {
  }
}

}  // namespace
}  // namespace holdfast::serve
