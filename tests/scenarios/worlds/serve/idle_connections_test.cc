// Tests `holdfast serve` with maxclients (10,000) connections that disconnect abruptly.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <memory>
#include <string>
#include <vector>

#include "scenarios/src/worlds/serve/tcp_frontend.h"
#include "tests/scenarios/cli/started_program.h"
#include "tests/scenarios/worlds/serve/serve_fixture.h"

namespace holdfast::serve {
namespace {

using holdfast::test::contents;
using holdfast::test::Sandbox;
using holdfast::test::StartedProgram;
using test::Client;

constexpr std::size_t kConnections = 10'000;

class IdleConnections : public testing::Test {
 protected:
  void start() {
    place_.write("one.json", R"({ "holdfast": 1, "name": "one", "description": "one server",
      "servers": { "n1": {} },
      "lock": { "algorithm": "single", "nodes": ["n1"], "ttl": "10s" },
      "clients": { "A": [ { "acquire": "jobs/42" }, { "release": "jobs/42" } ] } })");
    setenv("XDG_RUNTIME_DIR", place_.tmp().c_str(), 1);
    program_ =
        std::make_unique<StartedProgram>(place_, std::vector<std::string>{"serve", "one.json"});
    ASSERT_TRUE(program_->reaches([this] {
      const std::string output = contents(place_.path("out"));
      const auto at = output.find("n1 127.0.0.1:");
      if (at == std::string::npos || output.find("control ") == std::string::npos) return false;
      port_ = static_cast<std::uint16_t>(std::atoi(output.c_str() + at + 13));
      return true;
    })) << contents(place_.path("err"));
  }
  std::uint16_t port() const { return port_; }

  // Opens `count` idle connections.
  std::vector<int> connect_many(std::size_t count) const {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port_);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    std::vector<int> sockets;
    for (std::size_t i = 0; i < count; ++i) {
      const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      sockets.push_back(fd);
      EXPECT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address), 0) << i;
    }
    return sockets;
  }
  // Closes half of the sockets with RST and half with FIN.
  static void disconnect(const std::vector<int>& sockets) {
    for (std::size_t i = 0; i < sockets.size(); ++i) {
      const linger at_once{1, 0};
      if (i % 2 == 0) setsockopt(sockets[i], SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
      close(sockets[i]);
    }
  }
  static bool has_clients(Client& client, std::size_t clients) {
    return client.call({"INFO", "clients"})
               .find("connected_clients:" + std::to_string(clients) + "\r\n") != std::string::npos;
  }

  Sandbox place_;
  std::unique_ptr<StartedProgram> program_;
  std::uint16_t port_ = 0;
};

TEST_F(IdleConnections, TenThousandConnectionsLeakNoFilesOrMemory) {
  if (raise_open_files() < kConnections + 200) {
    GTEST_SKIP() << "the hard limit of open files is below " << kConnections + 200;
  }
  start();
  if (HasFatalFailure()) return;
  Client observer(port());
  ASSERT_EQ(observer.call({"PING"}), "PONG");
  const std::size_t files = program_->open_files();
  std::size_t memory = 0;
  for (int wave = 0; wave < 3; ++wave) {
    const std::vector<int> idle = connect_many(kConnections - 1);
    ASSERT_TRUE(program_->reaches([&] { return has_clients(observer, kConnections); })) << wave;
    EXPECT_GE(program_->open_files(), kConnections);
    EXPECT_EQ(Client(port()).call({"PING"}), "-ERR max number of clients reached");
    EXPECT_EQ(observer.call({"SET", "k", std::to_string(wave)}), "OK");
    disconnect(idle);
    ASSERT_TRUE(program_->reaches([&] { return has_clients(observer, 1); })) << wave;
    EXPECT_EQ(observer.call({"GET", "k"}), std::to_string(wave));
    EXPECT_TRUE(program_->reaches([&] { return program_->open_files() <= files; }));
    // Later waves must reuse the first wave's memory. ASan quarantines freed memory.
#if !defined(__SANITIZE_ADDRESS__)
    const std::size_t now = program_->resident_kilobytes();
    if (wave > 0) {
      EXPECT_LT(now, memory + 4'096) << wave;
    }
    memory = std::max(memory, now);
#endif
  }
  EXPECT_EQ(observer.call({"CLIENT", "ID"}), ":1");
  const std::string last = Client(port()).call({"CLIENT", "ID"});
  EXPECT_EQ(last, ":" + std::to_string(3 * (kConnections - 1) + 2));
}

}  // namespace
}  // namespace holdfast::serve
