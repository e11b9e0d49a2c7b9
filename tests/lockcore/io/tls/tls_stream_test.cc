// Tests edge cases of reading and writing through OpenSSL and hiredis_ssl.
#include <gtest/gtest.h>
#include <openssl/err.h>

#include <chrono>
#include <string>
#include <vector>

#include <holdfast/event_loop.h>

#include "tests/lockcore/io/tls/tls_server.h"

namespace holdfast::test {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLongTimeout = 60s;

class TlsStream : public testing::Test {
 protected:
  TlsStream() { loop_.use_tls(trusting(authority_)); }
  static Task<void> send_all(Env& env, Endpoint endpoint, std::vector<Command> commands,
                             std::vector<CallResult>& results) {
    const auto client = env.connect(endpoint, Role::commands);
    const Instant deadline = env.now() + kLongTimeout;
    results = co_await Pipeline(*client, std::move(commands), deadline, LateReply());
  }
  static Task<void> kill_after(Env& env, LiveServer& server, Duration delay) {
    co_await Sleep(env, env.now() + delay);
    server.kill_hard();
  }
  std::vector<CallResult> send(std::vector<Command> commands) {
    std::vector<CallResult> results;
    loop_.run(send_all(loop_, server_.endpoint(), std::move(commands), results));
    return results;
  }
  std::uint64_t generation() {
    return loop_.connect(server_.endpoint(), Role::commands)->generation();
  }

  const Authority authority_;
  TlsServer server_{authority_, authority_.issue("server", "IP:127.0.0.1")};
  EventLoop loop_;
};

// TLS session tickets arrive while the client is still writing its first command.
TEST_F(TlsStream, AFirstCommandMayBeLongerThanAllBuffers) {
  const std::string much(32 << 20, 'x');
  const auto results = send({{"SET", "k", much}, {"STRLEN", "k"}});
  EXPECT_TRUE(results.at(1).reply.is_integer(32 << 20)) << results[1].reply.text;
}

TEST_F(TlsStream, RepliesSpanningManyRecordsArriveIntact) {
  std::string much;
  for (int i = 0; i < 100'000; ++i) much += std::to_string(i);
  std::vector<Command> commands = {{"SET", "k", much}};
  for (int i = 0; i < 50; ++i) commands.push_back({"GET", "k"});
  const auto results = send(std::move(commands));
  for (std::size_t i = 1; i < results.size(); ++i) EXPECT_EQ(results[i].reply.text, much);
  EXPECT_EQ(generation(), 1u);
}

// The application may use OpenSSL on the same thread and leave errors in its queue.
TEST_F(TlsStream, IgnoresStaleOpenSslErrors) {
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  ERR_raise(ERR_LIB_USER, 1);
  const auto results = send({{"SET", "k", std::string(32 << 20, 'x')}});  // Needs several writes.
  EXPECT_TRUE(results.at(0).reply.is_ok()) << results[0].reply.text;
  EXPECT_EQ(generation(), 1u);
}

TEST_F(TlsStream, LostConnectionMarksSentCommandMaybeExecuted) {
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  server_.process().freeze();
  std::vector<CallResult> results;
  loop_.spawn(send_all(loop_, server_.endpoint(), {{"INCR", "n"}}, results), ThreadRole::caller);
  loop_.spawn(kill_after(loop_, server_.process(), 50ms), ThreadRole::caller);
  loop_.run();
  EXPECT_EQ(results.at(0).status, ExecutionStatus::maybe_executed) << results[0].reply.text;
  server_.process().start();
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  EXPECT_EQ(generation(), 2u);
}

// While the socket is full, hiredis keeps retrying SSL_write with the whole buffer, although the
// first commands in it have already been sent.
TEST_F(TlsStream, PartlyWrittenBufferCountsAsMaybeExecuted) {
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  server_.process().freeze();
  std::vector<Command> commands = {{"INCR", "n"}};
  const std::string megabyte(1 << 20, 'x');
  for (int i = 0; i < 32; ++i) commands.push_back({"SET", "k", megabyte});
  std::vector<CallResult> results;
  loop_.spawn(send_all(loop_, server_.endpoint(), std::move(commands), results),
              ThreadRole::caller);
  loop_.spawn(kill_after(loop_, server_.process(), 50ms), ThreadRole::caller);
  loop_.run();
  EXPECT_EQ(results.at(0).status, ExecutionStatus::maybe_executed) << results[0].reply.text;
}

}  // namespace
}  // namespace holdfast::test
