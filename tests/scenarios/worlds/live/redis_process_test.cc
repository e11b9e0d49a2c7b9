// Tests server-level faults on a real redis-server.
#include "scenarios/src/worlds/live/backends/redis/redis_process.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>

#include "scenarios/src/worlds/live/backends/redis/command_connection.h"
#include "sim/os/environment_failure.h"
#include "tests/scenarios/worlds/live/one_redis.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;
using model::Persistence;
using test::Servers;

const Command kTakeLock = {"SET", "lock", "A", "NX", "PX", "30000"};
const Command kReadLock = {"GET", "lock"};

bool exists(pid_t pid) { return std::filesystem::exists("/proc/" + std::to_string(pid)); }

TEST(RedisProcess, RepliesAndCleansUp) {
  pid_t pid = 0;
  std::filesystem::path folder;
  {
    Servers servers;
    const auto redis = servers.start("n1");
    pid = redis->pid();
    folder = servers.folder().path();
    EXPECT_TRUE(redis->call(kTakeLock).is_ok());
    EXPECT_EQ(redis->call(kReadLock), Reply::bulk("A"));
    EXPECT_TRUE(exists(pid));
  }
  EXPECT_FALSE(exists(pid));
  EXPECT_FALSE(std::filesystem::exists(folder));
}

TEST(RedisProcess, CleansUpAfterException) {
  pid_t pid = 0;
  std::filesystem::path folder;
  try {
    Servers servers;
    const auto redis = servers.start("n1");
    pid = redis->pid();
    folder = servers.folder().path();
    redis->stop();
    throw std::runtime_error("stop");
  } catch (const std::runtime_error&) {
  }
  EXPECT_FALSE(exists(pid));
  EXPECT_FALSE(std::filesystem::exists(folder));
}

TEST(RedisProcess, ReportsPortInUse) {
  Servers servers;
  const auto first = servers.start("n1");
  RedisOptions options = servers.options("n2");
  options.port = first->port();
  try {
    servers.start(options);
    FAIL() << "it started";
  } catch (const os::EnvironmentFailure& failure) {
    const std::string text = failure.what();
    EXPECT_THAT(text, testing::MatchesRegex("redis-server n2 .port [0-9]+. failed to start: [^;]+; "
                                            "Warning: Could not create [^\n]*Address already in use"
                                            "[^\n]*"));
  }
}

TEST(RedisProcess, DetectsUnexpectedExit) {
  Servers servers;
  const auto redis = servers.start("n1");
  EXPECT_EQ(redis->unexpected_exit(), std::nullopt);
  EXPECT_THROW(redis->call({"DEBUG", "SEGFAULT"}), os::EnvironmentFailure);
  const Instant end = os::host_now() + 10s;
  while (!redis->unexpected_exit() && os::host_now() < end) {
  }
  ASSERT_TRUE(redis->unexpected_exit());
  EXPECT_THAT(*redis->unexpected_exit(),
              testing::ContainsRegex("exited unexpectedly: signal 11; [^;\n]*"
                                     "crashed by signal: 11[^;\n]*$"));
  EXPECT_THROW(redis->call({"PING"}), os::EnvironmentFailure);
}

TEST(RedisProcess, ReportsPanicMessage) {
  Servers servers;
  const auto redis = servers.start("n1");
  EXPECT_THROW(redis->call({"DEBUG", "PANIC"}), os::EnvironmentFailure);
  const Instant end = os::host_now() + 10s;
  while (!redis->unexpected_exit() && os::host_now() < end) {
  }
  EXPECT_THAT(*redis->unexpected_exit(), testing::ContainsRegex("; Guru Meditation: [^;\n]*$"));
}

TEST(RedisProcess, LockExpiresDuringPauseAndQueuedCommandsRunOnResume) {
  Servers servers;
  const auto redis = servers.start("n1");
  ASSERT_TRUE(redis->call({"SET", "lock", "A", "PX", "200"}).is_ok());
  CommandConnection other("127.0.0.1", redis->port());
  ASSERT_TRUE(other.try_call({"PING"}, 10s));
  redis->stop();
  EXPECT_EQ(other.try_call({"SET", "lock", "B", "NX", "PX", "30000"}, 250ms), std::nullopt);
  redis->cont();
  EXPECT_EQ(redis->call(kReadLock), Reply::bulk("B"));
}

TEST(RedisProcess, WithoutPersistenceARestartLosesTheLock) {
  Servers servers;
  const auto redis = servers.start("n1");
  const std::uint16_t port = redis->port();
  const std::string before = redis->info("server", "run_id");
  ASSERT_TRUE(redis->call(kTakeLock).is_ok());
  redis->kill_hard();
  EXPECT_EQ(redis->unexpected_exit(), std::nullopt) << "we killed it";
  redis->restart(Persistence::none, std::nullopt);
  EXPECT_EQ(redis->port(), port);
  EXPECT_NE(redis->info("server", "run_id"), before);
  EXPECT_TRUE(redis->call(kReadLock).is_nil());
}

class RestartFromAof : public testing::TestWithParam<Persistence> {};

TEST_P(RestartFromAof, KeepsTheLock) {
  Servers servers;
  RedisOptions options = servers.options("n1");
  options.persistence = GetParam();
  const auto redis = servers.start(options);
  ASSERT_TRUE(redis->call(kTakeLock).is_ok());
  redis->kill_hard();
  redis->restart(GetParam(), std::nullopt);
  EXPECT_EQ(redis->call(kReadLock), Reply::bulk("A"));
  EXPECT_GT(redis->call({"PTTL", "lock"}).integer, 0);
}

TEST_P(RestartFromAof, WithoutPersistenceLosesIt) {
  Servers servers;
  RedisOptions options = servers.options("n1");
  options.persistence = GetParam();
  const auto redis = servers.start(options);
  ASSERT_TRUE(redis->call(kTakeLock).is_ok());
  redis->kill_hard();
  redis->restart(Persistence::none, std::nullopt);
  EXPECT_TRUE(redis->call(kReadLock).is_nil());
}

INSTANTIATE_TEST_SUITE_P(Policies, RestartFromAof,
                         testing::Values(Persistence::aof_no, Persistence::aof_everysec,
                                         Persistence::aof_always));

TEST(RedisProcess, RdbRestartLosesWritesAfterTheSnapshot) {
  Servers servers;
  RedisOptions options = servers.options("n1");
  options.persistence = Persistence::rdb;
  options.extra = {"--save", ""};  // Disable automatic snapshots.
  const auto redis = servers.start(options);
  ASSERT_TRUE(redis->call(kTakeLock).is_ok());
  ASSERT_TRUE(redis->call({"SAVE"}, 10s).is_ok());
  ASSERT_TRUE(redis->call({"SET", "later", "x"}).is_ok());
  redis->kill_hard();
  redis->restart(Persistence::rdb, std::nullopt);
  EXPECT_EQ(redis->call(kReadLock), Reply::bulk("A"));
  EXPECT_TRUE(redis->call({"GET", "later"}).is_nil());
}

TEST(RedisProcess, PromotesReplicaAndDemotesOldMaster) {
  Servers servers;
  const auto master = servers.start("n1");
  RedisOptions options = servers.options("n1r");
  options.replica_of = MasterAddress{"127.0.0.1", master->port()};
  const auto replica = servers.start(options);
  ASSERT_TRUE(master->call(kTakeLock).is_ok());
  const auto before_wait = master->replication_offset();
  master->wait_for_replicas(1, 10s);
  EXPECT_EQ(replica->call(kReadLock), Reply::bulk("A"));
  EXPECT_GT(replica->replication_offset(), before_wait);
  EXPECT_EQ(replica->call({"DEL", "lock"}).text,
            "READONLY You can't write against a read only replica.");

  const os::FaultEvidence promoted = replica->promote();
  EXPECT_EQ(promoted.observation.substr(0, 19), "ROLE reports master");
  EXPECT_TRUE(replica->call({"DEL", "lock"}).is_integer(1));
  master->call({"REPLICAOF", "127.0.0.1", std::to_string(replica->port())});
  replica->wait_for_replicas(1, 10s);
  EXPECT_TRUE(master->call(kReadLock).is_nil())
      << "the old master must adopt the new master's data";
}

TEST(RedisProcess, WaitsForTheCommandStreamOfAReplicaThatConnectsLate) {
  Servers servers;
  const auto master = servers.start("n1");
  const auto replica = servers.start("n1r");
  auto connected = std::async(std::launch::async, [&] {
    std::this_thread::sleep_for(200ms);
    replica->call({"REPLICAOF", "127.0.0.1", std::to_string(master->port())});
  });

  master->wait_for_replicas(1, 10s);
  connected.get();
  EXPECT_NE(replica->info("commandstats", "cmdstat_publish"), "")
      << "the replica must have run a command from the stream, not only loaded the snapshot";
}

TEST(RedisProcess, WaitingForMoreReplicasThanThereAreIsAnError) {
  Servers servers;
  const auto redis = servers.start("n1");
  EXPECT_THROW(redis->wait_for_replicas(1, 10ms), os::EnvironmentFailure);
}

}  // namespace
}  // namespace holdfast::live
