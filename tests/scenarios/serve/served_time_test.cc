// Served nodes in real time: their clocks are the machine's, and no script stops the others.
#include <gtest/gtest.h>

#include <chrono>

#include "tests/scenarios/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using std::chrono::milliseconds;
using test::Client;

std::int64_t machine_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::floor<milliseconds>(now).count();
}

TEST(ServedTime, ANodesClockIsNotBehindTheMachines) {
  LoopbackServer server;
  Client client(server.port());
  for (int i = 0; i < 300; ++i) {
    const std::string deadline = std::to_string(machine_ms() + 10'000);
    ASSERT_EQ(client.ask({"SET", "k", "v", "PXAT", deadline}), "OK");
    ASSERT_LE(std::stoi(client.ask({"PTTL", "k"}).substr(1)), 10'000) << i;
  }
}

// Also when the server has watched the key die in between.
TEST(ServedTime, InAScriptTimeStandsStill) {
  LoopbackServer server;
  Client client(server.port());
  ASSERT_EQ(client.ask({"DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1"}), "OK");
  EXPECT_EQ(client.ask({"EVAL",
                        "for i = 1, 2 do redis.call('set', KEYS[1], 'v', 'px', 1) end "
                        "redis.call('debug', 'sleep', 0.05) return redis.call('exists', KEYS[1])",
                        "1", "k"}),
            ":1");
  EXPECT_EQ(client.ask({"EXISTS", "k"}), ":0");
}

// Each of its commands takes longer than thousands of others.
TEST(ServedTime, AScriptThatGoesThroughAllKeysLeavesTimeForOthers) {
  LoopbackServer server(test::kMasterAndReplica);
  Client client(server.port());
  ASSERT_EQ(client.ask({"EVAL", "for i = 1, 1000 do redis.call('set', i, i) end return 1", "0"}),
            ":1");
  ASSERT_EQ(client.ask({"CONFIG", "SET", "busy-reply-threshold", "300"}), "OK");
  test::TcpClient script(server.port());
  const auto began = std::chrono::steady_clock::now();
  script.send("EVAL \"while true do redis.call('keys','*') end\" 0\r\n");
  Client replica(server.port("n1r"));
  EXPECT_EQ(replica.ask({"PING"}), "PONG");
  EXPECT_NE(server.fault("status"), "");
  EXPECT_TRUE(client.ask({"PING"}).starts_with("-BUSY "));
  EXPECT_EQ(client.ask({"SCRIPT", "KILL"}), "OK");
  EXPECT_EQ(client.ask({"PING"}), "PONG");
  EXPECT_LT(std::chrono::steady_clock::now() - began, std::chrono::seconds(10));
}

// While the servers are behind real time, others wait for a command or two, not until they have
// caught up.
TEST(ServedTime, SocketsAreLookedAtBetweenAScriptsCommands) {
  LoopbackServer server(test::kMasterAndReplica);
  Client client(server.port());
  Client replica(server.port("n1r"));
  ASSERT_EQ(
      client.ask({"EVAL", "for i = 1, 60000 do redis.call('rpush', 'l', i) end return 1", "0"}),
      ":1");
  const auto time_of = [](Client& who, const std::vector<std::string>& command) {
    const auto began = std::chrono::steady_clock::now();
    who.ask(command);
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
