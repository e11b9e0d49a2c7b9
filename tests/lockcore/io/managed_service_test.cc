// Tests URLs, ACLs, eviction policies and twemproxy against real servers.
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <thread>

#include <holdfast/lock.h>

#include "tests/lockcore/io/guide_text.h"
#include "tests/lockcore/io/live_server.h"
#include "tests/lockcore/io/sentinel_under_test.h"
#include "tests/support/finding.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;
using testing::IsNotSubstring;
using testing::IsSubstring;

// Returns the error from creating a client and taking a lock, or "" on success.
std::string lock_failure(const std::vector<std::string>& nodes, bool fencing = false) {
  try {
    Client client({.nodes = nodes});
    LockOptions options = relaxed_options();
    options.fencing = fencing;
    Lock(client, "lock:a", options).lock();
    return {};
  } catch (const LockError& error) {
    return error.what();
  }
}

TEST(RedisUrl, SelectsUserAndDatabase) {
  const LiveServer redis;
  query(redis, {"ACL", "SETUSER", "a:b", "on", ">p@/%:?,", "~*", "&*", "+@all"});
  query(redis, {"ACL", "SETUSER", "default", "resetkeys"});
  const SentinelUnderTest sentinel(redis.port(), 1);
  const std::string credentials = "a%3Ab:p%40%2f%25:%3F%2C@";
  for (const std::string& url :
       {"redis://" + credentials + redis.address() + "/3",
        "sentinel://" + credentials + sentinel.address() + "/mymaster/3"}) {
    Client client({.nodes = {url}});
    Lock lock(client, "lock:a", relaxed_options());
    for (int connection = 0; connection < 2; ++connection) {
      ASSERT_TRUE(lock.try_lock_for(10s));
      EXPECT_PRED_FORMAT2(IsSubstring, "db3:keys=1", query(redis, {"INFO", "keyspace"}).text);
      EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
      query(redis, {"CLIENT", "KILL", "USER", "a:b"});
    }
  }
}

TEST(RedisUrl, EachNodeHasItsOwnPassword) {
  const LiveServer one({"--requirepass", "one"});
  const LiveServer two({"--requirepass", "two"});
  Client client({.nodes = {"redis://:one@" + one.address(), "redis://two@" + two.address() + "/"},
                 .deployment = {.durable_nodes = true}});
  Lock lock(client, "lock:a", relaxed_options());
  EXPECT_TRUE(lock.try_lock());
}

TEST(RedisUrl, ConnectionIsNotSharedAcrossPasswords) {
  const LiveServer redis;
  EventLoop loop;
  Endpoint endpoint = redis.by_port();
  endpoint.password = "old";
  const auto first = loop.connect(endpoint, Role::commands);
  EXPECT_EQ(loop.connect(endpoint, Role::commands), first);
  endpoint.password = "new";
  EXPECT_NE(loop.connect(endpoint, Role::commands), first);
}

TEST(RedisUrl, ClusterOfStandaloneServersIsAnError) {
  const LiveServer one;
  const LiveServer two;
  EXPECT_PRED_FORMAT2(IsSubstring, "cluster support disabled",
                      lock_failure({"cluster://" + one.address() + "," + two.address()}));
  EXPECT_EQ(query(one, {"DBSIZE"}).integer, 0);
}

TEST(RedisUrl, MissingDatabaseIsAnError) {
  const LiveServer redis;
  EXPECT_PRED_FORMAT2(IsSubstring, "DB index",
                      lock_failure({"redis://" + redis.address() + "/99"}));
  EXPECT_EQ(query(redis, {"DBSIZE"}).integer, 0);
}

TEST(RedisUrl, ErrorsNeverContainThePassword) {
  const LiveServer redis({"--requirepass", "other"});
  const LiveServer echoes_auth({"--rename-command", "AUTH", "LOGIN"});
  const std::vector<std::vector<std::string>> cases = {
      {"redis://:hunter2@" + redis.address()},
      {"redis://:hunter2@" + echoes_auth.address()},
      {"redis://u:hunter2@a:0"},
      {"redis://u:hunter2"},
      {"redis:/u:hunter2@a"},
      {"u:hunter2@a"},
      {"http://u:hunter2@a"},
      {"redis://a?password=x@hunter2"},
      {"a:1,password=hunter2"},
      {"redis://u:hunter2%@a"},
      {"sentinel://:hunter2@a,a/m"},
      {"redis://:hunter2@a/1", "redis://:hunter2@a/2"}};
  for (const auto& nodes : cases) {
    const std::string error = lock_failure(nodes);
    EXPECT_NE(error, "") << nodes[0];
    EXPECT_PRED_FORMAT2(IsNotSubstring, "hunter2", error);
  }
}

TEST(Eviction, WarnsOnceIfLockKeysCanBeEvicted) {
  const LiveServer redis;
  const auto warnings = [&](const char* policy, const char* limit) {
    query(redis, {"CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", limit});
    Client client({.nodes = {redis.address()},
                   .deployment = {.wait_after_restart = false, .require_noeviction = false}});
    for (int connection = 0; connection < 2; ++connection) {
      Lock(client, "lock:a", relaxed_options()).lock();
      query(redis, {"CLIENT", "KILL", "TYPE", "normal"});
    }
    return client.warnings();
  };
  EXPECT_TRUE(warnings("noeviction", "100mb").empty());
  EXPECT_TRUE(warnings("volatile-lru", "0").empty());
  for (const char* policy : {"volatile-lru", "allkeys-random"}) {
    const auto found = warnings(policy, "100mb");
    ASSERT_EQ(found.size(), 1u);
    EXPECT_PRED_FORMAT2(IsSubstring, redis.address() + " has maxmemory-policy " + policy, found[0]);
  }
}

TEST(Acl, WaitersPollAndWarnIfTheQueueIsDenied) {
  const LiveServer redis;
  query(redis, {"ACL", "SETUSER", "default", "-@list"});
  query(redis, {"SET", "k", "other", "PX", "1000"});
  Client client({.nodes = {redis.address()}, .deployment = kNewServers});
  Lock lock(client, "k", relaxed_options());
  ASSERT_TRUE(lock.try_lock_for(30s));
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  ASSERT_EQ(client.warnings().size(), 1U);
  EXPECT_PRED_FORMAT2(IsSubstring, "denies the queue", client.warnings()[0]);
}

TEST(Acl, ReleaseWorksIfOnlyTheLocksOwnKeyIsAllowed) {
  const LiveServer redis;
  query(redis, {"ACL", "SETUSER", "default", "resetkeys", "~k"});
  Client client({.nodes = {redis.address()}, .deployment = kNewServers});
  Lock lock(client, "k", relaxed_options());
  lock.lock();
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  ASSERT_EQ(client.warnings().size(), 1U);
  EXPECT_PRED_FORMAT2(IsSubstring, "denies the queue", client.warnings()[0]);
}

TEST(Acl, WaiterWarnsOnceIfItMayNotSubscribe) {
  for (const char* rule : {"-@pubsub", "resetchannels"}) {
    const LiveServer redis;
    query(redis, {"ACL", "SETUSER", "default", rule});
    query(redis, {"SET", "k", "other", "PX", "500"});
    Client client({.nodes = {redis.address()}, .deployment = kNewServers});
    EXPECT_TRUE(Lock(client, "k", relaxed_options()).try_lock_for(30s));
    ASSERT_EQ(client.warnings().size(), 1U) << rule;
    EXPECT_PRED_FORMAT2(IsSubstring, "refuses wake-ups", client.warnings()[0]);
  }
}

TEST(Acl, OwnerDoesNotGiveWayAfterARefusedWakeUp) {
  const LiveServer redis;
  query(redis, {"ACL", "SETUSER", "default", "-@pubsub"});
  query(redis, {"RPUSH", "k:waiters{k}", "first", "second", "third"});
  Client client({.nodes = {redis.address()}, .deployment = kNewServers});
  Lock lock(client, "k", {.retry = 1s});
  for (int i = 0; i < 3; ++i) const std::scoped_lock guard(lock);
  const std::string commands = query(redis, {"INFO", "commandstats"}).text;
  EXPECT_EQ(commands.find("cmdstat_lpos"), commands.npos) << "the owner joined the queue";
  ASSERT_EQ(client.warnings().size(), 1U);
  EXPECT_PRED_FORMAT2(IsSubstring, "refuses wake-ups", client.warnings()[0]);
}

TEST(Acl, DocumentedRulesAllowFencingAndWakeUps) {
  const LiveServer redis;
  ASSERT_TRUE(query(redis, split_command(guide_line("ACL SETUSER"))).is_ok());
  const ClientOptions locker{.nodes = {"redis://locker:secret@" + redis.address()}};
  Client first(locker);
  Client second(locker);
  LockOptions options = relaxed_options();
  options.fencing = true;
  Lock holder = Lock::all_of(first, {"lock:a", "lock:b"}, options);
  holder.lock();
  EXPECT_TRUE(holder.extend());
  EXPECT_TRUE(second.holder("lock:a", 5s));
  std::thread waiter([&] {
    Lock lock(second, "lock:a", options);
    EXPECT_TRUE(lock.try_lock_for(30s));
    EXPECT_GE(lock.fencing_token(), 2);
  });
  EXPECT_TRUE(becomes_true([&] { return !query(redis, {"PUBSUB", "CHANNELS"}).elements.empty(); }));
  EXPECT_EQ(holder.unlock().outcome, ReleaseOutcome::released);
  EXPECT_TRUE(holder.try_lock_for(30s));  // Queues behind the waiter.
  holder.unlock();
  waiter.join();
  for (const Reply& denied : query(redis, {"ACL", "LOG"}).elements) {
    ADD_FAILURE() << "denied: " << denied.elements.at(7).text;
  }
}

TEST(Acl, NopermNamesTheKeys) {
  const LiveServer redis;
  query(redis, {"ACL", "SETUSER", "default", "resetkeys", "~lock:a"});
  EXPECT_PRED_FORMAT2(IsSubstring, "fencing counter 'lock:a",
                      lock_failure({redis.address()}, true));
  query(redis, {"ACL", "SETUSER", "default", "resetkeys"});
  EXPECT_PRED_FORMAT2(IsSubstring, "the key 'lock:a'", lock_failure({redis.address()}));
}

TEST(Acl, NoKeyIsWrittenIfScriptsAreDenied) {
  const LiveServer denied;
  query(denied, {"ACL", "SETUSER", "default", "-@scripting"});
  const LiveServer renamed({"--rename-command", "EVAL", "HIDDEN"});
  for (const LiveServer* redis : {&denied, &renamed}) {
    EXPECT_PRED_FORMAT2(IsSubstring, "must be allowed to run scripts",
                        lock_failure({redis->address()}));
    EXPECT_EQ(query(*redis, {"DBSIZE"}).integer, 0);
  }
}

TEST(Acl, FallsBackToEvalIfEvalshaIsDenied) {
  const LiveServer denied;
  query(denied, {"ACL", "SETUSER", "default", "-evalsha"});
  const LiveServer renamed({"--rename-command", "EVALSHA", "HIDDEN"});
  for (const LiveServer* redis : {&denied, &renamed}) {
    Client client({.nodes = {redis->address()}});
    Lock lock(client, "lock:a", relaxed_options());
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(lock.try_lock());
      EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
    }
  }
}

class TwemproxyProcess {
 public:
  explicit TwemproxyProcess(const std::vector<const RedisUnderTest*>& servers) {
    const std::string config = servers[0]->folder() / "nutcracker.yml";
    std::ofstream file(config);
    file << "locks:\n  listen: " << address << "\n  redis: true\n  servers:\n";
    for (const RedisUnderTest* redis : servers) file << "   - " << redis->address() << ":1\n";
    file.close();
    const std::string stats_port = std::to_string(free_port());
    pid_ = fork();
    if (pid_ != 0) return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    execl("/usr/sbin/nutcracker", "nutcracker", "-c", config.c_str(), "-a", "127.0.0.1", "-s",
          stats_port.c_str(), "-o", "/dev/null", nullptr);
    _exit(127);
  }
  ~TwemproxyProcess() {
    if (pid_ > 0 && kill(pid_, SIGKILL) == 0) waitpid(pid_, nullptr, 0);
  }

  const std::string address = "127.0.0.1:" + std::to_string(free_port());

 private:
  pid_t pid_;
};

TEST(Twemproxy, LockWorksOnlyWithoutProbes) {
  const LiveServer redis;
  const TwemproxyProcess proxy({&redis});
  LockOptions options = relaxed_options();
  options.fencing = true;
  for (const Wake wake : {Wake::poll, Wake::publish}) {
    const ClientOptions unprobed{
        .nodes = {proxy.address}, .probe_servers = false, .deployment = {.wake = wake}};
    Client first(unprobed), second(unprobed);
    Lock holder(first, "lock:a", options);
    Lock rival(second, "lock:a", options);
    ASSERT_TRUE(holder.try_lock_for(10s));
    // On a busy machine, connecting through the proxy can take longer than the short wait.
    EXPECT_FALSE(rival.try_lock());
    const LockResult failure = rival.acquire_for(500ms);
    EXPECT_FALSE(failure);
    EXPECT_EQ(failure.code, LockErrc::taken);
    EXPECT_TRUE(holder.extend());
    EXPECT_EQ(holder.unlock().outcome, ReleaseOutcome::released);
    EXPECT_TRUE(rival.try_lock());
  }
  Client probing({.nodes = {proxy.address}});
  Lock lock(probing, "lock:b", relaxed_options());
  const LockResult second = lock.acquire_for(0s);
  EXPECT_FALSE(second);
  EXPECT_NE(second.text.find("probe_servers = false"), std::string::npos) << second.text;
}

TEST(Twemproxy, AllOfExcludesOthersFromKeysOnEveryServer) {
  const LiveServer one;
  const LiveServer two;
  const TwemproxyProcess proxy({&one, &two});
  const ClientOptions polling{
      .nodes = {proxy.address}, .probe_servers = false, .deployment = {.wake = Wake::poll}};
  Client first(polling), second(polling);
  LockOptions options = relaxed_options();
  for (int i = 0; i < 50; ++i) {
    options.fencing = i % 2 == 0;
    const std::string last = "b/" + std::to_string(i * 104'729);
    Lock both = Lock::all_of(first, {"a/" + std::to_string(i * 7919), last}, options);
    ASSERT_TRUE(both.try_lock_for(10s));
    Lock rival(second, last, options);
    EXPECT_FALSE(rival.try_lock()) << kFinding;
    EXPECT_TRUE(second.holder(last, 5s));
    EXPECT_EQ(both.unlock().outcome, ReleaseOutcome::released);
  }
  for (const LiveServer* redis : {&one, &two}) {
    EXPECT_GT(query(*redis, {"DBSIZE"}).integer, 0) << "each server must have fencing counters";
  }
}

// Envoy answers INFO with an error, so a new client cannot tell it from this server.
TEST(Acl, AllOfTakesKeysOneByOneIfInfoIsDenied) {
  LiveServer redis;
  query(redis, {"ACL", "SETUSER", "default", "-info"});
  LockOptions options = relaxed_options();
  options.fencing = true;
  options.fencing_clock = false;  // The tokens then count the grants.

  // The client must not learn of the ACL before its first acquire has begun.
  struct ThawAtAcquire final : Observer {
    explicit ThawAtAcquire(LiveServer& frozen) : server(frozen) { server.freeze(); }
    void on_event(const LockEvent& event) override {
      if (event.kind == LockEvent::Kind::acquire_called) server.thaw();
    }
    LiveServer& server;
  } observer(redis);
  Client client({.nodes = {redis.address()}, .observer = &observer});
  Lock both = Lock::all_of(client, {"a", "b"}, options);
  ASSERT_TRUE(both.try_lock());
  EXPECT_EQ(both.fencing_token("b"), 2)
      << "the grant of the first, shared script must be discarded";
  both.unlock();

  query(redis, {"SET", "b", "other-owner"});
  EXPECT_FALSE(both.try_lock());
  EXPECT_EQ(query(redis, {"GET", "a:fence{a}"}).text, "3") << "a must have been taken on its own";
}

}  // namespace
}  // namespace holdfast::test
