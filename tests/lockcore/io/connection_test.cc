// Tests what is specific to the hiredis transport. See also ../transports/.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/event_loop.h>
#include <holdfast/redis_client.h>

#include "tests/lockcore/io/redis_under_test.h"

namespace holdfast {
namespace {

using namespace std::chrono_literals;
using test::RedisUnderTest;

constexpr Duration kLongTimeout = 10s;  // Far longer than a healthy server needs.
constexpr Duration kShort = 50ms;

using Commands = std::vector<Command>;
using Results = std::vector<CallResult>;

// Sends the commands one at a time, waiting for each reply.
Task<void> call_sequentially(Env& env, Endpoint endpoint, Commands commands, Duration timeout,
                             Results& results) {
  const auto client = env.connect(endpoint, Role::commands);
  for (Command& command : commands) {
    const Instant deadline = env.now() + timeout;
    CallResult result = co_await Call(*client, std::move(command), deadline);
    results.push_back(std::move(result));
  }
}

// Sends a command given as space-separated words.
Task<CallResult> send_command(Env& env, RedisClient& client, std::string words) {
  Command command;
  std::istringstream in(words);
  for (std::string word; in >> word;) command.add(word);
  co_return co_await Call(client, std::move(command), env.now() + kLongTimeout);
}

Task<void> kill_after(Env& env, RedisUnderTest& redis, Duration delay) {
  co_await Sleep(env, env.now() + delay);
  redis.kill_hard();
}

Results query(EventLoop& loop, const Endpoint& endpoint, Commands commands,
              Duration timeout = kLongTimeout) {
  Results results;
  loop.run(call_sequentially(loop, endpoint, std::move(commands), timeout, results));
  return results;
}

TEST(Connection, RunsCommandsAndScriptsOverTcp) {
  RedisUnderTest redis;
  EventLoop loop;
  const Results results = query(loop, redis.by_port(),
                                {{"SET", "k", "v", "NX", "PX", "10000"},
                                 {"SET", "k", "w", "NX", "PX", "10000"},
                                 {"GET", "k"},
                                 {"EVAL", "return {1, ARGV[1], false}", "0", "x"},
                                 {"EVALSHA", "ffffffffffffffffffffffffffffffffffffffff", "0"}});
  ASSERT_EQ(results.size(), 5u);
  EXPECT_TRUE(results[0].reply.is_ok());
  EXPECT_TRUE(results[1].answered() && results[1].reply.is_nil());
  EXPECT_EQ(results[2].reply, Reply::bulk("v"));
  EXPECT_EQ(results[3].reply, Reply::array({Reply::number(1), Reply::bulk("x"), Reply()}));
  EXPECT_EQ(results[4].status, ExecutionStatus::not_executed);
  EXPECT_EQ(results[4].reply.text.substr(0, 8), "NOSCRIPT");
}

TEST(Connection, RunsCommandsOverUnixSocket) {
  RedisUnderTest redis;
  EventLoop loop;
  const Results results = query(loop, redis.by_socket(), {{"SET", "k", "v"}, {"GET", "k"}});
  EXPECT_EQ(results.at(1).reply, Reply::bulk("v"));
}

TEST(Connection, ANamedEndpointIsLookedUp) {
  RedisUnderTest redis;
  EventLoop loop;
  loop.add_endpoint(redis.by_port());
  EXPECT_TRUE(query(loop, {"n1"}, {{"PING"}}).at(0).answered());
}

TEST(Connection, BinaryAndEmptyArgumentsArriveUnchanged) {
  RedisUnderTest redis;
  EventLoop loop;
  const std::string bytes("a\0\r\n\xff", 5);
  const Results results = query(
      loop, redis.by_port(), {{"SET", "k", bytes}, {"GET", "k"}, {"SET", "e", ""}, {"GET", "e"}});
  EXPECT_EQ(results.at(1).reply, Reply::bulk(bytes));
  EXPECT_EQ(results.at(3).reply, Reply::bulk(""));
}

Task<void> pipeline(Env& env, Endpoint endpoint, Commands commands, Results& results) {
  const auto client = env.connect(endpoint, Role::commands);
  const Instant deadline = env.now() + kLongTimeout;
  results = co_await Pipeline(*client, std::move(commands), deadline, LateReply());
}

TEST(Connection, PipelineRepliesArriveInOrder) {
  RedisUnderTest redis;
  EventLoop loop;
  Commands commands;
  for (int i = 0; i < 1000; ++i) commands.push_back({"INCR", "n"});
  Results results;
  loop.run(pipeline(loop, redis.by_port(), std::move(commands), results));
  ASSERT_EQ(results.size(), 1000u);
  for (int i = 0; i < 1000; ++i)
    EXPECT_TRUE(results[static_cast<std::size_t>(i)].reply.is_integer(i + 1));
}

TEST(Connection, CoroutinesShareOneConnectionAndGetTheirOwnReplies) {
  RedisUnderTest redis;
  EventLoop loop;
  std::vector<Results> results(100);
  for (std::size_t i = 0; i < results.size(); ++i) {
    const std::string key = "k" + std::to_string(i);
    const Commands commands = {{"SET", key, key}, {"GET", key}};
    loop.spawn(call_sequentially(loop, redis.by_port(), commands, kLongTimeout, results[i]),
               ThreadRole::caller);
  }
  loop.run();
  for (std::size_t i = 0; i < results.size(); ++i) {
    EXPECT_EQ(results[i].at(1).reply, Reply::bulk("k" + std::to_string(i)));
  }
  EXPECT_EQ(loop.connect(redis.by_port(), Role::commands)->generation(), 1u);
}

TEST(Connection, ExclusiveConnectionsAreFreshAndTheCommandConnectionIsShared) {
  EventLoop loop;
  const Endpoint nowhere{"n1", "127.0.0.1", 1};
  EXPECT_EQ(loop.connect(nowhere, Role::commands), loop.connect(nowhere, Role::commands));
  EXPECT_NE(loop.connect(nowhere, Role::commands), loop.connect(nowhere, Role::subscriber));
  EXPECT_NE(loop.connect(nowhere, Role::exclusive), loop.connect(nowhere, Role::exclusive));
  EXPECT_NE(loop.connect(nowhere, Role::subscriber), loop.connect(nowhere, Role::subscriber));
}

TEST(Connection, CallOnRefusedConnectionTimesOutAsNotExecuted) {
  EventLoop loop;
  const Instant before = loop.now();
  const Results results = query(loop, {"n1", "127.0.0.1", test::free_port()}, {{"PING"}}, kShort);
  EXPECT_GE(loop.now() - before, kShort);
  EXPECT_EQ(results.at(0).status, ExecutionStatus::not_executed);
  EXPECT_NE(results.at(0).reply.text.find("refused"), std::string::npos) << results[0].reply.text;
}

Task<void> lose_one_sent_and_reconnect(Env& env, RedisUnderTest& redis, Results& results) {
  const auto client = env.connect(redis.by_port(), Role::commands);
  co_await send_command(env, *client, "PING");
  redis.freeze();
  env.spawn(kill_after(env, redis, kShort), ThreadRole::caller);
  CallResult lost = co_await send_command(env, *client, "SET k v");
  results.push_back(std::move(lost));
  Command ping = {"PING"};
  CallResult down = co_await Call(*client, std::move(ping), env.now() + kShort);
  results.push_back(std::move(down));
  redis.start();
  CallResult again = co_await send_command(env, *client, "GET k");
  results.push_back(std::move(again));
}

TEST(Connection, ServerCrashMarksSentCommandMaybeExecutedAndReconnects) {
  RedisUnderTest redis;
  EventLoop loop;
  Results results;
  loop.run(lose_one_sent_and_reconnect(loop, redis, results));
  EXPECT_EQ(results.at(0).status, ExecutionStatus::maybe_executed) << results[0].reply.text;
  EXPECT_EQ(results.at(1).status, ExecutionStatus::not_executed) << results[1].reply.text;
  EXPECT_TRUE(results.at(2).answered() && results.at(2).reply.is_nil());
  EXPECT_EQ(loop.connect(redis.by_port(), Role::commands)->generation(), 2u);
}

// Sends more than the socket buffers hold, so the last commands cannot have been written.
Task<void> fill_a_frozen_server(Env& env, RedisUnderTest& redis, Results& results) {
  const auto client = env.connect(redis.by_port(), Role::commands);
  co_await send_command(env, *client, "PING");
  redis.freeze();
  const std::string megabyte(1 << 20, 'x');
  Commands commands;
  for (int i = 0; i < 32; ++i) commands.push_back({"SET", std::to_string(i), megabyte});
  env.spawn(kill_after(env, redis, kShort), ThreadRole::caller);
  // The deadline must not fire. Under a sanitizer, just encoding the commands takes seconds.
  const Instant deadline = env.now() + 12 * kLongTimeout;
  results = co_await Pipeline(*client, std::move(commands), deadline, LateReply());
}

// Writes a command before the loop has noticed that the server is dead.
Task<void> call_dead_server(Env& env, RedisUnderTest& redis, Results& results) {
  const auto client = env.connect(redis.by_socket(), Role::commands);
  co_await send_command(env, *client, "PING");
  redis.kill_hard();
  Command set = {"SET", "k", "v"};
  CallResult result = co_await Call(*client, std::move(set), env.now() + kShort);
  results.push_back(std::move(result));
}

TEST(Connection, FailedWriteMarksCommandNotExecuted) {
  RedisUnderTest redis;
  EventLoop loop;
  Results results;
  loop.run(call_dead_server(loop, redis, results));
  EXPECT_EQ(results.at(0).status, ExecutionStatus::not_executed) << results[0].reply.text;
}

TEST(Connection, UnwrittenCommandsAreNotExecutedWhenConnectionBreaks) {
  RedisUnderTest redis;
  EventLoop loop;
  Results results;
  loop.run(fill_a_frozen_server(loop, redis, results));
  ASSERT_EQ(results.size(), 32u);
  EXPECT_EQ(results.front().status, ExecutionStatus::maybe_executed);
  EXPECT_EQ(results.back().status, ExecutionStatus::not_executed);
}

Task<void> ping(Env& env, RedisClient& client, CallResult& result) {
  result = co_await send_command(env, client, "PING");
}

// A broken server that sends two replies to every request.
class DoubleReplyServer {
 public:
  DoubleReplyServer() {
    sockaddr_in any{};
    any.sin_family = AF_INET;
    any.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof any;
    auto* const address = reinterpret_cast<sockaddr*>(&any);
    if (bind(listener_, address, size) != 0 || listen(listener_, 5) != 0 ||
        getsockname(listener_, address, &size) != 0) {
      throw std::system_error(errno, std::generic_category(), "listen");
    }
    port_ = ntohs(any.sin_port);
    thread_ = std::thread([this] { serve(); });
  }
  ~DoubleReplyServer() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }
  Endpoint endpoint() const { return {"n1", "127.0.0.1", port_}; }

 private:
  void serve() const {
    for (int client = 0; (client = accept(listener_, nullptr, nullptr)) >= 0; close(client)) {
      std::array<char, 1000> question;
      constexpr std::string_view kAnswers = "+OK\r\n+OK\r\n";
      while (read(client, question.data(), question.size()) > 0) {
        if (send(client, kAnswers.data(), kAnswers.size(), MSG_NOSIGNAL) < 0) break;
      }
    }
  }
  int listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::uint16_t port_ = 0;
  std::thread thread_;
};

Task<void> call_twice(Env& env, Endpoint endpoint, Results& results, std::uint64_t& connections) {
  const auto client = env.connect(endpoint, Role::commands);
  for (int i = 0; i < 2; ++i) {
    CallResult result = co_await send_command(env, *client, "SET k v");
    results.push_back(std::move(result));
    co_await Sleep(env, env.now() + kShort);
  }
  connections = client->generation();
  client->close();
}

TEST(Connection, ReconnectsAfterUnsolicitedReply) {
  const DoubleReplyServer server;
  EventLoop loop;
  Results results;
  std::uint64_t connections = 0;
  loop.run(call_twice(loop, server.endpoint(), results, connections));
  ASSERT_EQ(results.size(), 2u);
  EXPECT_TRUE(results[0].reply.is_ok());
  EXPECT_TRUE(results[1].reply.is_ok());
  EXPECT_GE(connections, 2u);
}

TEST(Connection, ClosedConnectionSendsNothingAndIsReplaced) {
  RedisUnderTest redis;
  EventLoop loop;
  query(loop, redis.by_port(), {{"PING"}});
  const auto closed = loop.connect(redis.by_port(), Role::commands);
  closed->close();
  CallResult result;
  loop.run(ping(loop, *closed, result));
  EXPECT_EQ(result.status, ExecutionStatus::not_executed);
  EXPECT_TRUE(query(loop, redis.by_port(), {{"PING"}}).at(0).answered());
}

TEST(Connection, ReplyToAbandonedCallIsDiscarded) {
  RedisUnderTest redis;
  EventLoop loop;
  query(loop, redis.by_port(), {{"PING"}});
  const auto client = loop.connect(redis.by_port(), Role::commands);
  redis.freeze();
  {
    Call call(*client, Command({"INCR", "n"}), loop.now() + kLongTimeout);
    call.await_suspend(std::noop_coroutine());
  }
  redis.thaw();
  EXPECT_TRUE(query(loop, redis.by_port(), {{"INCR", "n"}}).at(0).reply.is_integer(2));
}

Task<void> set_key(Env& env, std::shared_ptr<RedisClient> client) {
  co_await send_command(env, *client, "SET k v");
}

Task<void> submit_and_pass(Env& env, Endpoint endpoint) {
  const auto client = env.connect(endpoint, Role::commands);
  co_await send_command(env, *client, "PING");
  env.spawn(set_key(env, client), ThreadRole::caller);
  const Instant now = env.now();
  co_await Sleep(env, now);  // Lets the spawned task submit its command in this iteration.
  co_await HitFailpoint(env, Failpoint::acquire_sent);
}

TEST(Connection, SubmittedCommandsAreFlushedBeforeFailpoint) {
  RedisUnderTest redis;
  EventLoop loop;
  bool executed = false;
  loop.on_failpoint([&](Failpoint) {
    EventLoop other;  // `loop` is blocked in this hook.
    for (int i = 0; i < 2000 && !executed; ++i) {
      Results results;
      const Commands get = {{"GET", "k"}};
      other.run(call_sequentially(other, redis.by_port(), get, kLongTimeout, results));
      executed = results.at(0).reply == Reply::bulk("v");
    }
    return true;
  });
  loop.run(submit_and_pass(loop, redis.by_port()));
  EXPECT_TRUE(executed);
}

}  // namespace
}  // namespace holdfast
