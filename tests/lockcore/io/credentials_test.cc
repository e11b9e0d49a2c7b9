// Tests ClientOptions::credentials on real servers.
#include <gtest/gtest.h>

#include <atomic>
#include <fstream>
#include <future>
#include <stdexcept>

#include <holdfast/lock.h>

#include "tests/lockcore/io/live_server.h"
#include "tests/lockcore/io/sentinel_under_test.h"
#include "tests/support/documented_example.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

// Gives the user "app" a new password, and closes its connections.
void rotate_password(const LiveServer& redis, const std::string& password) {
  query(redis, {"ACL", "SETUSER", "app", "reset", "on", ">" + password, "~*", "&*", "+@all"});
  query(redis, {"CLIENT", "KILL", "USER", "app"});
}

// Returns why a short attempt fails.
std::string failure_of(Client& client) {
  Lock lock(client, "other", {.request_timeout = 300ms});
  const LockResult result = lock.acquire_for(0s);
  return result ? "acquired" : result.text;
}

TEST(RotatingCredentials, LeaseSurvivesANewPassword) {
  LiveServer redis;
  const std::string address = redis.address(), token_file = redis.folder() / "token";
  std::ofstream(token_file) << "one";
  rotate_password(redis, "one");
  // [credentials]
  const auto read_token = [token_file](const holdfast::CredentialsRequest& /*server*/) {
    holdfast::Credentials credentials{.user = "app"};
    std::ifstream file(token_file);  // Another process keeps this file up to date.
    if (!(file >> credentials.password)) throw std::runtime_error("no token yet");
    return credentials;
  };
  holdfast::Client client({.nodes = {address}, .credentials = read_token});
  // [credentials]
  expect_documented("lockcore/include/holdfast/credentials.h",
                    "tests/lockcore/io/credentials_test.cc", "credentials");
  Lock lock(client, "job");
  lock.lock();

  rotate_password(redis, "two");
  EXPECT_TRUE(
      becomes_true([&] { return failure_of(client).find("WRONGPASS") != std::string::npos; }));
  const auto expiry = [&] { return query(redis, {"PEXPIRETIME", "job"}).integer; };
  const std::int64_t before = expiry();
  std::ofstream(token_file) << "two";
  EXPECT_TRUE(becomes_true([&] { return expiry() > before; }));
  EXPECT_EQ(lock.unlock().outcome, ReleaseOutcome::released);
}

TEST(RotatingCredentials, SentinelAndMasterGetTheirOwn) {
  LiveServer master({"--requirepass", "of-master"});
  SentinelUnderTest sentinel(master.port(), 1,
                             "requirepass of-sentinel\nsentinel auth-pass mymaster of-master\n");
  const auto supply = [&](const CredentialsRequest& server) {
    EXPECT_EQ(server.host, "127.0.0.1");
    EXPECT_EQ(server.port, server.is_sentinel ? sentinel.port() : master.port());
    std::this_thread::sleep_for(300ms);  // This outlasts the first timeout of the discovery.
    return Credentials{.password = server.is_sentinel ? "of-sentinel" : "of-master"};
  };
  Client client(
      {.nodes = {"sentinel://" + sentinel.address() + "/mymaster"}, .credentials = supply});
  EXPECT_NO_THROW(Lock(client, "job").lock());
}

TEST(RotatingCredentials, BlockedCallbackDelaysOnlyItsServer) {
  LiveServer n1, n2, n3;
  std::promise<void> unblock;
  const std::shared_future<void> unblocked = unblock.get_future();
  std::atomic<int> blocked_calls = 0;
  const auto supply = [&](const CredentialsRequest& server) {
    if (server.port == n1.port()) {
      ++blocked_calls;
      unblocked.wait();
    }
    return Credentials();
  };
  Client client({.nodes = {n1.address(), n2.address(), n3.address()},
                 .credentials = supply,
                 .deployment = {.durable_nodes = true}});
  Lock lock(client, "job", {.request_timeout = 5s});
  EXPECT_TRUE(lock.try_lock() && lock.extend());
  EXPECT_TRUE(becomes_true([&] { return blocked_calls == 1; }));

  unblock.set_value();
  EXPECT_TRUE(becomes_true([&] { return query(n1, {"EXISTS", "job"}).is_integer(1); }));
}

TEST(RotatingCredentials, ClientWaitsForItsCallbackAndNamesIt) {
  LiveServer redis;
  std::promise<void> unblock;
  std::atomic<bool> has_returned = false;
  const auto supply = [&](const CredentialsRequest&) {
    unblock.get_future().wait();
    std::this_thread::sleep_for(100ms);
    has_returned = true;
    return Credentials();
  };
  {
    Client client({.nodes = {redis.address()}, .credentials = supply});
    const std::string text = failure_of(client);
    EXPECT_NE(text.find("the credentials callback has not returned"), text.npos) << text;
    unblock.set_value();
  }
  EXPECT_TRUE(has_returned);
}

TEST(RotatingCredentials, ThrowingCallbackIsRetriedAndRevealsNothing) {
  LiveServer redis({"--requirepass", "s3cret"});
  std::atomic<bool> throws = true;
  const auto supply = [&](const CredentialsRequest&) {
    if (throws) throw std::runtime_error("cannot refresh s3cret");
    return Credentials{.password = "s3cret"};
  };
  Client client({.nodes = {redis.address()}, .credentials = supply});
  const std::string text = failure_of(client);
  EXPECT_NE(text.find("the credentials callback failed"), text.npos) << text;
  EXPECT_EQ(text.find("s3cret"), text.npos) << text;

  throws = false;
  EXPECT_NO_THROW(Lock(client, "job").lock());
}

TEST(RotatingCredentials, AcquireOutlastsAStalePassword) {
  LiveServer redis({"--requirepass", "new"});
  std::atomic<int> calls = 0;
  const auto supply = [&](const CredentialsRequest&) {
    return Credentials{.password = ++calls < 3 ? "old" : "new"};
  };
  Client client({.nodes = {redis.address()}, .credentials = supply});
  EXPECT_NO_THROW(Lock(client, "job").lock());
}

Credentials fixed_secret(const CredentialsRequest&) { return {"app", "s3cret"}; }

TEST(RotatingCredentials, PasswordThatTheServerEchoesIsRemoved) {
  LiveServer redis({"--rename-command", "AUTH", ""});
  Client client({.nodes = {redis.address()}, .credentials = fixed_secret});
  const std::string text = failure_of(client);
  EXPECT_NE(text.find("unknown command"), text.npos) << text;
  EXPECT_EQ(text.find("s3cret"), text.npos) << text;
}

TEST(RotatingCredentials, FixedCredentialsBesideACallbackAreRejected) {
  for (ClientOptions options : {ClientOptions{.nodes = {"redis://:x@127.0.0.1"}},
                                ClientOptions{.nodes = {"127.0.0.1"}, .user = "app"},
                                ClientOptions{.nodes = {"127.0.0.1"}, .sentinel_password = "x"}}) {
    options.credentials = fixed_secret;
    EXPECT_THROW(Client{options}, LockError);
  }
}

}  // namespace
}  // namespace holdfast::test
