// Helpers for tests of the lock library against a real redis-server.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <holdfast/async_client.h>
#include <holdfast/event_loop.h>

#include "tests/lockcore/io/redis_under_test.h"

namespace holdfast::test {

inline Task<void> send_command(Env& env, Endpoint endpoint, Command command, Reply& reply) {
  const auto client = env.connect(endpoint, Role::commands);
  const Instant deadline = env.now() + std::chrono::seconds(10);
  CallResult result = co_await Call(*client, std::move(command), deadline);
  reply = std::move(result.reply);
}

// Runs `command` on a new connection and returns the reply.
inline Reply query(const RedisUnderTest& redis, Command command) {
  EventLoop loop;
  Reply reply;
  loop.run(send_command(loop, redis.by_port(), std::move(command), reply));
  return reply;
}

// Returns options whose request timeout is long enough for sanitizer builds and busy hosts.
inline LockOptions relaxed_options() {
  LockOptions options;
  options.request_timeout = std::chrono::seconds(5);
  options.retry = std::chrono::milliseconds(2);
  return options;
}

// Keeps a client from warning that a test's server has only just started.
inline constexpr DeploymentOptions kNewServers{.wait_after_restart = false};

inline bool becomes_true(const std::function<bool()>& condition,
                         Duration timeout = std::chrono::seconds(20)) {
  const auto give_up = std::chrono::steady_clock::now() + timeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > give_up) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return true;
}

struct IgnoreEvents final : Observer {
  void on_event(const LockEvent& /*event*/) override {}
};

// A RedisUnderTest whose constructor waits until the server replies.
class LiveServer : public RedisUnderTest {
 public:
  explicit LiveServer(std::vector<std::string> more = {}) : RedisUnderTest(std::move(more)) {
    query(*this, {"PING"});
  }
};

}  // namespace holdfast::test
