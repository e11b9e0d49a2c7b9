// Servers that refuse the login: nobody waits for what only an administrator can change.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>

#include <holdfast/blocking_lock.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/lockcore/io/sentinel_under_test.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

// With so much patience a call that does not end at once outlasts the test.
LockOptions endless() {
  LockOptions options = patient();
  options.wait = 24h;
  return options;
}

// Each of the calls, the first and one on a connection that was refused before.
void expect_refused(ClientOptions options, const std::string& text) {
  Client client(std::move(options));
  Lock lock(client, "k", endless());
  for (int time = 0; time < 2; ++time) {
    try {
      lock.lock();
      FAIL() << "it has no right to the lock";
    } catch (const LockError& error) {
      EXPECT_EQ(error.code(), LockErrc::refused) << error.what();
      EXPECT_NE(std::string(error.what()).find(text), std::string::npos) << error.what();
    }
    EXPECT_FALSE(lock.try_lock_for(24h));
    EXPECT_EQ(lock.last_outcome(), AcquireOutcome::refused) << lock.last_text();
    EXPECT_FALSE(lock.try_lock());
    EXPECT_EQ(lock.last_outcome(), AcquireOutcome::refused) << lock.last_text();
  }
}

TEST(RefusedLogin, OfAWrongPasswordEndsTheWait) {
  LiveServer redis({"--requirepass", "secret"});
  expect_refused({.nodes = {redis.address()}, .password = "guess"}, "WRONGPASS");
  expect_refused({.nodes = {redis.address()}}, "NOAUTH");
}

TEST(RefusedLogin, OfADisabledUserEndsTheWait) {
  LiveServer redis;
  ask(redis, {"ACL", "SETUSER", "ada", "off", ">secret", "~*", "+@all"});
  expect_refused({.nodes = {redis.address()}, .user = "ada", .password = "secret"}, "WRONGPASS");
}

TEST(RefusedLogin, WhereNoPasswordIsSetEndsTheWait) {
  LiveServer redis;
  expect_refused({.nodes = {redis.address()}, .password = "secret"}, "without any password");
}

TEST(RefusedLogin, OfAMasterBehindSentinelsEndsTheWait) {
  LiveServer master;
  SentinelUnderTest sentinel(master.by_port().port, 1);
  const std::string node = "sentinel://" + sentinel.address() + "/mymaster";
  Client client({.nodes = {node}});
  Lock lock(client, "k", patient());
  ASSERT_TRUE(lock.try_lock()) << lock.last_text();
  lock.unlock();
  ask(master, {"CONFIG", "SET", "requirepass", "secret"});
  expect_refused({.nodes = {node}, .password = "guess"}, "WRONGPASS");
}

TEST(RefusedLogin, OfAllSentinelsEndsTheWait) {
  LiveServer master;
  SentinelUnderTest sentinel(master.by_port().port, 1, "requirepass secret\n");
  const std::string node = "sentinel://" + sentinel.address() + "/mymaster";
  expect_refused({.nodes = {node}, .sentinel_password = "guess"}, "WRONGPASS");
  expect_refused({.nodes = {node}}, "NOAUTH");
}

TEST(RefusedLogin, IsTriedAgainForLaterCalls) {
  LiveServer redis;
  ask(redis, {"ACL", "SETUSER", "ada", "off", ">secret", "~*", "+@all"});
  Client client({.nodes = {redis.address()}, .user = "ada", .password = "secret"});
  Lock lock(client, "k", patient());
  EXPECT_FALSE(lock.try_lock());
  ask(redis, {"ACL", "SETUSER", "ada", "on"});
  EXPECT_TRUE(becomes_true([&] { return lock.try_lock(); })) << lock.last_text();
  lock.unlock();
}

Task<void> acquire(LockClient& locks, AcquireResult& result) {
  result = co_await locks.acquire("k", endless(), std::stop_token());
}

struct Nobody final : Observer {
  void on_event(const LockEvent& /*event*/) override {}
};

TEST(RefusedLogin, EndsTheWaitOfACoroutineToo) {
  LiveServer redis({"--requirepass", "secret"});
  EventLoop loop;
  loop.log_in("", "guess");
  Nobody nobody;
  LockClient locks(loop, {redis.by_port()}, nobody);
  AcquireResult result;
  loop.run(acquire(locks, result));
  EXPECT_EQ(result.outcome, AcquireOutcome::refused);
  EXPECT_NE(result.text.find("n1: WRONGPASS"), std::string::npos) << result.text;
}

}  // namespace
}  // namespace holdfast::test
