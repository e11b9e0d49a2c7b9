// Tests multi-key locks, recursive locks and locks shared between threads, against real servers.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/support/finding.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::becomes_true;
using test::LiveServer;
using test::query;
using test::relaxed_options;

const std::error_code kDeadlock = std::make_error_code(std::errc::resource_deadlock_would_occur);

// Returns the code of the LockError that lock() throws, or no error if it succeeds.
std::error_code error_of(Lock& lock) {
  try {
    lock.lock();
  } catch (const LockError& error) {
    return error.code();
  }
  return {};
}

class LockVariants : public testing::Test {
 protected:
  // Overwrites `key` with another owner's token.
  void steal(const std::string& key) { query(redis, {"SET", key, "other-owner:1"}); }
  std::int64_t keys() { return query(redis, {"DBSIZE"}).integer; }

  LiveServer redis;
  Client client{{.nodes = {redis.address()}}};
};
using MultiKeyLock = LockVariants;
using RecursiveLock = LockVariants;
using SharedLock = LockVariants;

TEST_F(MultiKeyLock, RejectsWritableReplica) {
  query(redis, {"CONFIG", "SET", "replica-read-only", "no"});
  query(redis, {"REPLICAOF", "127.0.0.1", "1"});
  Lock lock = Lock::all_of(client, {"a", "b"}, relaxed_options());
  const LockResult failure = lock.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_NE(failure.text.find("is not a master"), std::string::npos) << failure.text;
  EXPECT_TRUE(becomes_true([&] { return keys() == 0; }));
}

// REPLICAOF does not close client connections, so the client must check the role again.
TEST_F(LockVariants, RejectMasterThatBecameAReplica) {
  Lock one(client, "a", relaxed_options());
  Lock several = Lock::all_of(client, {"b", "c"}, relaxed_options());
  for (Lock* lock : {&one, &several}) {
    EXPECT_TRUE(lock->try_lock());
    lock->unlock();
  }
  query(redis, {"CONFIG", "SET", "replica-read-only", "no"});
  query(redis, {"REPLICAOF", "127.0.0.1", "1"});
  std::this_thread::sleep_for(1100ms);
  for (Lock* lock : {&several, &one}) {
    const LockResult failure = lock->acquire_for(0s);
    EXPECT_FALSE(failure);
    EXPECT_NE(failure.text.find("is not a master"), std::string::npos) << failure.text;
  }
}

TEST_F(MultiKeyLock, AcquiresAllKeysOrNone) {
  Lock all = Lock::all_of(client, {"c", "a", "b", "a"}, relaxed_options());
  steal("b");
  const LockResult failure = all.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_EQ(failure.code, LockErrc::taken);
  EXPECT_TRUE(failure.text.starts_with("b: ")) << failure.text;
  EXPECT_EQ(keys(), 1);
  query(redis, {"DEL", "b"});
  {
    const std::scoped_lock guard(all);
    EXPECT_TRUE(all.held());
    EXPECT_TRUE(all.extend());
    EXPECT_EQ(keys(), 3);
  }
  EXPECT_FALSE(all.held());
  EXPECT_EQ(keys(), 0);
}

// With several servers the keys are acquired one by one, in the same order for every client.
TEST(MultiKeyLocks, OppositeKeyOrdersDoNotDeadlock) {
  for (const std::size_t nodes : {1u, 3u}) {
    std::deque<LiveServer> servers(nodes);
    ClientOptions options;
    for (const LiveServer& server : servers) options.nodes.push_back(server.address());
    LockOptions lock_options = relaxed_options();
    options.deployment.durable_nodes = true;  // Otherwise newly started nodes would not vote.
    std::atomic<int> inside = 0;
    const auto take = [&](const std::vector<std::string>& keys) {
      Client client(options);
      for (int i = 0; i < 30; ++i) {
        Lock all = Lock::all_of(client, keys, lock_options);
        const std::unique_lock guard(all, 20s);
        ASSERT_TRUE(guard.owns_lock());
        EXPECT_EQ(++inside, 1) << test::kFinding;
        --inside;
      }
    };
    std::thread there(take, std::vector<std::string>{"ada", "bob"});
    std::thread back(take, std::vector<std::string>{"bob", "ada"});
    there.join();
    back.join();
  }
}

TEST_F(MultiKeyLock, IsLostWhenAnyKeyIsLost) {
  Lock all = Lock::all_of(client, {"a", "b"}, relaxed_options());
  all.lock();
  const std::stop_token lost = all.lost();
  steal("b");
  EXPECT_FALSE(all.extend());
  EXPECT_FALSE(all.held());
  EXPECT_TRUE(becomes_true([&] { return lost.stop_requested(); }));
  EXPECT_EQ(query(redis, {"EXISTS", "a"}), Reply::number(1));
  EXPECT_EQ(all.unlock().outcome, ReleaseOutcome::not_owner);
  EXPECT_EQ(query(redis, {"EXISTS", "a"}), Reply::number(0));
  EXPECT_EQ(query(redis, {"GET", "b"}), Reply::bulk("other-owner:1"));
}

TEST_F(MultiKeyLock, ValidityIsTheMinimumOverAllKeys) {
  for (const char* renewed : {"a", "b"}) {
    LockOptions options = relaxed_options();
    options.ttl = 6s;
    options.request_timeout = 1s;
    options.wait = 20s;
    Lock all = Lock::all_of(client, {"a", "b"}, options);
    all.lock();
    query(redis, {"ACL", "SETUSER", "default", "resetkeys", std::string("~") + renewed});
    std::this_thread::sleep_for(3s);  // The ACL rejects the other key's renewal at 2 s.
    EXPECT_LT(all.valid_for(), 3s) << renewed;
    query(redis, {"ACL", "SETUSER", "default", "allkeys"});
  }
}

TEST_F(MultiKeyLock, HasOneFencingTokenPerKey) {
  LockOptions fenced = relaxed_options();
  fenced.fencing = true;
  fenced.fencing_clock = false;
  Lock alone(client, "b", fenced);
  alone.lock();
  alone.unlock();
  Lock all = Lock::all_of(client, {"b", "a"}, fenced);
  all.lock();
  EXPECT_EQ(all.fencing_token("a"), 1);
  EXPECT_EQ(all.fencing_token("b"), 2);
  EXPECT_THROW(static_cast<void>(all.fencing_token("c")), LockError);
  LockGuard guard(all, std::adopt_lock);
  EXPECT_EQ(guard.fencing_token("b"), 2);
  EXPECT_THROW(static_cast<void>(all.fencing_token()), LockError);
  guard.unlock();
  EXPECT_THROW(static_cast<void>(all.fencing_token("b")), LockError);
}

TEST_F(MultiKeyLock, DetectsSelfDeadlockOnOverlappingKeys) {
  LockOptions bounded = relaxed_options();
  bounded.wait = 10s;
  Lock some = Lock::all_of(client, {"a", "b"}, bounded);
  Lock one(client, "b", bounded);
  Lock others = Lock::all_of(client, {"b", "c"}, bounded);
  some.lock();
  EXPECT_EQ(error_of(one), kDeadlock);
  EXPECT_EQ(error_of(others), kDeadlock);
  EXPECT_TRUE(some.held());
  EXPECT_EQ(keys(), 2);
}

TEST_F(MultiKeyLock, RejectsEmptyKeyListAndEmptyKey) {
  EXPECT_THROW(static_cast<void>(Lock::all_of(client, {})), LockError);
  EXPECT_THROW(static_cast<void>(Lock::all_of(client, {"a", ""})), LockError);
}

TEST_F(RecursiveLock, IsReleasedByTheOutermostUnlock) {
  Lock lock = Lock::recursive(client, "k", relaxed_options());
  {
    const std::scoped_lock outer(lock);
    {
      const std::scoped_lock inner(lock);
      EXPECT_TRUE(lock.try_lock());
      EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
    }
    EXPECT_TRUE(lock.held());
    EXPECT_EQ(keys(), 1);
    std::thread other([&] { EXPECT_FALSE(lock.try_lock()); });
    other.join();
  }
  EXPECT_FALSE(lock.held());
  EXPECT_EQ(keys(), 0);
}

TEST_F(RecursiveLock, NestedLockingSendsNoCommands) {
  Lock lock = Lock::recursive(client, "k", relaxed_options());
  const std::scoped_lock outer(lock);
  redis.freeze();
  for (int i = 0; i < 1000; ++i) {
    const std::scoped_lock inner(lock);
    EXPECT_TRUE(lock.held());
  }
  redis.thaw();
}

TEST_F(RecursiveLock, NestedLockFailsAfterLoss) {
  Lock lock = Lock::recursive(client, "k", relaxed_options());
  lock.lock();
  lock.lock();
  steal("k");
  EXPECT_FALSE(lock.extend());
  EXPECT_EQ(error_of(lock), LockErrc::too_late);
  EXPECT_FALSE(lock.try_lock());
  lock.unlock();
  EXPECT_FALSE(lock.try_lock()) << "the outermost unlock() has not been called yet";
  lock.unlock();
  query(redis, {"DEL", "k"});
  EXPECT_TRUE(lock.try_lock());
}

TEST_F(RecursiveLock, NestedReleaseReportsWhetherLeaseIsValid) {
  Lock lock = Lock::recursive(client, "k", relaxed_options());
  for (int time = 0; time < 3; ++time) lock.lock();
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  steal("k");
  EXPECT_FALSE(lock.extend());
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::already_expired);
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::not_owner);
}

TEST_F(RecursiveLock, DestructorReleasesAllLevels) {
  {
    Lock lock = Lock::recursive(client, "k", relaxed_options());
    lock.lock();
    lock.lock();
  }
  EXPECT_EQ(keys(), 0);
}

// With an unfair mutex, the releasing thread would lock again before a waiter wakes up.
TEST_F(SharedLock, ThreadsAcquireInFifoOrder) {
  Lock lock(client, "k", relaxed_options());
  std::atomic<int> taken = 0;
  std::atomic<bool> inside = false;
  std::atomic<bool> done = false;
  std::thread again_and_again([&] {
    while (!done) {
      const std::scoped_lock guard(lock);
      ++taken;
      inside = true;
      std::this_thread::sleep_for(1ms);
      inside = false;
    }
  });
  std::vector<int> passed_over(100);
  for (int& passed : passed_over) {
    while (!inside) std::this_thread::yield();
    const int before = taken;
    const std::scoped_lock guard(lock);
    passed = taken - before;
  }
  done = true;
  again_and_again.join();
  // Allow some misses, because this thread can be preempted just before it calls lock().
  EXPECT_GE(std::count(passed_over.begin(), passed_over.end(), 0), 70);
}

}  // namespace
}  // namespace holdfast
