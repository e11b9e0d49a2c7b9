// Compares the rules of the simulated network with the kernel's TCP, which here loses real packets.
// Each test moves its process into a network namespace of its own.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <future>
#include <thread>

#include "sim/core/retransmission.h"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

class KernelTcp : public testing::Test {
 protected:
  struct Ends {
    int client, server;
  };

  void SetUp() override {
    const uid_t user = getuid();
    ASSERT_EQ(unshare(CLONE_NEWUSER | CLONE_NEWNET), 0);
    std::ofstream("/proc/self/uid_map") << "0 " << user << " 1";
    ASSERT_TRUE(run("ip link set lo up && tc qdisc add dev lo clsact"));
    listener_ = socket(AF_INET, SOCK_STREAM, 0);
    ASSERT_EQ(bind(listener_, address(), sizeof address_), 0);
    ASSERT_EQ(listen(listener_, 1), 0);
  }

  Ends open_connection() {
    const int client = socket(AF_INET, SOCK_STREAM, 0);
    EXPECT_EQ(connect(client, address(), sizeof address_), 0);
    return {client, accept(listener_, nullptr, nullptr)};
  }

  static void transfer(int from, int to) {
    char byte = 'x';
    EXPECT_EQ(write(from, &byte, 1), 1);
    EXPECT_EQ(read(to, &byte, 1), 1);
  }

  // Drops all packets for `outage`, and returns how long `action` takes if it starts with that.
  static Duration time_with_outage(Duration outage, const std::function<void()>& action) {
    EXPECT_TRUE(run("tc filter add dev lo ingress protocol ip bpf da bytecode '1,6 0 0 2'"));
    const Clock::time_point start = Clock::now();
    const std::future<void> heal = std::async(std::launch::async, [&] {
      std::this_thread::sleep_until(start + outage);
      EXPECT_TRUE(run("tc filter del dev lo ingress"));
    });
    action();
    return Clock::now() - start;
  }

 private:
  static bool run(const std::string& command) {
    // NOLINTNEXTLINE(cert-env33-c, concurrency-mt-unsafe): the commands are fixed, and take turns.
    return std::system(("PATH=$PATH:/usr/sbin; " + command).c_str()) == 0;
  }
  const sockaddr* address() const { return reinterpret_cast<const sockaddr*>(&address_); }

  const sockaddr_in address_{AF_INET, htons(6379), {htonl(INADDR_LOOPBACK)}, {}};
  int listener_ = -1;
};

// Returns true if `measured` is the retransmission that `backoff` predicts. The neighbouring ones
// are at least a third earlier or later, so a fifth of tolerance leaves no doubt.
bool matches(Backoff backoff, Duration outage, Duration measured) {
  const Duration predicted = backoff.first_attempt_after(outage);
  return std::chrono::abs(measured - predicted) < predicted / 5;
}

TEST_F(KernelTcp, LostDataArrivesAtThePredictedRetransmission) {
  for (const Duration outage : {1100ms, 2200ms, 4500ms}) {
    const Ends ends = open_connection();
    for (int i = 0; i < 3; ++i) {  // The sender needs an estimate of the round trip.
      transfer(ends.client, ends.server);
      transfer(ends.server, ends.client);
    }
    std::this_thread::sleep_for(300ms);  // Delayed ACKs take up to 200 ms.
    const Duration took = time_with_outage(outage, [&] { transfer(ends.client, ends.server); });
    EXPECT_TRUE(matches(kDataBackoff, outage, took)) << took / 1ms << " ms";
  }
}

TEST_F(KernelTcp, LostHandshakeEndsAtThePredictedRetransmission) {
  constexpr Duration kOutage = 1400ms;
  const Duration took = time_with_outage(kOutage, [&] { open_connection(); });
  EXPECT_TRUE(matches(kHandshakeBackoff, kOutage, took) ||
              matches(kOlderHandshakeBackoff, kOutage, took))
      << took / 1ms << " ms";
}

TEST_F(KernelTcp, DataThatArrivedBeforeAResetCanBeRead) {
  const Ends ends = open_connection();
  ASSERT_EQ(write(ends.client, "DEL", 3), 3);
  const linger reset{1, 0};
  ASSERT_EQ(setsockopt(ends.client, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
  close(ends.client);

  std::array<char, 8> buffer{};
  EXPECT_EQ(read(ends.server, buffer.data(), buffer.size()), 3);
  EXPECT_EQ(read(ends.server, buffer.data(), buffer.size()), -1);
  EXPECT_EQ(errno, ECONNRESET);
}

}  // namespace
}  // namespace holdfast::sim
