// Tests the safeguards of DeploymentOptions, and the documented ACLs, against real servers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/lock.h>

#include "tests/lockcore/io/guide_text.h"
#include "tests/lockcore/io/live_server.h"
#include "tests/lockcore/io/sentinel_under_test.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// A master with replicas that are online, and with Sentinels that know them all.
struct WatchedMaster {
  WatchedMaster(int replica_count, int sentinel_count) {
    for (int i = 0; i < replica_count; ++i) {
      replicas.emplace_back(
          std::vector<std::string>{"--replicaof", "127.0.0.1", std::to_string(master.port())});
    }
    EXPECT_TRUE(becomes_true([&] {
      const Reply role = query(master, {"ROLE"});  // Lists the replicas that are online.
      return role.elements.size() == 3 && std::ssize(role.elements[2].elements) == replica_count;
    }));
    for (int i = 0; i < sentinel_count; ++i) add_sentinel();
    EXPECT_TRUE(becomes_true([&] {
      return std::ranges::all_of(sentinels, [&](const SentinelUnderTest& one) {
        return one.master_field("num-other-sentinels") == std::to_string(sentinel_count - 1) &&
               one.master_field("num-slaves") == std::to_string(replica_count);
      });
    }));
  }

  // A busy machine must not cause a failover.
  void add_sentinel(const std::string& config = {}) {
    sentinels.emplace_back(master.port(), 2,
                           "sentinel down-after-milliseconds mymaster 20000\n" + config);
  }
  std::string url() const {
    std::string list;
    for (const SentinelUnderTest& one : sentinels) list += "," + one.address();
    return "sentinel://" + list.substr(1) + "/mymaster";
  }

  LiveServer master{{"--repl-diskless-sync-delay", "0"}};
  std::deque<LiveServer> replicas;
  std::deque<SentinelUnderTest> sentinels;
};

TEST(RealSafeguards, ReplicaMustConfirmUntilItIsDead) {
  WatchedMaster servers(1, 0);
  Client client({.nodes = {servers.master.address()}});
  Lock lock(client, "job", {.request_timeout = 1s});
  ASSERT_TRUE(lock.try_lock_for(20s));
  EXPECT_EQ(query(servers.replicas[0], {"EXISTS", "job"}).integer, 1);
  lock.unlock();

  servers.replicas[0].freeze();
  EXPECT_FALSE(lock.try_lock());
  servers.replicas[0].kill_hard();
  EXPECT_TRUE(lock.try_lock_for(20s));
}

TEST(RealSafeguards, ServerWithoutWaitNamesTheOption) {
  const WatchedMaster servers(1, 0);
  query(servers.master, {"ACL", "SETUSER", "default", "-wait"});
  Client client({.nodes = {servers.master.address()}});
  for (int call = 0; call < 2; ++call) {
    const LockResult result = Lock(client, "job", relaxed_options()).acquire();
    EXPECT_EQ(result.code, LockErrc::refused);
    EXPECT_THAT(result.text, HasSubstr("allow WAIT, or set wait_for_replica = false"));
  }

  Client relaxed({.nodes = {servers.master.address()}, .deployment = {.wait_for_replica = false}});
  EXPECT_TRUE(Lock(relaxed, "job", relaxed_options()).try_lock_for(20s));
}

TEST(RealSafeguards, ClientThatHasNeverLockedWaitsAfterARestart) {
  LiveServer redis;
  Client client({.nodes = {redis.address()}});
  const auto has_met = [&] {
    return query(redis, {"CLIENT", "LIST"}).text.find("cmd=info") != std::string::npos;
  };
  ASSERT_TRUE(becomes_true(has_met));
  static_cast<void>(client.holder("job", 20s));  // Its reply follows those to INFO.

  redis.kill_hard();
  const auto killed = std::chrono::steady_clock::now();
  redis.start();
  Lock lock(client, "job", {.ttl = 1s, .request_timeout = 900ms});
  ASSERT_TRUE(lock.try_lock_for(30s));
  EXPECT_GT(std::chrono::steady_clock::now() - killed, 1s);
}

TEST(RealSafeguards, RestartCostsNoWaitOnlyIfTheAppendOnlyFileHasSurvived) {
  for (const bool loses_file : {false, true}) {
    LiveServer redis({"--appendonly", "yes", "--appendfsync", "always"});
    Client client({.nodes = {redis.address()}});
    Lock lock(client, "job", {.ttl = 1h});
    ASSERT_TRUE(lock.try_lock_for(20s));
    lock.unlock();

    redis.kill_hard();
    for (const char* name : {"appendonlydir", "appendonly.aof"}) {
      if (loses_file) std::filesystem::remove_all(redis.folder() / name);
    }
    redis.start();
    ASSERT_TRUE(becomes_true([&] { return query(redis, {"PING"}).text == "PONG"; }));
    EXPECT_EQ(lock.try_lock_for(loses_file ? 1s : 20s), !loses_file);
  }
}

TEST(RealSafeguards, ReplicaThatContinuesEndsTheWaitAfterARestart) {
  WatchedMaster servers(1, 0);
  std::this_thread::sleep_for(
      3s);  // An uptime in whole seconds must show that the replica is older.
  Client client({.nodes = {servers.master.address()}});
  Lock lock(client, "job", {.ttl = 1h});
  ASSERT_TRUE(lock.try_lock_for(20s));
  ASSERT_EQ(LockGuard(lock, std::adopt_lock).unlock().outcome, ReleaseOutcome::released);

  query(servers.master, {"SHUTDOWN", "SAVE"});
  servers.master.kill_hard();
  servers.master.start();
  EXPECT_TRUE(lock.try_lock_for(20s));
}

TEST(RealSafeguards, NewClientWarnsOfAServerThatIsYoungerThanItsTtl) {
  const LiveServer redis;
  Client client({.nodes = {redis.address()}});
  EXPECT_TRUE(Lock(client, "job", {.ttl = 1h}).try_lock_for(20s));
  EXPECT_THAT(client.warnings(), ElementsAre(HasSubstr("has been up for less than the TTL")));
}

TEST(RealSafeguards, DenialOfInfoToARunningClientStopsNoLock) {
  const WatchedMaster servers(1, 0);
  Client client({.nodes = {servers.master.address()}});
  Lock lock(client, "job", {.ttl = 1h});
  ASSERT_TRUE(lock.try_lock_for(20s));
  lock.unlock();

  query(servers.master, {"ACL", "SETUSER", "default", "-info"});
  std::this_thread::sleep_for(300ms);  // The client then looks at the young master again.
  EXPECT_TRUE(lock.try_lock_for(20s));
}

TEST(RealSafeguards, WhatIsLeftOfInfoIsUsed) {
  const LiveServer redis({"--maxmemory", "100mb", "--maxmemory-policy", "volatile-lru"});
  query(redis, {"ACL", "SETUSER", "default", "-info", "+info|memory"});
  Client client({.nodes = {redis.address()}});
  const LockResult result = Lock(client, "job", relaxed_options()).acquire();
  EXPECT_THAT(result.text, HasSubstr("require_noeviction"));
  EXPECT_THAT(client.warnings(),
              testing::Contains(HasSubstr("cannot work: wait_for_replica (no connected_slaves), "
                                          "wait_after_restart (no uptime_in_seconds); ")));
}

TEST(RealSafeguards, ThousandLocksNeedFewConnections) {
  const WatchedMaster servers(1, 0);
  query(servers.master, {"CONFIG", "SET", "maxclients", "40"});
  Client client({.nodes = {servers.master.address()}});
  std::vector<LockGuard> guards;
  for (int i = 0; i < 1000; ++i) {
    Lock lock(client, "job/" + std::to_string(i), {.ttl = 5min, .request_timeout = 5s});
    guards.emplace_back(lock);
  }

  query(servers.master, {"CONFIG", "RESETSTAT"});
  query(servers.master, {"CLIENT", "KILL", "TYPE", "normal"});  // All leases then renew at once.
  const auto number = [&](const char* section, const char* name) {
    const std::string text = query(servers.master, {"INFO", section}).text;
    const std::size_t at = text.find(name);
    return at == text.npos ? 0 : std::stoi(text.substr(at + std::strlen(name)));
  };
  EXPECT_TRUE(becomes_true([&] { return number("commandstats", "cmdstat_wait:calls=") >= 1000; }));
  EXPECT_TRUE(std::ranges::all_of(guards, &LockGuard::held));
  EXPECT_EQ(number("stats", "rejected_connections:"), 0);
}

TEST(RealSafeguards, FullServerCostsNoLease) {
  const WatchedMaster servers(1, 0);
  const ClientOptions options{.nodes = {servers.master.address()}, .deployment = kNewServers};
  Client client(options);
  std::vector<LockGuard> guards;
  for (int i = 0; i < 100; ++i) {
    Lock lock(client, "job/" + std::to_string(i), {.ttl = 5min, .request_timeout = 5s});
    guards.emplace_back(lock);
  }

  query(servers.master, {"CONFIG", "SET", "maxclients", "1"});
  std::vector<std::jthread> threads;
  for (int first = 0; first < 10; ++first) {
    threads.emplace_back([&, first] {
      Lock own(client, "own/" + std::to_string(first), relaxed_options());
      for (auto i = static_cast<std::size_t>(first); i < guards.size(); i += 10) {
        EXPECT_TRUE(becomes_true([&] { return static_cast<bool>(guards[i].extend()); }));
        EXPECT_TRUE(own.try_lock_for(20s));
        own.unlock();
        EXPECT_EQ(guards[i].unlock().outcome, ReleaseOutcome::released);
      }
    });
  }
}

TEST(SentinelAcl, RoleComesFromInfoOrTheErrorNamesBoth) {
  const WatchedMaster servers(1, 1);
  const std::string node = servers.url().insert(std::string("sentinel://").size(), "app:secret@");
  query(servers.master, {"ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", "-@admin"});
  Client client({.nodes = {node}});
  EXPECT_TRUE(Lock(client, "job", relaxed_options()).try_lock_for(20s));

  query(servers.master, {"ACL", "SETUSER", "app", "-info"});
  Client blind({.nodes = {node}});
  const LockResult result = Lock(blind, "job", relaxed_options()).acquire();
  EXPECT_THAT(result.text, testing::EndsWith("; allow ROLE or INFO"));
}

TEST(DocumentedAcls, AllowEverythingThatTheLockNeeds) {
  WatchedMaster servers(1, 0);
  ASSERT_TRUE(query(servers.master, split_command(guide_line("ACL SETUSER locker"))).is_ok());
  servers.add_sentinel(guide_line("user locker") + "\n");
  const std::string node =
      servers.url().insert(std::string("sentinel://").size(), "locker:secret@");
  const ClientOptions options{
      .nodes = {node}, .sentinel_user = "locker", .sentinel_password = "secret"};
  Client first(options), second(options);
  LockOptions fenced = relaxed_options();
  fenced.fencing = true;

  Lock lock(first, "lock:job", fenced), waiter(second, "lock:job", fenced);
  ASSERT_TRUE(lock.try_lock_for(20s));
  EXPECT_FALSE(waiter.try_lock_for(100ms));
  EXPECT_TRUE(lock.extend());
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  EXPECT_TRUE(waiter.try_lock_for(20s));
  EXPECT_THAT(query(servers.master, {"ACL", "LOG"}).elements, IsEmpty());
  EXPECT_THAT(query(servers.sentinels[0], {"ACL", "LOG"}).elements, IsEmpty());
}

TEST(SentinelIncidents, PlannedFailoverGrantsNoLockTwice) {
  const WatchedMaster servers(2, 3);
  Client first({.nodes = {servers.url()}}), second({.nodes = {servers.url()}});
  std::vector<LockGuard> guards;
  std::vector<std::string> keys;
  const auto take_another = [&] {
    const std::string key = "job/" + std::to_string(keys.size());
    LockResult result = Lock(first, key, {.ttl = 5min}).acquire_for(0s);
    if (!result) return false;
    keys.push_back(key);
    guards.push_back(std::move(result.guard));
    return true;
  };
  ASSERT_TRUE(becomes_true(take_another));

  const SentinelUnderTest& leader = servers.sentinels[0];
  ASSERT_TRUE(
      becomes_true([&] { return query(leader, {"SENTINEL", "FAILOVER", "mymaster"}).is_ok(); }));
  ASSERT_TRUE(becomes_true([&] {
    return take_another() && leader.master_field("port") != std::to_string(servers.master.port());
  }));
  for (const std::string& key : keys) EXPECT_TRUE(second.holder(key, 20s)) << key;
}

TEST(SentinelIncidents, ForeignSentinelWithAHigherEpochIsIgnored) {
  WatchedMaster servers(0, 3);
  const LiveServer foreign_master;
  servers.sentinels.emplace_front(foreign_master.port(), 1, "sentinel config-epoch mymaster 7\n");
  ASSERT_EQ(servers.sentinels[0].master_field("config-epoch"), "7");

  Client client({.nodes = {servers.url()}});
  Lock lock(client, "job");
  ASSERT_TRUE(lock.try_lock_for(20s));
  EXPECT_EQ(query(servers.master, {"EXISTS", "job"}).integer, 1);
  EXPECT_TRUE(becomes_true([&] { return !client.warnings().empty(); }));
  EXPECT_THAT(client.warnings(),
              ElementsAre(HasSubstr(servers.sentinels[0].address() + " reports another master")));
}

TEST(SentinelIncidents, ClientWithoutAConnectionToTheMasterLearnsNewSentinels) {
  WatchedMaster servers(1, 3);
  Client client({.nodes = {servers.url()}});
  ASSERT_TRUE(Lock(client, "job").try_lock_for(20s));
  query(servers.master, {"CLIENT", "KILL", "TYPE", "normal"});

  for (int replaced = 0; replaced < 3; ++replaced) {
    servers.add_sentinel();
    ASSERT_TRUE(becomes_true([&] {
      const std::string clients = query(servers.sentinels.back(), {"CLIENT", "LIST"}).text;
      return clients.find("cmd=subscribe") != std::string::npos;
    }));
    servers.sentinels.pop_front();
  }
  EXPECT_TRUE(Lock(client, "job").try_lock_for(20s));
}

}  // namespace
}  // namespace holdfast::test
