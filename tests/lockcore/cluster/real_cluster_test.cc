// Tests the blocking API on a real Redis Cluster. Starting one takes over two seconds, so the tests
// that leave it unchanged each cover several cases.
#include "tests/support/real_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <thread>

#include <holdfast/lock.h>
#include <holdfast/lock_error.h>

#include "lockcore/src/redis/scripts.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::RealCluster;
using testing::HasSubstr;

constexpr const char* kKey = "b";  // Node 0 serves this key, node 1 "c" and node 2 "a".
const RealCluster::Migration kToNode1{slot_of(kKey), 0, 1};
const LockOptions kPlain{.ttl = 60s, .request_timeout = 2s};
const LockOptions kFenced{
    .ttl = 60s, .request_timeout = 2s, .fencing = true, .fencing_clock = false};

bool eventually(const std::function<bool()>& holds) {
  const Instant end = os::host_now() + 30s;
  for (; !holds(); std::this_thread::sleep_for(10ms)) {
    if (os::host_now() > end) return false;
  }
  return true;
}

std::int64_t key_count(RealCluster& cluster, std::size_t node) {
  return cluster.nodes[node].call({"DBSIZE"}).integer;
}

bool has_waiter(RealCluster& cluster, std::size_t node, const char* key) {
  return !cluster.nodes[node].call({"PUBSUB", "CHANNELS", queue_key(key) + ":*"}).elements.empty();
}

std::string lock_error(const ClientOptions& nodes, const LockOptions& options) {
  Client client(nodes);
  try {
    Lock(client, kKey, options).lock();
  } catch (const LockError& error) {
    return error.what();
  }
  return "acquired";
}

TEST(RealCluster, LocksEveryKeyThroughOneNode) {
  RealCluster cluster(0);
  Client first({.nodes = {cluster.address(0)}});
  Client second({.nodes = {cluster.address(1)}, .probe_servers = false});
  std::deque<Lock> locks;
  for (int i = 0; i < 100; ++i) {
    Lock& lock = locks.emplace_back(first, "lock:" + std::to_string(i), kPlain);
    ASSERT_TRUE(lock.try_lock());
    Lock rival(second, lock.key(), kPlain);
    const LockResult failure = rival.acquire_for(0s);
    EXPECT_FALSE(failure);
    EXPECT_EQ(failure.code, LockErrc::taken) << failure.text;
  }
  for (std::size_t node = 0; node < 3; ++node) EXPECT_GT(key_count(cluster, node), 20);
  for (Lock& lock : locks) EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  for (std::size_t node = 0; node < 3; ++node) EXPECT_EQ(key_count(cluster, node), 0);
  EXPECT_EQ(cluster.nodes[2].info("commandstats", "cmdstat_publish"), "");
  EXPECT_EQ(cluster.nodes[2].info("errorstats", "errorstat_MOVED"), "");

  // Several keys, in a new client's first call.
  for (const auto& keys : {std::vector<std::string>{"a", "b", "c"}, {"{a}1", "{a}2"}}) {
    Client client({.nodes = {cluster.address(0)}});
    Lock all = Lock::all_of(client, keys, kFenced);
    ASSERT_TRUE(all.try_lock());
    for (const std::string& key : keys) EXPECT_FALSE(Lock(first, key, kPlain).try_lock());
    EXPECT_EQ(all.unlock().outcome, ReleaseOutcome::released);
  }

  // Fencing for keys of any shape, with a user who may access only the prefix.
  for (auto& node : cluster.nodes) {
    node.call({"ACL", "SETUSER", "locker", "on", ">secret", "~lock:*", "resetchannels", "&lock:*",
               "+@all"});
    node.call({"ACL", "SETUSER", "default", "resetkeys"});
  }
  Client restricted({.nodes = {"redis://locker:secret@" + cluster.address(0)}});
  for (const char* key : {"lock:x", "lock:{x}", "lock:{", "lock:}", "lock:{}{x}", "lock:}{"}) {
    Lock lock(restricted, key, kFenced);
    for (const std::int64_t token : {1, 2}) {
      ASSERT_TRUE(lock.try_lock()) << key;
      EXPECT_EQ(lock.fencing_token(), token);
      lock.unlock();
    }
  }
}

TEST(RealClusterFaults, SafeguardsApplyToEachMaster) {
  RealCluster cluster(2);
  cluster.nodes[2].call(
      {"CONFIG", "SET", "maxmemory", "100mb", "maxmemory-policy", "volatile-lru"});
  Client client({.nodes = {cluster.address(0)}});
  EXPECT_THAT(Lock(client, "a", kPlain).acquire_for(20s).text, HasSubstr("require_noeviction"));

  for (auto& node : cluster.nodes) node.call({"CONFIG", "RESETSTAT"});
  cluster.nodes[3].kill_hard();
  ASSERT_TRUE(eventually([&] { return cluster.nodes[0].info("replication", "slave0").empty(); }));
  for (const char* key : {"b", "c"}) EXPECT_TRUE(Lock(client, key, kPlain).try_lock_for(20s));
  EXPECT_EQ(cluster.nodes[0].info("commandstats", "cmdstat_wait"), "");
  EXPECT_NE(cluster.nodes[1].info("commandstats", "cmdstat_wait"), "");
}

TEST(RealCluster, RejectsRedlockAndDelayedRestart) {
  RealCluster cluster(0);
  ClientOptions quorum{.nodes = {cluster.address(0), cluster.address(1), cluster.address(2)}};
  EXPECT_THAT(lock_error(quorum, {}), HasSubstr("cannot be part of a Redlock quorum"));
  quorum.probe_servers = false;
  quorum.deployment.durable_nodes = true;
  EXPECT_THAT(lock_error(quorum, {}), HasSubstr("Redlock quorum"));
  EXPECT_THAT(lock_error({.nodes = {cluster.url()}, .deployment = {.durable_nodes = false}}, {}),
              HasSubstr("durable_nodes = false"));
}

TEST(RealCluster, HeldLockSurvivesEveryStepOfAMigration) {
  RealCluster cluster(0);
  Client first({.nodes = {cluster.address(2)}});
  Client second({.nodes = {cluster.address(2)}});
  Lock lock(first, kKey, kFenced);
  Lock rival(second, kKey, kFenced);
  ASSERT_TRUE(lock.try_lock());
  for (const auto step : {&RealCluster::open, &RealCluster::move_keys, &RealCluster::finish}) {
    (cluster.*step)(kToNode1);
    EXPECT_TRUE(lock.extend());
    const LockResult failure = rival.acquire_for(0s);
    EXPECT_FALSE(failure);
    EXPECT_EQ(failure.code, LockErrc::taken) << failure.text;
    EXPECT_TRUE(Lock(second, "{b}new", kPlain).try_lock());
  }
  EXPECT_EQ(key_count(cluster, 0), 0);
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  ASSERT_TRUE(rival.try_lock());
  EXPECT_EQ(rival.fencing_token(), 2);
}

TEST(RealCluster, MigrationStopsFencedAcquiresButNoRelease) {
  RealCluster cluster(0);
  Client client({.nodes = {cluster.address(0)}, .deployment = {.wait_after_restart = false}});
  Lock on_source(client, kKey, kFenced), on_target(client, "{b}new", kPlain);
  on_source.lock();
  cluster.open(kToNode1);
  on_target.lock();
  EXPECT_EQ(on_source.unlock().outcome, ReleaseOutcome::released);
  EXPECT_EQ(on_target.unlock().outcome, ReleaseOutcome::released);
  EXPECT_THAT(client.warnings(), testing::IsEmpty());

  EXPECT_FALSE(on_source.try_lock());
  cluster.move_keys(kToNode1);
  cluster.finish(kToNode1);
  EXPECT_TRUE(on_source.try_lock());
}

TEST(RealClusterFaults, LoadIsAlwaysReadFromTheSeed) {
  struct Loads final : Observer {
    void on_event(const LockEvent&) override {}
    void on_node_load(const NodeLoad&) override { ++count; }
    std::atomic<int> count = 0;
  } loads;
  RealCluster cluster(0);
  Client client({.nodes = {cluster.address(1)}, .observer = &loads, .load_every = 1s});
  ASSERT_TRUE(Lock(client, kKey, kPlain).try_lock());
  cluster.nodes[0].call({"ACL", "SETUSER", "default", "-info"});
  const int before = loads.count;
  EXPECT_TRUE(eventually([&] { return loads.count > before; }));
}

TEST(RealClusterFaults, OneAttemptOutlastsTryagain) {
  RealCluster cluster(0);
  Client client({.nodes = {cluster.address(0)}});
  cluster.open(kToNode1);
  auto acquired =
      std::async(std::launch::async, [&] { return Lock(client, kKey, kFenced).try_lock(); });
  EXPECT_TRUE(eventually(
      [&] { return !cluster.nodes[1].info("errorstats", "errorstat_TRYAGAIN").empty(); }));
  cluster.finish(kToNode1);
  EXPECT_TRUE(acquired.get());
}

TEST(RealClusterFaults, ReleaseWakesAWaiterOfAnotherSeedNode) {
  RealCluster cluster(0);
  Client first({.nodes = {cluster.address(1)}});
  Client second({.nodes = {cluster.address(2)}});
  Lock lock(first, kKey, kPlain);
  ASSERT_TRUE(lock.try_lock());
  auto acquired = std::async(std::launch::async,
                             [&] { return Lock(second, kKey, {.retry = 1h}).try_lock_for(40s); });
  EXPECT_TRUE(eventually([&] { return has_waiter(cluster, 0, kKey); }));
  std::this_thread::sleep_for(200ms);  // The subscription itself causes one more attempt.
  lock.unlock();
  EXPECT_EQ(acquired.wait_for(20s), std::future_status::ready);
  EXPECT_TRUE(acquired.get());
}

TEST(RealClusterFaults, SubscriptionFollowsTheSlot) {
  RealCluster cluster(0);
  Client first({.nodes = {cluster.url()}});
  Client second({.nodes = {cluster.url()}});
  Lock lock(first, kKey, kPlain);
  ASSERT_TRUE(lock.try_lock());
  auto acquired =
      std::async(std::launch::async, [&] { return Lock(second, kKey, kPlain).try_lock_for(40s); });
  EXPECT_TRUE(eventually([&] { return has_waiter(cluster, 0, kKey); }));
  cluster.open(kToNode1);
  cluster.move_keys(kToNode1);
  cluster.finish(kToNode1);
  EXPECT_TRUE(
      eventually([&] { return has_waiter(cluster, 1, kKey) && !has_waiter(cluster, 0, kKey); }));
  lock.unlock();
  EXPECT_TRUE(acquired.get());
}

TEST(RealClusterFaults, WaitRunsOnTheNodeThatWrote) {
  RealCluster cluster(1);  // Only node 0 has a replica, which is also the seed.
  Client client({.nodes = {cluster.address(3)}});
  const LockOptions replicated{.request_timeout = 1s, .replicas = 1};
  Lock lock(client, kKey, replicated);
  ASSERT_TRUE(lock.try_lock());
  EXPECT_EQ(key_count(cluster, 3), 1);
  lock.unlock();
  cluster.open(kToNode1);  // Node 0 replies ASK, and its replica's acknowledgement must not count.
  const LockResult failure = lock.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_EQ(failure.code, LockErrc::no_replica_ack) << failure.text;
}

TEST(RealClusterFaults, FirstCallOfAnIdleClientReachesTheNewMaster) {
  RealCluster cluster(1, 1s);
  Client holder({.nodes = {cluster.url()}});
  Client same_shard({.nodes = {cluster.url()}});
  Client other_shard({.nodes = {cluster.address(1)}});
  ASSERT_TRUE(Lock(same_shard, kKey, kPlain).try_lock());
  ASSERT_TRUE(Lock(other_shard, "c", kPlain).try_lock());
  Lock lock(holder, kKey, {.ttl = 1h, .request_timeout = 2s, .replicas = 1});
  ASSERT_TRUE(lock.try_lock_for(10s));
  cluster.nodes[0].kill_hard();
  ASSERT_TRUE(eventually([&] {
    const auto redirects = [&](std::size_t node) {
      return cluster.nodes[node].call({"GET", kKey}).text.ends_with(cluster.address(3));
    };
    return redirects(1) && redirects(2) && !cluster.nodes[3].call({"GET", kKey}).is_error();
  }));
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  EXPECT_TRUE(Lock(same_shard, kKey, kPlain).try_lock());
  EXPECT_TRUE(Lock(other_shard, kKey, kPlain).try_lock());
}

TEST(RealClusterFaults, HeldLockSurvivesTheCrashOfItsMasterAndOnlySeed) {
  RealCluster cluster(1, 1s);
  Client client({.nodes = {cluster.address(0)}});
  Lock lock(client, kKey, {.ttl = 60s, .fencing = true, .fencing_clock = false});
  ASSERT_TRUE(lock.try_lock_for(10s));
  ASSERT_TRUE(eventually([&] { return lock.extend() && key_count(cluster, 3) == 2; }));
  cluster.nodes[0].kill_hard();
  ASSERT_TRUE(eventually([&] { return static_cast<bool>(lock.extend()); }));
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);

  Client late({.nodes = {cluster.url()}});  // Its first seed is down.
  Lock next(late, kKey, kFenced);
  ASSERT_TRUE(next.try_lock());
  EXPECT_EQ(next.fencing_token(), 2);
}

TEST(RealCluster, AsksForTheCredentialsOfEachNode) {
  RealCluster cluster(0);
  for (auto& node : cluster.nodes) {
    node.call({"ACL", "SETUSER", "app", "on", ">" + std::to_string(node.port()), "~*", "+@all"});
    node.call({"CONFIG", "SET", "requirepass", "unknown"});
  }
  const auto by_port = [](const CredentialsRequest& node) {
    return Credentials{"app", std::to_string(node.port)};
  };
  Client client({.nodes = {cluster.address(0)}, .credentials = by_port});
  for (const char* key : {"a", "b", "c"}) EXPECT_NO_THROW(Lock(client, key, kPlain).lock());
}

}  // namespace
}  // namespace holdfast
