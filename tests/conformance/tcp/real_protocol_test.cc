// Sends the same bytes to a real redis-server and a simulated one, and compares the replies.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

#include "tests/conformance/tcp/blocking_client.h"
#include "tests/conformance/tcp/tcp_client.h"
#include "tests/conformance/tcp/tcp_server.h"
#include "tests/scenarios/worlds/live/one_redis.h"

namespace holdfast::tcp {
namespace {

using test::TcpClient;

// Sends `bytes` and returns all output until the server closes the connection.
std::string replies(std::uint16_t port, const std::string& bytes) {
  TcpClient client(port);
  client.send(bytes);
  client.finish_sending();
  return client.read_to_end();
}

TEST(RealProtocol, RepliesMatchByteForByte) {
  const live::test::Servers servers;
  const auto real = servers.start("n1");
  TcpServer simulated;
  const std::vector<std::string> rows{
      "PING\r\n",
      "PING\nPING\n",
      "\r\n\r\nPING\r\n",
      "ECHO \"a b\\x41\\n\"\r\nECHO 'it\\'s'\r\n",
      "ECHO \"a\"b\r\n",
      "ECHO 'a\r\n",
      "*0\r\n*-1\r\nPING\r\n",
      "*-5\r\nPING\r\n",
      "*x\r\n",
      "*2147483647\r\n",
      "*2147483648\r\n",
      "*99999999999999999999\r\n",
      "*01\r\n$4\r\nPING\r\n",
      "*1\r\n+PING\r\n",
      "*1\r\n\r\n\r\n",
      "*1\r\n$-1\r\n",
      "*1\r\n$x\r\n",
      "*1\r\n$536870913\r\n",
      "*1\r\n$4\r\nPINGxxPING\r\n",
      "*1\r\n$4\r\nPI",
      "*1\rx$4\rxPINGxx",
      std::string("GET \0a\r\n", 8),
      "PING\r\n*1\r\n+\r\nPING\r\n",
      "*1\r\n$0\r\n\r\n",
      "*2\r\n$3\r\nGET\r\n$0\r\n\r\n",
      "NOSUCH a b\r\n",
      std::string(70'000, 'a'),
      "*" + std::string(70'000, '1'),
      "*1\r\n$" + std::string(70'000, '1'),
      "QUIT\r\nPING\r\n",
      "POST / HTTP/1.1\r\nPING\r\n",
      "Host: x\r\nPING\r\n",
  };
  for (const auto& bytes : rows) {
    const std::string expected = replies(real->port(), bytes);
    EXPECT_EQ(replies(simulated.port(), bytes), expected)
        << testing::PrintToString(bytes.substr(0, 80));
  }
}

TEST(RealProtocol, ConfiguredLimitsMatch) {
  const live::test::Servers servers;
  const auto real = servers.start("n1");
  TcpServer simulated;
  for (const std::uint16_t port : {real->port(), simulated.port()}) {
    test::Client client(port);
    ASSERT_EQ(client.call({"CONFIG", "SET", "proto-max-bulk-len", "1mb"}), "OK");
    ASSERT_EQ(client.call({"CONFIG", "SET", "requirepass", "p"}), "OK");
  }
  for (const std::string bytes :
       {"*11\r\n", "*10\r\n$4\r\n", "*1\r\n$16385\r\n", "*1\r\n$16384\r\n",
        "AUTH p\r\n*11\r\n$16385\r\n", "AUTH p\r\n*1\r\n$1048577\r\n"}) {
    EXPECT_EQ(replies(simulated.port(), bytes), replies(real->port(), bytes)) << bytes;
  }
}

// Returns qbuf + qbuf-free of the client named "w".
std::int64_t input_buffer(std::uint16_t port) {
  const std::string all = test::Client(port).call({"CLIENT", "LIST"});
  const std::string line = all.substr(std::min(all.find(" name=w "), all.size()));
  const auto field = [&line](const std::string& name) {
    const std::size_t at = line.find(name);
    return at == std::string::npos ? -1 : std::atoll(line.c_str() + at + name.size());
  };
  return field(" qbuf=") + field(" qbuf-free=");
}

TEST(RealProtocol, QueryBufferGrowsForALargeArgument) {
  const live::test::Servers servers;
  const auto real = servers.start("n1");
  TcpServer simulated;
  const auto soon = [](auto condition) {
    for (int i = 0; i < 5'000 && !condition(); ++i) usleep(1'000);
    return condition();
  };
  for (const std::uint16_t port : {real->port(), simulated.port()}) {
    constexpr std::int64_t kLarge = 32'768;
    TcpClient client(port);
    EXPECT_TRUE(client.replies("CLIENT SETNAME w\r\n", "+OK\r\n"));
    // The simulator follows Redis 7.0. Since Redis 8, clients share one buffer for small requests.
    const std::string info = test::Client(port).call({"INFO", "server"});
    const bool is_7_0 = port == simulated.port() || info.find("redis_version:7.0.") != info.npos;
    EXPECT_GE(input_buffer(port), is_7_0 ? 16'384 : 0);
    EXPECT_LT(input_buffer(port), kLarge);
    const std::string large = std::string(400'000, 'A') + "\r\n";
    EXPECT_TRUE(client.replies("*3\r\n$3\r\nSET\r\n$1\r\nx\r\n$400000\r\n" + large, "+OK\r\n"));
    EXPECT_GT(input_buffer(port), kLarge);
    EXPECT_TRUE(soon([&] {
      EXPECT_TRUE(client.replies("SET x 1\r\n", "+OK\r\n"));
      return input_buffer(port) < kLarge;
    }));
    client.send("*3\r\n$3\r\nSET\r\n$1\r\nx\r\n$1000000\r\n");
    EXPECT_TRUE(soon([&] { return input_buffer(port) >= 1'000'000; }));
  }
}

}  // namespace
}  // namespace holdfast::tcp
