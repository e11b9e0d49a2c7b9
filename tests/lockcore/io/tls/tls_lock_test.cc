// Tests the blocking API over TLS, against real servers.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/lock.h>

#include "tests/lockcore/io/sentinel_under_test.h"
#include "tests/lockcore/io/tls/tls_server.h"
#include "tests/support/documented_example.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

class TlsLock : public testing::Test {
 protected:
  const Authority authority_;
  const Certificate own_ = authority_.issue("server", "DNS:localhost,IP:127.0.0.1");
};

void acquire_renew_release(Client& client, TlsServer& server) {
  LockOptions options = relaxed_options();
  options.ttl = 6s;
  Lock lock(client, kJob, options);
  ASSERT_TRUE(lock.try_lock());
  const Reply taken_until = server.inspect({"PEXPIRETIME", kJob});
  EXPECT_GT(taken_until.integer, 0);
  const auto renewed = [&] {
    return server.inspect({"PEXPIRETIME", kJob}).integer > taken_until.integer;
  };
  EXPECT_TRUE(becomes_true(renewed));
  EXPECT_TRUE(lock.held());
  Lock other(client, kJob, options);
  std::thread([&] { EXPECT_EQ(other.acquire_for(0s).code, LockErrc::taken); }).join();
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  EXPECT_TRUE(server.inspect({"GET", kJob}).is_nil());
}

TEST_F(TlsLock, AcquiresRenewsAndReleases) {
  TlsServer server(authority_, own_);
  Client client({.nodes = {server.address()}, .tls = trusting(authority_)});
  acquire_renew_release(client, server);
}

TEST_F(TlsLock, AcceptsRedissUrlWithHostName) {
  TlsServer server(authority_, own_);
  TlsOptions tls;
  tls.ca_folder = authority_.folder();
  const std::string node = "rediss://localhost:" + std::to_string(server.port());
  Client client({.nodes = {node}, .tls = tls});
  Lock lock(client, kJob, relaxed_options());
  EXPECT_TRUE(lock.try_lock());
}

TEST_F(TlsLock, SendsClientCertificateAndPassword) {
  TlsServer server(authority_, own_, "yes");
  server.inspect({"CONFIG", "SET", "requirepass", "s3cret"});
  const Certificate mine = authority_.issue("client", "DNS:a-client");
  TlsOptions tls = trusting(authority_);
  tls.certificate_file = mine.file;
  tls.key_file = mine.key;
  Client client({.nodes = {server.address()}, .password = "s3cret", .tls = tls});
  Lock lock(client, kJob, relaxed_options());
  EXPECT_TRUE(lock.try_lock());
}

TEST_F(TlsLock, ReleaseWakesWaiter) {
  TlsServer server(authority_, own_);
  LockOptions options = relaxed_options();
  options.retry = 10min;  // The test would time out if it relied on polling.
  Client client({.nodes = {server.address()}, .tls = trusting(authority_)});
  Client others({.nodes = {server.address()}, .tls = trusting(authority_)});
  Lock lock(client, kJob, options);
  ASSERT_TRUE(lock.try_lock());
  std::thread waiter([&] {
    Lock waiting(others, kJob, options);
    EXPECT_TRUE(waiting.try_lock_for(20min));
  });
  EXPECT_TRUE(becomes_true([&] {
    const Reply channels = server.inspect({"PUBSUB", "CHANNELS"});
    return !channels.elements.empty();
  }));
  lock.unlock();
  waiter.join();
}

TEST_F(TlsLock, AMajorityOfThreeIsEnough) {
  TlsServer one(authority_, own_);
  TlsServer two(authority_, own_);
  TlsServer three(authority_, own_);
  Client client({.nodes = {one.address(), two.address(), three.address()},
                 .tls = trusting(authority_),
                 .deployment = {.durable_nodes = true}});
  Lock lock(client, kJob, relaxed_options());
  ASSERT_TRUE(lock.try_lock());
  EXPECT_TRUE(becomes_true([&] { return !three.inspect({"GET", kJob}).is_nil(); }));
  one.process().kill_hard();
  EXPECT_TRUE(lock.extend());
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
  EXPECT_TRUE(lock.try_lock());
  EXPECT_FALSE(two.inspect({"GET", kJob}).is_nil());
}

TEST_F(TlsLock, ReconnectsAfterServerRestart) {
  TlsServer server(authority_, own_);
  Client client({.nodes = {server.address()},
                 .tls = trusting(authority_),
                 .deployment = {.wait_after_restart = false}});
  Lock lock(client, kJob, relaxed_options());
  ASSERT_TRUE(lock.try_lock());
  lock.unlock();
  server.process().kill_hard();
  server.process().start();
  EXPECT_TRUE(lock.try_lock_for(60s));
}

class TlsSentinel : public TlsLock {
 protected:
  std::string node(const std::string& scheme, std::uint16_t port) const {
    return scheme + "://127.0.0.1:" + std::to_string(port) + "/mymaster";
  }
  std::string configuration() const {
    std::string lines;
    const auto words = tls_arguments(tls_port_, authority_, own_, "no");
    for (std::size_t i = 0; i < words.size(); i += 2) {
      lines += words[i].substr(2) + " " + words[i + 1] + "\n";
    }
    return lines;
  }

  const std::uint16_t tls_port_ = free_port();
  TlsServer master_{authority_, own_};
  SentinelUnderTest sentinel_{master_.port(), 1, configuration()};
};

TEST_F(TlsSentinel, DiscoversTlsMaster) {
  for (const char* scheme : {"sentinel", "rediss+sentinel"}) {
    const ClientOptions options{.nodes = {node(scheme, tls_port_)}, .tls = trusting(authority_)};
    Client early(options);  // It waits until the Sentinel has reached the master.
    ASSERT_TRUE(Lock(early, "other", relaxed_options()).try_lock_for(20s));
    Client client(options);
    Lock lock(client, kJob, relaxed_options());
    EXPECT_TRUE(lock.try_lock());
    EXPECT_FALSE(master_.inspect({"GET", kJob}).is_nil());
  }
}

TEST_F(TlsSentinel, SentinelConnectionMayBePlaintext) {
  TlsOptions tls = trusting(authority_);
  tls.sentinels = false;
  Client client({.nodes = {node("sentinel", sentinel_.port())}, .tls = tls});
  Lock lock(client, kJob, relaxed_options());
  EXPECT_TRUE(lock.try_lock_for(20s));
}

TEST_F(TlsSentinel, RejectsUntrustedSentinel) {
  const Authority stranger;
  Client client({.nodes = {node("sentinel", tls_port_)}, .tls = trusting(stranger)});
  LockOptions options;
  options.request_timeout = 2s;
  Lock lock(client, kJob, options);
  const LockResult failure = lock.acquire_for(0s);
  EXPECT_FALSE(failure);
  EXPECT_EQ(failure.code, LockErrc::unreachable);
  EXPECT_NE(failure.text.find("certificate"), std::string::npos) << failure.text;
}

TEST_F(TlsLock, ExampleOfTheGuideConnects) {
  TlsServer server(authority_, own_, "yes");
  const std::string address = server.address();
  const TestFolder folder;
  std::filesystem::copy(authority_.file(), folder / "ca.crt");
  std::filesystem::copy(own_.file, folder / "me.crt");
  std::filesystem::copy(own_.key, folder / "me.key");
  // [tls]
  holdfast::TlsOptions tls;
  tls.ca_file = folder / "ca.crt";           // Defaults to the system's CAs.
  tls.certificate_file = folder / "me.crt";  // Required if tls-auth-clients is yes.
  tls.key_file = folder / "me.key";
  holdfast::Client client({.nodes = {address}, .tls = tls});
  // [tls]
  EXPECT_TRUE(Lock(client, kJob).try_lock());
  expect_documented("lockcore/include/holdfast/tls_options.h",
                    "tests/lockcore/io/tls/tls_lock_test.cc", "tls");
}

}  // namespace
}  // namespace holdfast::test
