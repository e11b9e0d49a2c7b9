// Users that may not subscribe: Redis 7 gives new ones no channel. Whoever takes the refusal for a
// lost connection keeps server and client busy for nothing.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>

#include <holdfast/blocking_lock.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/lockcore/io/sentinel_under_test.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

// A few each second, and those that the test itself makes.
constexpr int kFew = 60;

int connections_made(std::uint16_t port) {
  const std::string stats = ask_at(port, {"INFO", "stats"}).text;
  const std::string field = "total_connections_received:";
  return std::stoi(stats.substr(stats.find(field) + field.size()));
}

// One client has the lock, the other waits in vain.
void wait_two_seconds(const ClientOptions& options) {
  Client owner(options);
  Client waiter(options);
  Lock held(owner, "jobs/42", patient());
  Lock wanted(waiter, "jobs/42", patient());
  ASSERT_TRUE(held.try_lock_for(5s)) << held.last_text();
  EXPECT_FALSE(wanted.try_lock_for(2s));
  EXPECT_EQ(wanted.last_outcome(), AcquireOutcome::taken) << wanted.last_text();
  held.unlock();
}

TEST(RefusedChannels, AreAskedForAFewTimesASecondByAUserWhoLogsIn) {
  LiveServer redis;
  ask(redis, {"ACL", "SETUSER", "ada", "on", ">secret", "~*", "+@all"});
  wait_two_seconds({.nodes = {redis.address()}, .user = "ada", .password = "secret"});
  EXPECT_LT(connections_made(redis.by_port().port), kFew);
}

// One channel is refused on the connection on which the other is confirmed.
TEST(RefusedChannels, AlsoBesideOneThatIsAllowed) {
  LiveServer redis;
  ask(redis, {"ACL", "SETUSER", "ada", "on", ">secret", "~*", "+@all", "resetchannels", "&*good*"});
  const ClientOptions options{.nodes = {redis.address()}, .user = "ada", .password = "secret"};
  Client owner(options);
  Client waiter(options);
  Lock both = Lock::all_of(owner, {"good", "other"}, patient());
  ASSERT_TRUE(both.try_lock_for(5s)) << both.last_text();
  const auto wait_for = [&waiter](const char* key) {
    Lock wanted(waiter, key, patient());
    EXPECT_FALSE(wanted.try_lock_for(2s));
  };
  std::thread good([&] { wait_for("good"); });
  wait_for("other");
  good.join();
  both.unlock();
  EXPECT_LT(connections_made(redis.by_port().port), kFew);
}

TEST(RefusedChannels, AlsoAtAMasterThatSentinelsName) {
  LiveServer redis;
  ask(redis, {"ACL", "SETUSER", "default", "resetchannels", "&__sentinel__:hello"});
  const SentinelUnderTest sentinel(redis.by_port().port, 1);
  wait_two_seconds({.nodes = {"sentinel://" + sentinel.address() + "/mymaster"}});
  EXPECT_LT(connections_made(redis.by_port().port), kFew);
}

TEST(RefusedChannels, AlsoAtASentinel) {
  LiveServer redis;
  const SentinelUnderTest sentinel(redis.by_port().port, 1);
  ask_at(sentinel.port(), {"ACL", "SETUSER", "ada", "on", ">secret", "+@all"});
  Client client({.nodes = {"sentinel://" + sentinel.address() + "/mymaster"},
                 .sentinel_user = "ada",
                 .sentinel_password = "secret"});
  Lock lock(client, "jobs/42", patient());
  ASSERT_TRUE(lock.try_lock_for(5s)) << lock.last_text();
  std::this_thread::sleep_for(2s);
  EXPECT_LT(connections_made(sentinel.port()), kFew);
  lock.unlock();
}

}  // namespace
}  // namespace holdfast::test
