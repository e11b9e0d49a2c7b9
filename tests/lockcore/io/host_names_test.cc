// Nodes that have names, and a resolver that takes its time, as one does whose servers are away.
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

#include <holdfast/blocking_lock.h>

#include "lockcore/src/io/dns_lookup.h"
#include "lockcore/src/io/loop_core.h"
#include "tests/lockcore/io/forked_child.h"
#include "tests/lockcore/io/live_server.h"
#include "tests/support/sanitizers.h"

namespace {

// Of "waits.test": how often the resolver was asked, and whether it answers.
std::atomic<int> asked = 0;
std::atomic<bool> answers = false;

}  // namespace

// Instead of the system's, for the library and for hiredis.
extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* wanted,
                           addrinfo** found) {
  using Resolver = int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto system = reinterpret_cast<Resolver>(dlsym(RTLD_NEXT, "getaddrinfo"));
  const std::string_view name = host == nullptr ? "" : host;
  if (name == "hangs.test") std::this_thread::sleep_for(std::chrono::seconds(3));
  if (name == "waits.test") {
    ++asked;
    while (!answers) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  if (name.ends_with(".test")) return EAI_AGAIN;
  return system(host, service, wanted, found);
}

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using std::chrono::steady_clock;
using test::LiveServer;
using test::patient;

TEST(HostNames, AreResolved) {
  LiveServer redis;
  Client client({.nodes = {"localhost:" + std::to_string(redis.by_port().port)}});
  Lock lock(client, "k", patient());
  EXPECT_TRUE(lock.try_lock()) << lock.last_text();
  lock.unlock();
}

TEST(HostNames, OneThatHasNoAddressIsNamed) {
  Client client({.nodes = {"nowhere.test"}});
  Lock lock(client, "k");
  EXPECT_FALSE(lock.try_lock());
  EXPECT_EQ(lock.last_outcome(), AcquireOutcome::unreachable);
  EXPECT_NE(lock.last_text().find("'nowhere.test'"), std::string::npos) << lock.last_text();
}

TEST(HostNames, AResolverThatHangsHoldsUpNoOtherNode) {
  LiveServer one;
  LiveServer other;
  std::optional<Client> client;
  client.emplace(ClientOptions{.nodes = {one.address(), other.address(), "hangs.test"}});
  LockOptions options;
  options.ttl = 1s;
  options.request_timeout = 500ms;
  options.durable_nodes = true;
  Lock lock(*client, "k", options);
  const auto begin = steady_clock::now();
  ASSERT_TRUE(lock.try_lock()) << lock.last_text();
  std::this_thread::sleep_for(1500ms);
  EXPECT_TRUE(lock.held()) << "it is renewed meanwhile";
  lock.unlock();
  client.reset();
  EXPECT_LT(steady_clock::now() - begin, 2900ms) << "nobody waits for the resolver";
}

// Each lock with `replicas` has a connection of its own, and each of those wants to know.
TEST(HostNames, AllWhoWantToKnowOneShareALookUp) {
  answers = false;
  const int before = asked;
  detail::LoopCore loops[2];
  int told[2] = {};
  std::list<detail::DnsLookup> resolutions;
  for (int i = 0; i < 100; ++i) {
    int& count = told[i % 2];
    resolutions.emplace_back(loops[i % 2], "waits.test",
                             [&count](const std::string& address, const std::string& why) {
                               EXPECT_EQ(address, "");
                               EXPECT_NE(why.find("'waits.test'"), std::string::npos) << why;
                               ++count;
                             });
  }
  for (int i = 0; i < 40; ++i) resolutions.pop_front();  // who has gone is not told
  answers = true;
  for (int i = 0; i < 2; ++i) {
    loops[i].run([&] { return told[i] >= 30; });
    loops[i].run_due();
    EXPECT_EQ(told[i], 30);
  }
  EXPECT_EQ(asked, before + 1);
  resolutions.emplace_back(loops[0], "waits.test", [&](const auto&, const auto&) { ++told[0]; });
  loops[0].run([&] { return told[0] > 30; });
  EXPECT_EQ(asked, before + 2) << "an answer is not kept";
}

// The thread that asks is the parent's.
TEST(HostNames, AForkedChildAsksByItself) {
  if (test::kThreadSanitizer) GTEST_SKIP() << "it starts no threads in a child";
  answers = false;
  const int before = asked;
  detail::LoopCore loop;
  bool told = false;
  const auto tell = [&told](const std::string&, const std::string&) { told = true; };
  const detail::DnsLookup resolution(loop, "waits.test", tell);
  while (asked == before) std::this_thread::sleep_for(1ms);
  const int code = test::in_child([&] {
    answers = true;
    detail::LoopCore own;
    const detail::DnsLookup mine(own, "waits.test", tell);
    own.run([&told] { return told; });
    return asked - before;
  });
  EXPECT_EQ(code, 2);
  answers = true;
  loop.run([&told] { return told; });
}

}  // namespace
}  // namespace holdfast
