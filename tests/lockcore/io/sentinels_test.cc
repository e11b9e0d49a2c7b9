// Tests the blocking API against real Sentinels.
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/async_client.h>
#include <holdfast/event_loop.h>
#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/lockcore/io/sentinel_under_test.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

constexpr const char* kJob = "jobs/42";

// Starts a master, a replica and three Sentinels, and waits until they have discovered each other.
class RealSentinels : public testing::Test {
 protected:
  void SetUp() override {
    const std::string port = std::to_string(port_of(master_));
    query(replica_, {"REPLICAOF", "127.0.0.1", port});
    for (int i = 0; i < 3; ++i) {
      sentinels_.push_back(std::make_unique<SentinelUnderTest>(port_of(master_), 2));
    }
    ASSERT_TRUE(becomes_true([this] {
      const Reply role = query(replica_, {"ROLE"});
      if (role.elements.size() < 4 || role.elements[3].text != "connected") return false;
      for (const auto& one : sentinels_) {
        if (one->master_field("num-slaves") != "1" ||
            one->master_field("num-other-sentinels") != "2")
          return false;
      }
      return true;
    }));
  }
  static std::uint16_t port_of(const LiveServer& server) { return server.by_port().port; }
  std::string node() const {
    return "sentinel://" + sentinels_[0]->address() + "," + sentinels_[1]->address() + "," +
           sentinels_[2]->address() + "/mymaster";
  }
  bool replica_is_master() {
    const Reply role = query(replica_, {"ROLE"});  // May fail: a failover kills client connections.
    return !role.elements.empty() && role.elements[0].text == "master";
  }

  LiveServer master_;
  LiveServer replica_;
  std::vector<std::unique_ptr<SentinelUnderTest>> sentinels_;
};

LockOptions lease_of_6s() {
  LockOptions options;
  options.ttl = 6s;
  options.retry = 50ms;
  options.request_timeout = 1s;
  return options;
}

TEST_F(RealSentinels, SentinelThatIsListedAsAServerGetsAdvice) {
  const std::string address = sentinels_[0]->address();
  std::vector<std::string> warnings;
  {
    Client client({.nodes = {address},
                   .on_warning = [&](std::string_view text) { warnings.emplace_back(text); }});
    Lock lock(client, kJob);
    EXPECT_FALSE(lock.acquire_for(500ms).guard);
  }
  ASSERT_EQ(warnings.size(), 1u);
  EXPECT_NE(warnings[0].find("sentinel://" + address + "/"), std::string::npos) << warnings[0];
}

// One Sentinel is down from the start. After the master crashes, renewal, release and new acquires
// must all use the promoted replica.
TEST_F(RealSentinels, LockSurvivesFailover) {
  sentinels_[0]->kill_hard();
  Client client({.nodes = {node()}});
  LockOptions options = lease_of_6s();
  options.replicas = 1;
  options.confirm_renewals = false;
  Lock lock(client, kJob, options);
  lock.lock();
  EXPECT_FALSE(query(master_, {"GET", kJob}).is_nil());
  master_.kill_hard();
  ASSERT_TRUE(becomes_true([this] { return replica_is_master(); }));
  EXPECT_TRUE(lock.held());

  std::this_thread::sleep_for(3s);  // The lease is renewed every two seconds.
  EXPECT_TRUE(lock.held());
  EXPECT_GT(lock.valid_for(), 1s);
  EXPECT_FALSE(query(replica_, {"GET", kJob}).is_nil());
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  EXPECT_TRUE(query(replica_, {"GET", kJob}).is_nil());

  Lock next(client, kJob, lease_of_6s());
  ASSERT_TRUE(next.try_lock_for(5s));
  EXPECT_FALSE(query(replica_, {"GET", kJob}).is_nil());
  next.unlock();
}

// The old master is only paused, so no closed connection or error reply signals the failover.
TEST_F(RealSentinels, SwitchesAwayFromPausedMaster) {
  Client client({.nodes = {node()}});
  LockOptions options = lease_of_6s();
  options.watchdog = false;
  Lock lock(client, kJob, options);
  lock.lock();
  lock.unlock();
  master_.freeze();
  ASSERT_TRUE(lock.try_lock_for(10s));
  EXPECT_FALSE(query(replica_, {"GET", kJob}).is_nil());
  EXPECT_TRUE(replica_is_master());
  master_.thaw();  // The old master now runs its buffered commands, which must not matter.
  lock.unlock();
  EXPECT_TRUE(lock.try_lock());
  EXPECT_FALSE(query(replica_, {"GET", kJob}).is_nil());
  lock.unlock();
}

Task<void> leave_while_it_hangs(EventLoop& loop, std::unique_ptr<AsyncClient>& locks,
                                LiveServer& master) {
  LockOptions options = lease_of_6s();
  const std::stop_token never;
  AcquireResult result = co_await locks->acquire(kJob, options, never);
  EXPECT_EQ(result.outcome, AcquireOutcome::acquired) << result.text;
  if (!result.lease) co_return;
  co_await result.lease->release();
  result = AcquireResult();
  master.freeze();
  options.request_timeout = 100ms;
  result = co_await locks->acquire(kJob, options, never);
  EXPECT_EQ(result.outcome, AcquireOutcome::unreachable) << result.text;
  Instant later = loop.now() + 1s;
  co_await Sleep(loop, later);  // Lets the cleanup releases time out too.
  locks.reset();
  master.kill_hard();
  later = loop.now() + 200ms;
  co_await Sleep(loop, later);
}

// A pending late reply can hold the last reference to the connection that is being closed.
TEST(LostMaster, ConnectionWithPendingRepliesMayCloseAfterClientIsDestroyed) {
  LiveServer master;
  const SentinelUnderTest sentinel(master.by_port().port, 1);
  IgnoreEvents observer;
  EventLoop loop;
  Endpoint node{.name = "mymaster"};
  node.sentinels = {{.name = "s", .host = "127.0.0.1", .port = sentinel.port()}};
  node.sentinels[0].is_sentinel = true;
  auto locks = std::make_unique<AsyncClient>(loop, std::vector{node}, observer);
  loop.run(leave_while_it_hangs(loop, locks, master));
}

TEST_F(RealSentinels, ClientOutlivesItsOnlyListedSentinel) {
  Client client({.nodes = {"sentinel://" + sentinels_[0]->address() + "/mymaster"}});
  Lock lock(client, "job", lease_of_6s());
  EXPECT_TRUE(lock.acquire_for(10s));
  sentinels_[0]->kill_hard();
  query(master_, {"CLIENT", "KILL", "TYPE", "normal"});
  const LockResult result = lock.acquire_for(10s);
  EXPECT_TRUE(result) << result.text;
}

// The other Sentinels list the restarted one by its IP address, and with its former run ID.
TEST_F(RealSentinels, SentinelWithTwoAddressesAndANewIdGetsFewConnections) {
  const auto connections = [this] {
    const std::string stats = query(*sentinels_[0], {"INFO", "stats"}).text;
    const std::string name = "total_connections_received:";
    return std::stoi(stats.substr(stats.find(name) + name.size()));
  };
  sentinels_[0]->kill_hard();
  std::ofstream(sentinels_[0]->folder() / "redis.conf").close();
  sentinels_[0]->start();
  ASSERT_TRUE(becomes_true([this] { return query(*sentinels_[0], {"PING"}).text == "PONG"; }));
  const int before = connections();
  const std::string by_name = "localhost:" + std::to_string(sentinels_[0]->port());
  Client client(
      {.nodes = {"sentinel://" + by_name + "," + sentinels_[1]->address() + "/mymaster"}});
  Lock lock(client, "job", lease_of_6s());
  EXPECT_TRUE(lock.acquire_for(10s));
  EXPECT_LT(connections() - before, 20);
}

// After a planned failover, the old master takes writes for about ten more seconds.
TEST(ReinstalledSentinel, IsFollowedAlthoughItsEpochIsLower) {
  const LiveServer master({"--repl-diskless-sync-delay", "0"});
  const LiveServer replica({"--replicaof", "127.0.0.1", std::to_string(master.by_port().port)});
  ASSERT_TRUE(becomes_true([&] { return query(master, {"WAIT", "1", "100"}).is_integer(1); }));
  SentinelUnderTest fresh(master.by_port().port, 1, "sentinel config-epoch mymaster 5\n");
  // Uptimes have whole seconds, so a replica this young can look like a restarted master.
  Client client({.nodes = {"sentinel://" + fresh.address() + "/mymaster"},
                 .deployment = {.wait_after_restart = false}});
  Lock lock(client, "job", lease_of_6s());
  ASSERT_TRUE(lock.acquire_for(10s));

  fresh.kill_hard();
  std::ofstream(fresh.folder() / "redis.conf")
      << "sentinel monitor mymaster 127.0.0.1 " << master.port() << " 1\n";
  fresh.start();
  ASSERT_TRUE(
      becomes_true([&] { return query(fresh, {"SENTINEL", "FAILOVER", "mymaster"}).is_ok(); }));
  ASSERT_TRUE(becomes_true([&] { return fresh.master_field("config-epoch") == "1"; }));
  std::this_thread::sleep_for(1s);  // The client may use its latest answer for this long.
  const LockResult result = lock.acquire_for(5s);
  ASSERT_TRUE(result) << result.text;
  EXPECT_TRUE(query(master, {"EXISTS", "job"}).is_integer(0));
}

TEST(SentinelErrors, ReportsUnreachableSentinels) {
  const std::string nowhere = "127.0.0.1:" + std::to_string(free_port());
  Client client({.nodes = {"sentinel://" + nowhere + "/mymaster"}});
  Lock lock(client, kJob, lease_of_6s());
  const LockResult failure = lock.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_EQ(failure.code, LockErrc::unreachable);
  const std::string text = failure.text;
  EXPECT_NE(text.find("no Sentinel reported the master 'mymaster': " + nowhere), std::string::npos)
      << text;
  EXPECT_NE(text.find("refused"), std::string::npos) << text;
}

TEST(SentinelErrors, ReportsUnknownMasterName) {
  LiveServer master;
  SentinelUnderTest sentinel(master.by_port().port, 1);
  Client client({.nodes = {"sentinel://" + sentinel.address() + "/yourmaster"}});
  Lock lock(client, kJob, lease_of_6s());
  const LockResult failure = lock.acquire_for(0s);
  EXPECT_FALSE(failure);
  const std::string text = failure.text;
  EXPECT_NE(text.find("does not monitor a master with that name"), std::string::npos) << text;
}

TEST(SentinelAuth, UsesSentinelPassword) {
  LiveServer master;
  SentinelUnderTest sentinel(master.by_port().port, 1, "requirepass s3cret\n");
  const std::string node = "sentinel://" + sentinel.address() + "/mymaster";
  const ClientOptions options{.nodes = {node}, .sentinel_password = "s3cret"};
  Client early(options);  // It waits until the Sentinel has reached the master.
  ASSERT_TRUE(Lock(early, "other", relaxed_options()).try_lock_for(20s));
  Client client(options);
  Lock lock(client, kJob, relaxed_options());
  ASSERT_TRUE(lock.try_lock());
  lock.unlock();
  Client stranger({.nodes = {node}});
  Lock refused(stranger, kJob, lease_of_6s());
  const LockResult failure = refused.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_NE(failure.text.find("NOAUTH"), std::string::npos) << failure.text;
}

}  // namespace
}  // namespace holdfast::test
