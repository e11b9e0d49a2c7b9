// The connection's bytes by TLS, where OpenSSL and hiredis_ssl have traps of their own.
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

constexpr Duration kPatience = 60s;

class StreamByTls : public testing::Test {
 protected:
  StreamByTls() { loop_.use_tls(trusting(authority_)); }
  static Task<void> send_all(Env& env, Endpoint endpoint, std::vector<Command> commands,
                             std::vector<CallResult>& results) {
    const auto client = env.connect(endpoint, Role::commands);
    const Instant deadline = env.now() + kPatience;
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

// The server answers only when it has all of it, and its session tickets come meanwhile.
TEST_F(StreamByTls, AFirstCommandMayBeLongerThanAllBuffers) {
  const std::string much(32 << 20, 'x');
  const auto results = send({{"SET", "k", much}, {"STRLEN", "k"}});
  EXPECT_TRUE(results.at(1).reply.is_integer(32 << 20)) << results[1].reply.text;
}

TEST_F(StreamByTls, AnswersOfManyRecordsArriveWhole) {
  std::string much;
  for (int i = 0; i < 100'000; ++i) much += std::to_string(i);
  std::vector<Command> commands = {{"SET", "k", much}};
  for (int i = 0; i < 50; ++i) commands.push_back({"GET", "k"});
  const auto results = send(std::move(commands));
  for (std::size_t i = 1; i < results.size(); ++i) EXPECT_EQ(results[i].reply.text, much);
  EXPECT_EQ(generation(), 1u);
}

// A thread that calls the library may use OpenSSL itself.
TEST_F(StreamByTls, ErrorsThatSomebodyElseLeftAreNotTheConnections) {
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  ERR_raise(ERR_LIB_USER, 1);
  const auto results = send({{"SET", "k", std::string(32 << 20, 'x')}});  // not all at once
  EXPECT_TRUE(results.at(0).reply.is_ok()) << results[0].reply.text;
  EXPECT_EQ(generation(), 1u);
}

TEST_F(StreamByTls, ALostConnectionLeavesWhatWasSentUnknown) {
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  server_.process().freeze();
  std::vector<CallResult> results;
  loop_.spawn(send_all(loop_, server_.endpoint(), {{"INCR", "n"}}, results), Lane::caller);
  loop_.spawn(kill_after(loop_, server_.process(), 50ms), Lane::caller);
  loop_.run();
  EXPECT_EQ(results.at(0).known, Known::maybe_executed) << results[0].reply.text;
  server_.process().start();
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  EXPECT_EQ(generation(), 2u);
}

// OpenSSL takes all of it in one writing, and is given all of it again while the socket is full:
// the first commands have long been sent.
TEST_F(StreamByTls, WhatMayHaveBeenSentIsNotCalledUnsent) {
  EXPECT_TRUE(send({{"PING"}}).at(0).answered());
  server_.process().freeze();
  std::vector<Command> commands = {{"INCR", "n"}};
  const std::string megabyte(1 << 20, 'x');
  for (int i = 0; i < 32; ++i) commands.push_back({"SET", "k", megabyte});
  std::vector<CallResult> results;
  loop_.spawn(send_all(loop_, server_.endpoint(), std::move(commands), results), Lane::caller);
  loop_.spawn(kill_after(loop_, server_.process(), 50ms), Lane::caller);
  loop_.run();
  EXPECT_EQ(results.at(0).known, Known::maybe_executed) << results[0].reply.text;
}

}  // namespace
}  // namespace holdfast::test
