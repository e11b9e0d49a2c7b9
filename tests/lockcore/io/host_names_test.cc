// Tests host name resolution, including slow and failing DNS.
#include <dlfcn.h>
#include <gtest/gtest.h>
#include <netdb.h>

#include <atomic>
#include <chrono>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include <holdfast/lock.h>

#include "lockcore/src/io/dns_lookup.h"
#include "lockcore/src/io/loop_core.h"
#include "tests/lockcore/io/forked_child.h"
#include "tests/lockcore/io/live_server.h"
#include "tests/support/sanitizers.h"

namespace {

// The number of lookups of "waits.test", and whether they may finish.
std::atomic<int> lookups = 0;
std::atomic<bool> may_finish = false;

// A lookup of "hangs.test" blocks until this is set.
std::atomic<bool> has_hang_ended = false;

// Stands in for the C library's resolver lock, which a lookup takes, and so does its thread's exit.
std::atomic<bool> resolver_locked = false;
void hold_resolver_lock() {
  resolver_locked = true;
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  resolver_locked = false;
}
struct ResolverState {
  ~ResolverState() { hold_resolver_lock(); }
};

// The number of lookups of "rotates.test", and whether "moves.test" has moved.
std::atomic<int> rotations = 0;
std::atomic<bool> has_moved = false;

// The same host as 127.0.0.1, but another address to the client.
constexpr const char* kOtherAddress = "::ffff:127.0.0.1";

}  // namespace

// Overrides the C library's getaddrinfo() for the whole test program.
extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* wanted,
                           addrinfo** found) {
  using Resolver = int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto system = reinterpret_cast<Resolver>(dlsym(RTLD_NEXT, "getaddrinfo"));
  const std::string_view name = host == nullptr ? "" : host;
  if (name == "hangs.test") {
    has_hang_ended.wait(false);
    return EAI_AGAIN;
  }
  if (name == "waits.test") {
    ++lookups;
    while (!may_finish) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  if (name == "locks.test") hold_resolver_lock();
  if (name == "locks-at-exit.test") {
    thread_local const ResolverState state;
  }
  if (name == "slow.test") {
    std::this_thread::sleep_for(std::chrono::milliseconds(2200));
    return system("127.0.0.1", service, wanted, found);
  }
  if (name == "moves.test")
    return system(has_moved ? kOtherAddress : "127.0.0.1", service, wanted, found);
  if (name == "rotates.test") {
    return system(rotations++ % 3 == 0 ? "127.0.0.1" : kOtherAddress, service, wanted, found);
  }
  if (name == "two.test") {  // Most servers of the tests do not listen on the first address.
    const int error = system("127.0.0.2", service, wanted, found);
    return error != 0 ? error : system("127.0.0.1", service, wanted, &(*found)->ai_next);
  }
  if (name.ends_with(".test")) return EAI_AGAIN;
  return system(host, service, wanted, found);
}

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::LiveServer;
using test::relaxed_options;

TEST(HostNames, AreResolved) {
  LiveServer redis;
  Client client({.nodes = {"localhost:" + std::to_string(redis.by_port().port)}});
  Lock lock(client, "k", relaxed_options());
  EXPECT_TRUE(lock.try_lock());
  lock.unlock();
}

// Returns the server's id of the connection that uses database 7, or "".
std::string connection_id(const LiveServer& redis) {
  const std::string list = "\n" + test::query(redis, {"CLIENT", "LIST"}).text;
  const std::size_t field = list.find(" db=7 ");
  if (field == list.npos) return {};
  const std::size_t line = list.rfind('\n', field);
  return list.substr(line, list.find(' ', line) - line);
}

ClientOptions by_name(const std::string& host, const LiveServer& redis) {
  return {.nodes = {"redis://" + host + ":" + std::to_string(redis.port()) + "/7"}};
}

TEST(HostNames, EveryAddressIsTried) {
  LiveServer redis;
  Client client(by_name("two.test", redis));
  Lock lock(client, "k", relaxed_options());
  EXPECT_TRUE(lock.try_lock());
}

// The second address of "two.test" is a master, and the first is its replica.
struct FirstAddress : testing::Test {
  void SetUp() override { ASSERT_TRUE(ask_replica({"REPLICAOF", "127.0.0.1", port}).is_ok()); }

  Reply ask_replica(Command command) const {
    EventLoop loop;
    Reply reply;
    loop.run(test::send_command(loop, replica.by_socket(), std::move(command), reply));
    return reply;
  }
  // The replica may be frozen, so the client must not wait for it.
  void expect_lock(const std::string& database = "0") const {
    Client client({.nodes = {"redis://two.test:" + port + "/" + database},
                   .deployment = {.wait_for_replica = false}});
    Lock lock(client, "k");
    EXPECT_TRUE(lock.try_lock_for(10s));
  }

  LiveServer master;
  const std::string port = std::to_string(master.port());
  test::RedisUnderTest replica{{"--bind", "127.0.0.2", "--port", port}};
};

TEST_F(FirstAddress, GivesWayIfReadOnly) { expect_lock(); }

TEST_F(FirstAddress, GivesWayIfItsMasterIsDown) {
  ask_replica({"CONFIG", "SET", "replica-serve-stale-data", "no"});
  ask_replica({"REPLICAOF", "127.0.0.1", std::to_string(test::free_port())});
  expect_lock();
}

TEST_F(FirstAddress, GivesWayIfFrozen) {
  replica.freeze();
  expect_lock();
  expect_lock("7");  // Here the handshake gets no reply.
}

TEST(HostNames, HolderIsToldIfTheNewServerLacksItsKey) {
  LiveServer redis;
  Client client(by_name("moves.test", redis));
  Lock lock(client, "k", {.ttl = 60s, .watchdog = false});
  lock.lock();
  test::query(redis, {"FLUSHALL"});
  has_moved = true;
  for (int i = 0; i < 300 && lock.held(); ++i) std::this_thread::sleep_for(100ms);
  EXPECT_FALSE(lock.held());
}

TEST(HostNames, RotatingAnswersAreNoMove) {
  LiveServer redis;
  Client client(by_name("rotates.test", redis));
  Lock lock(client, "k", relaxed_options());
  lock.lock();
  const std::string first = connection_id(redis);
  while (rotations < 5) std::this_thread::sleep_for(100ms);
  EXPECT_NE(first, "");
  EXPECT_EQ(connection_id(redis), first);
}

TEST(HostNames, ErrorNamesTheUnresolvableHost) {
  Client client({.nodes = {"nowhere.test"}});
  Lock lock(client, "k");
  const LockResult failure = lock.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_EQ(failure.code, LockErrc::unreachable);
  EXPECT_NE(failure.text.find("'nowhere.test'"), std::string::npos) << failure.text;
}

TEST(HostNames, LookupMayOutlastTheConnectTimeout) {
  LiveServer redis;
  Client client({.nodes = {"redis://slow.test:" + std::to_string(redis.port()) + "/7"}});
  EXPECT_FALSE(Lock(client, "k").try_lock());
  ASSERT_TRUE(test::becomes_true([&] {
    return test::query(redis, {"CLIENT", "LIST"}).text.find("db=7") != std::string::npos;
  }));
  EXPECT_TRUE(Lock(client, "k", relaxed_options()).try_lock());
}

// A call that waited for the resolver would never return.
TEST(HostNames, SlowLookupDoesNotDelayOtherNodes) {
  has_hang_ended = false;
  LiveServer one;
  LiveServer other;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {one.address(), other.address(), "hangs.test"},
                               .deployment = {.durable_nodes = true}});
  LockOptions options;
  options.ttl = 1s;
  options.request_timeout = 500ms;
  Lock lock(*client, "k", options);
  ASSERT_TRUE(lock.try_lock());
  std::this_thread::sleep_for(1500ms);
  EXPECT_TRUE(lock.held()) << "renewal must continue during the lookup";
  lock.unlock();
  client.reset();
  has_hang_ended = true;
  has_hang_ended.notify_all();
}

// Each lock with `replicas` opens its own connection, so many lookups of one name can overlap.
TEST(HostNames, ConcurrentLookupsOfOneNameAreShared) {
  may_finish = false;
  const int before = lookups;
  detail::LoopCore loops[2];
  int notified[2] = {};
  std::list<detail::DnsLookup> resolutions;
  for (int i = 0; i < 100; ++i) {
    int& count = notified[i % 2];
    resolutions.emplace_back(loops[i % 2], "waits.test",
                             [&count](const auto& addresses, const std::string& why) {
                               EXPECT_TRUE(addresses.empty());
                               EXPECT_NE(why.find("'waits.test'"), std::string::npos) << why;
                               ++count;
                             });
  }
  for (int i = 0; i < 40; ++i) resolutions.pop_front();  // Cancels these callbacks.
  may_finish = true;
  for (int i = 0; i < 2; ++i) {
    loops[i].run([&] { return notified[i] >= 30; });
    loops[i].run_due();
    EXPECT_EQ(notified[i], 30);
  }
  EXPECT_EQ(lookups, before + 1);
  resolutions.emplace_back(loops[0], "waits.test",
                           [&](const auto&, const auto&) { ++notified[0]; });
  loops[0].run([&] { return notified[0] > 30; });
  EXPECT_EQ(lookups, before + 2) << "results must not be cached";
}

TEST(HostNames, ForkedChildNeverInheritsALockedResolver) {
  for (const char* name : {"locks.test", "locks-at-exit.test"}) {
    detail::LoopCore loop;
    bool done = false;
    const detail::DnsLookup lookup(loop, name, [&](const auto&, const auto&) { done = true; });
    while (!resolver_locked && !loop.has_queued_events()) std::this_thread::sleep_for(1ms);
    EXPECT_EQ(test::in_child([] { return resolver_locked ? 1 : 0; }), 0) << name;
    loop.run([&] { return done; });
  }
}

// fork() does not wait for a name server, and the parent's lookup thread does not exist in the
// child.
TEST(HostNames, ForkedChildStartsItsOwnLookup) {
  if (test::kNoThreadsAfterFork != nullptr) GTEST_SKIP() << test::kNoThreadsAfterFork;
  may_finish = false;
  const int before = lookups;
  detail::LoopCore loop;
  bool notified = false;
  const auto on_done = [&notified](const auto&, const auto&) { notified = true; };
  const detail::DnsLookup resolution(loop, "waits.test", on_done);
  while (lookups == before) std::this_thread::sleep_for(1ms);
  const int code = test::in_child([&] {
    may_finish = true;
    detail::LoopCore own;
    const detail::DnsLookup mine(own, "waits.test", on_done);
    own.run([&notified] { return notified; });
    return lookups - before;
  });
  EXPECT_EQ(code, 2);
  may_finish = true;
  loop.run([&notified] { return notified; });
}

}  // namespace
}  // namespace holdfast
