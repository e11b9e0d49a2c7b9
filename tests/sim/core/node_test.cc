// Runs a server that is not Redis on the simulated network, using only sim/core.
#include "sim/core/node.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/core/network.h"

namespace holdfast::sim {
namespace {

constexpr history::ActorId kTicketClient = 1;
constexpr history::NodeId kTicketNode = 1;

// Replies to each request with its first word and the next ticket number.
struct TicketServer final : Node {
  explicit TicketServer(Network& attached) : network(attached) {}

  bool running() const override { return up; }
  SessionId open_session(history::ActorId) override { return ++last_session; }
  void receive(SessionId session, const Command& command, SimTime /*sent*/) override {
    const std::string text = std::string(command[0]) + " " + std::to_string(++tickets);
    network.reply(kTicketNode, session, Reply::bulk(text));
  }
  void close_session(SessionId session) override { closed.push_back(session); }

  Network& network;
  bool up = true;
  int tickets = 0;
  SessionId last_session = 0;
  std::vector<SessionId> closed;
};

class NonRedisNode : public testing::Test, public ConnectionListener {
 public:
  using Texts = std::vector<std::string>;

  NonRedisNode() {
    kernel.reset(1);
    network.reset({kTicketClient}, {&server}, latency, 1);
    connection = &network.open(*this, kTicketClient, kTicketNode);
  }
  void on_message() override {
    const Response response = network.read(*connection);
    if (response.kind != Response::Kind::accepted) received.push_back(response.reply.text);
  }
  void send(Command command) { network.send(*connection, {&command, 1}); }
  void run() { kernel.advance(kernel.now() + std::chrono::seconds(1)); }

  Kernel kernel;
  LatencyTable latency;
  Network network{kernel};
  TicketServer server{network};
  Connection* connection = nullptr;
  Texts received;
};

TEST_F(NonRedisNode, ReceivesRequestsInOrderAndSeesTheClose) {
  send({"ada"});
  send({"bob"});
  run();
  EXPECT_EQ(received, (Texts{"ada 1", "bob 2"}));
  network.close(*connection);
  run();
  EXPECT_EQ(server.closed, std::vector<SessionId>{1});
}

TEST_F(NonRedisNode, PartitionHoldsRequestsUntilHealed) {
  network.partition(kTicketClient, kTicketNode, Direction::to_server, PartitionMode::buffer);
  send({"ada"});
  run();
  EXPECT_EQ(server.tickets, 0);
  network.heal(kTicketClient, kTicketNode);
  run();
  EXPECT_EQ(received, Texts{"ada 1"});
}

TEST_F(NonRedisNode, ExecutesRequestWhoseReplyIsDropped) {
  network.drop_replies(kTicketClient, kTicketNode, 1, true, {}, {});
  send({"ada"});
  run();
  EXPECT_EQ(server.tickets, 1);
  EXPECT_EQ(received, Texts{"Connection reset by peer"});
}

TEST_F(NonRedisNode, RefusesConnectionsWhileDown) {
  server.up = false;
  run();
  EXPECT_EQ(received, Texts{"Connection refused"});
  EXPECT_EQ(server.last_session, 0U);
}

}  // namespace
}  // namespace holdfast::sim
