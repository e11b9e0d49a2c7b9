// Tests that served nodes follow the host's clock, and that a slow script does not starve them.
#include <gtest/gtest.h>

#include <chrono>

#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using std::chrono::milliseconds;
using test::Client;

std::int64_t machine_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::floor<milliseconds>(now).count();
}

TEST(ServedTime, NodeClockNeverLagsBehindTheHost) {
  LoopbackServer server;
  Client client(server.port());
  for (int i = 0; i < 300; ++i) {
    const std::string deadline = std::to_string(machine_ms() + 10'000);
    ASSERT_EQ(client.call({"SET", "k", "v", "PXAT", deadline}), "OK");
    ASSERT_LE(std::stoi(client.call({"PTTL", "k"}).substr(1)), 10'000) << i;
  }
}

TEST(ServedTime, KeysDoNotExpireDuringAScript) {
  LoopbackServer server;
  Client client(server.port());
  ASSERT_EQ(client.call({"DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1"}), "OK");
  EXPECT_EQ(client.call({"EVAL",
                         "for i = 1, 2 do redis.call('set', KEYS[1], 'v', 'px', 1) end "
                         "redis.call('debug', 'sleep', 0.05) return redis.call('exists', KEYS[1])",
                         "1", "k"}),
            ":1");
  EXPECT_EQ(client.call({"EXISTS", "k"}), ":0");
}

// KEYS costs thousands of times more CPU than a typical command.
TEST(ServedTime, ExpensiveScriptDoesNotStarveOtherClients) {
  LoopbackServer server(test::kMasterAndReplica);
  Client client(server.port());
  ASSERT_EQ(client.call({"EVAL", "for i = 1, 1000 do redis.call('set', i, i) end return 1", "0"}),
            ":1");
  ASSERT_EQ(client.call({"CONFIG", "SET", "busy-reply-threshold", "300"}), "OK");
  test::TcpClient script(server.port());
  const auto began = std::chrono::steady_clock::now();
  script.send("EVAL \"while true do redis.call('keys','*') end\" 0\r\n");
  Client replica(server.port("n1r"));
  EXPECT_EQ(replica.call({"PING"}), "PONG");
  EXPECT_NE(server.fault("status"), "");
  EXPECT_TRUE(client.call({"PING"}).starts_with("-BUSY "));
  EXPECT_EQ(client.call({"SCRIPT", "KILL"}), "OK");
  EXPECT_EQ(client.call({"PING"}), "PONG");
  EXPECT_LT(std::chrono::steady_clock::now() - began, std::chrono::seconds(10));
}

// While simulation time lags, other clients must wait for a few commands at most.
TEST(ServedTime, SocketsArePolledBetweenScriptCommands) {
  LoopbackServer server(test::kMasterAndReplica);
  Client client(server.port());
  Client replica(server.port("n1r"));
  ASSERT_EQ(
      client.call({"EVAL", "for i = 1, 60000 do redis.call('rpush', 'l', i) end return 1", "0"}),
      ":1");
  const auto time_of = [](Client& sender, const std::vector<std::string>& command) {
    const auto began = std::chrono::steady_clock::now();
    sender.call(command);
    return std::chrono::steady_clock::now() - began;
  };
  const auto one = time_of(client, {"EVAL", "return #redis.call('sort', 'l', 'limit', 0, 1)", "0"});
  test::TcpClient script(server.port());
  script.send("EVAL \"while true do redis.call('sort','l','limit',0,1) end\" 0\r\n");
  for (int i = 0; i < 10; ++i) {
    EXPECT_LT(time_of(replica, {"PING"}), 8 * one + milliseconds(200)) << i;
  }
  script.finish_sending();
}

}  // namespace
}  // namespace holdfast::serve
