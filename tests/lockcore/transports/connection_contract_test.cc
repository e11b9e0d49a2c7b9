// The behaviour that ServerConnection must have on both transports: the simulated network, and
// hiredis behind a TCP proxy to a real server.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/src/worlds/live/network/proxy.h"
#include "tests/lockcore/io/live_server.h"
#include "tests/sim/world_fixture.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;
using sim::PartitionMode;
using testing::StartsWith;

constexpr Duration kLong = 20s;  // Far longer than a healthy server needs.
constexpr Duration kShort = 50ms;
constexpr DuringDiscovery kAcquire = DuringDiscovery::wait;
constexpr DuringDiscovery kRelease = DuringDiscovery::send_in_order;
constexpr const char* kTimedOut = "maybe executed: no reply before the deadline";

// One client, one server and the link between them.
struct Testbed {
  virtual ~Testbed() = default;
  virtual Env& env() = 0;
  virtual Endpoint endpoint() = 0;
  virtual void run_for(Duration time) = 0;
  virtual void partition(PartitionMode mode) = 0;
  virtual void heal(bool keep_stalled) = 0;
};

struct SimTestbed final : Testbed {
  SimTestbed() { fixture.start_both(); }
  Env& env() override { return fixture.world.process(sim::kA).env(); }
  Endpoint endpoint() override { return {"n1"}; }
  void run_for(Duration time) override {
    fixture.world.kernel().advance(fixture.world.kernel().now() + time);
  }
  void partition(PartitionMode mode) override {
    fixture.world.partition(sim::kA, sim::kN1, sim::Direction::both, mode);
  }
  void heal(bool keep_stalled) override {
    fixture.world.heal(sim::kA, sim::kN1, {.stalls = keep_stalled});
  }
  sim::WorldFixture fixture;
};

struct HiredisTestbed final : Testbed {
  Env& env() override { return loop; }
  Endpoint endpoint() override { return {"n1", "127.0.0.1", link.port()}; }
  void run_for(Duration time) override { loop.run(sleep(time)); }
  Task<void> sleep(Duration time) { co_await Sleep(loop, loop.now() + time); }
  void partition(PartitionMode mode) override {
    if (mode == PartitionMode::buffer) link.hold(live::Direction::both);
    if (mode == PartitionMode::refuse) link.refuse();
    if (mode == PartitionMode::stall) link.stall(true);
  }
  void heal(bool keep_stalled) override {
    link.accept();
    link.release(live::Direction::both);
    if (!keep_stalled) link.stall(false);
  }
  LiveServer redis;
  live::Proxy proxy;
  live::ProxyLink& link = proxy.open("A>n1", redis.port(), live::Framing::commands);
  EventLoop loop;
};

struct LateReplies final : LateListener {
  void on_late(std::uint32_t, const CallResult& result) override { text += sim::describe(result); }
  std::string text;
};

class ConnectionContract : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    if (GetParam() == "sim") bed_ = std::make_unique<SimTestbed>();
    if (GetParam() == "hiredis") bed_ = std::make_unique<HiredisTestbed>();
    endpoint_ = bed_->endpoint();
    open();
    ASSERT_EQ(call({"PING"}), "PONG");
  }
  void open() { client_ = bed_->env().connect(endpoint_, Role::exclusive); }
  bool eventually(const std::function<bool()>& condition) {
    const Instant give_up = bed_->env().now() + 2 * kLong;
    while (!condition() && bed_->env().now() < give_up) bed_->run_for(1ms);
    return condition();
  }
  Task<void> exchange(std::vector<Command> commands, Duration timeout, DuringDiscovery kind) {
    const LateReply late{late_};
    const Instant deadline = bed_->env().now() + timeout;
    const auto results = co_await Pipeline(*client_, std::move(commands), deadline, late, kind);
    result_ = sim::describe(results.back());
  }
  void begin(std::vector<Command> commands, Duration timeout, DuringDiscovery kind = kAcquire) {
    bed_->env().spawn(exchange(std::move(commands), timeout, kind), ThreadRole::caller);
    bed_->run_for(1ms);
  }
  std::string result() {
    eventually([this] { return !result_.empty(); });
    return std::exchange(result_, "");
  }
  std::string call(const Command& command, Duration timeout = kLong,
                   DuringDiscovery kind = kAcquire) {
    begin(std::vector(1, command), timeout, kind);
    return result();
  }
  // Leaves `command` on a stalled socket, and waits for the replacement.
  void stall_with(const Command& command) {
    const std::uint64_t before = client_->generation();
    bed_->partition(PartitionMode::stall);
    EXPECT_THAT(call(command, 200ms), StartsWith("maybe executed"));
    EXPECT_TRUE(eventually([&] { return client_->generation() == before + 1; }));
  }

  std::unique_ptr<Testbed> bed_;
  Endpoint endpoint_;
  std::shared_ptr<RedisClient> client_;
  std::shared_ptr<LateReplies> late_ = std::make_shared<LateReplies>();
  std::string result_;
};

TEST_P(ConnectionContract, SilentServerKeepsTheConnectionAndDeliversLateReplies) {
  bed_->partition(PartitionMode::buffer);
  EXPECT_EQ(call({"INCR", "n"}, 400ms), kTimedOut);
  EXPECT_TRUE(client_->is_unresponsive());
  bed_->heal(false);
  EXPECT_EQ(call({"INCR", "n"}), "2");
  EXPECT_EQ(late_->text, "1");
  EXPECT_EQ(client_->generation(), 1U);
  EXPECT_FALSE(client_->is_unresponsive());
}

TEST_P(ConnectionContract, OverdueRequestIsSentOnlyIfItIsARelease) {
  EXPECT_EQ(call({"INCRBY", "n", "10"}, -1ms), "not executed: not sent: the deadline had passed");
  EXPECT_EQ(call({"INCR", "n"}, -1ms, kRelease), kTimedOut);
  EXPECT_EQ(call({"GET", "n"}), "1");
}

TEST_P(ConnectionContract, LostConnectionFailsSentRequestsAndReconnectsInTheBackground) {
  bed_->partition(PartitionMode::buffer);
  begin({{"INCR", "n"}}, kLong);
  bed_->partition(PartitionMode::refuse);
  EXPECT_THAT(result(), StartsWith("maybe executed: connection lost"));
  EXPECT_THAT(call({"INCR", "n"}, kShort), StartsWith("not executed"));
  bed_->heal(false);
  EXPECT_TRUE(eventually([this] { return client_->generation() == 2; }));
  EXPECT_EQ(call({"GET", "n"}), "nil");
}

TEST_P(ConnectionContract, HungServerThrottlesAcquiresButNotReleases) {
  bed_->partition(PartitionMode::buffer);
  begin(std::vector(4096, Command{"PING"}), 200ms);
  EXPECT_EQ(result(), kTimedOut);
  EXPECT_EQ(call({"INCR", "n"}, kShort),
            "not executed: not sent: too many replies are outstanding");
  EXPECT_EQ(call({"INCR", "n"}, kShort, kRelease), kTimedOut);
  bed_->heal(false);
  EXPECT_EQ(call({"GET", "n"}), "1");
}

TEST_P(ConnectionContract, ReconnectsAfterReadonly) {
  bed_->run_for(1s);
  EXPECT_THAT(call({"EVAL", "return {err = 'READONLY replica'}", "0"}),
              StartsWith("not executed: READONLY"));
  EXPECT_EQ(call({"PING"}), "PONG");
  EXPECT_EQ(client_->generation(), 2U);
}

TEST_P(ConnectionContract, EverySocketSelectsTheDatabase) {
  EXPECT_EQ(call({"SET", "k", "zero"}), "OK");
  endpoint_.user = "default";
  endpoint_.password = "any";
  endpoint_.database = 3;
  open();
  EXPECT_EQ(call({"SET", "k", "three", "NX"}), "OK");
  stall_with({"PING"});
  EXPECT_EQ(call({"GET", "k"}), "three");
}

TEST_P(ConnectionContract, RejectedHandshakeFailsRequestsWithoutSendingThem) {
  const auto first = client_;
  endpoint_.database = 99;
  open();
  EXPECT_EQ(call({"INCR", "n"}, 24h), "not executed: ERR DB index is out of range");
  endpoint_.database = 0;
  endpoint_.user = "unknown";
  open();
  EXPECT_THAT(call({"INCR", "n"}, 24h), StartsWith("not executed: WRONGPASS"));
  client_ = first;
  EXPECT_EQ(call({"GET", "n"}), "nil");
}

TEST_P(ConnectionContract, StalledHandshakeTimesOutAndIsRetried) {
  bed_->partition(PartitionMode::buffer);
  endpoint_.database = 1;
  open();
  EXPECT_THAT(call({"PING"}, 200ms), testing::EndsWith("no reply to AUTH or SELECT"));
  bed_->partition(PartitionMode::stall);
  bed_->heal(true);
  EXPECT_EQ(call({"PING"}), "PONG");
}

TEST_P(ConnectionContract, ReleaseFollowsLateCommandsOnEveryStalledSocket) {
  const Command late_set{"EVAL", "redis.call('SET', 'k', 1) return redis.call('INCR', 'n')", "0"};
  stall_with(late_set);
  EXPECT_EQ(call({"PING"}), "PONG");
  stall_with(late_set);
  EXPECT_EQ(
      call({"EVAL", "redis.call('DEL', 'k') return redis.call('INCR', 'n')", "0"}, kLong, kRelease),
      "1");
  bed_->heal(false);
  EXPECT_TRUE(eventually([this] { return call({"GET", "n"}) == "5"; }));
  EXPECT_EQ(call({"GET", "k"}), "nil");
  EXPECT_EQ(late_->text, "");
}

TEST_P(ConnectionContract, ReleaseBehindAStalledWaitOutlivesTheConnection) {
  stall_with({"WAIT", "1", "50"});
  EXPECT_EQ(call({"INCR", "n"}, kLong, kRelease), "1");
  client_->close();
  open();
  bed_->heal(false);
  EXPECT_TRUE(eventually([this] { return call({"GET", "n"}) == "2"; }));
}

TEST_P(ConnectionContract, StalledSocketIsKeptIfTheEndpointForbidsReplacement) {
  endpoint_.replace_stalled = false;
  open();
  EXPECT_EQ(call({"PING"}), "PONG");
  bed_->partition(PartitionMode::stall);
  EXPECT_EQ(call({"INCR", "n"}, 200ms), kTimedOut);
  bed_->heal(false);
  EXPECT_EQ(call({"INCR", "n"}), "2");
  EXPECT_EQ(client_->generation(), 1U);
}

TEST_P(ConnectionContract, RedirectIsReturnedToTheCaller) {
  EXPECT_EQ(call({"EVAL", "return {err = 'MOVED 1 n2:6379'}", "0"}),
            "not executed: MOVED 1 n2:6379");
}

TEST_P(ConnectionContract, CloseFailsPendingAndLaterRequests) {
  bed_->partition(PartitionMode::buffer);
  begin({Command{"PING"}}, kLong);
  client_->close();
  EXPECT_EQ(result(), "maybe executed: connection lost: closed");
  EXPECT_EQ(call({"PING"}), "not executed: connection closed");
}

INSTANTIATE_TEST_SUITE_P(Both, ConnectionContract, testing::Values("sim", "hiredis"),
                         [](const auto& test) { return test.param; });

}  // namespace
}  // namespace holdfast::test
