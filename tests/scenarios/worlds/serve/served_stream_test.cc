// Tests external replicas that connect with SYNC or PSYNC.
#include <gtest/gtest.h>

#include <string>

#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using test::Client;
using test::TcpClient;

std::string header(std::string_view before, std::size_t size) {
  return std::string(before) + "$" + std::to_string(size) + "\r\n";
}

TEST(ServedStream, SyncSendsASnapshotAndThenTheStream) {
  LoopbackServer server;
  Client client(server.port());
  client.call({"SET", "k", "v"});
  // An RDB file with the key "k" in database 0, without TTL or checksum.
  const std::string file = std::string("REDIS0010\xfe\0\0\1k\1v\xff", 17) + std::string(8, '\0');
  TcpClient replica(server.port());
  ASSERT_TRUE(replica.replies("SYNC\r\n", header("", file.size()) + file));
  EXPECT_NE(client.call({"CLIENT", "LIST"}).find("flags=S"), std::string::npos);
  EXPECT_NE(client.call({"INFO", "replication"}).find("connected_slaves:1"), std::string::npos);
  client.call({"GET", "k"});
  client.call({"SET", "k", "w"});
  EXPECT_TRUE(replica.replies("",
                              "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"
                              "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nw\r\n"));
}

TEST(ServedStream, ReplicaAckCompletesWait) {
  LoopbackServer server;
  Client client(server.port());
  TcpClient replica(server.port());
  replica.send("REPLCONF capa psync2\r\nPSYNC ? -1\r\n");
  EXPECT_EQ(replica.read(17), "+OK\r\n+FULLRESYNC ");
  replica.read(40 + std::string(" 0\r\n").size());
  const std::string file = "REDIS0010\xff" + std::string(8, '\0');
  EXPECT_EQ(replica.read(5 + file.size()), header("", file.size()) + file);
  client.call({"SET", "k", "v"});
  EXPECT_EQ(client.call({"WAIT", "1", "1"}), ":0");
  replica.send("REPLCONF ACK 1000\r\n");
  EXPECT_EQ(client.call({"WAIT", "1", "20000"}), ":1");
}

}  // namespace
}  // namespace holdfast::serve
