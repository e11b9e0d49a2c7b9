// A RedisUnderTest that answers already, its address as Client takes it, and its own word.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <holdfast/event_loop.h>
#include <holdfast/lock.h>

#include "tests/lockcore/io/redis_under_test.h"

namespace holdfast::test {

inline Task<void> say(Env& env, Endpoint endpoint, Command command, Reply& reply) {
  const auto client = env.connect(endpoint, Role::commands);
  const Instant deadline = env.now() + std::chrono::seconds(10);
  CallResult result = co_await Call(*client, std::move(command), deadline);
  reply = std::move(result.reply);
}

// What the server itself says, on a connection of its own.
inline Reply ask(const RedisUnderTest& redis, Command command) {
  EventLoop loop;
  Reply reply;
  loop.run(say(loop, redis.by_port(), std::move(command), reply));
  return reply;
}

// A node that hangs is what it is; one that is only slow, under a sanitizer, must not fail a test.
inline LockOptions patient() {
  LockOptions options;
  options.request_timeout = std::chrono::seconds(5);
  options.retry = std::chrono::milliseconds(2);
  return options;
}

inline bool becomes_true(const std::function<bool()>& condition,
                         Duration patience = std::chrono::seconds(20)) {
  const auto give_up = std::chrono::steady_clock::now() + patience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > give_up) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return true;
}

class LiveServer : public RedisUnderTest {
 public:
  explicit LiveServer(std::vector<std::string> more = {}) : RedisUnderTest(std::move(more)) {
    ask(*this, {"PING"});
  }
  std::string address() const { return "127.0.0.1:" + std::to_string(by_port().port); }
};

}  // namespace holdfast::test
