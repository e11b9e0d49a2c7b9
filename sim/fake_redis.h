// An in-process simulated Redis for unit tests. It uses no socket and never sleeps: time passes
// only when the test advances it. sim/README.md lists the supported features.
//
//   FakeRedis redis;
//   redis.call({"SET", "session:7", "ada", "PX", "1000"});
//   redis.advance(2s);
//   EXPECT_TRUE(redis.call({"GET", "session:7"}).is_nil());
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>

#include "sim/redis/server.h"

namespace holdfast::sim {

class FakeRedis {
 public:
  static constexpr std::string_view kName = "redis";  // Connect with Endpoint{kName}.

  explicit FakeRedis(RedisVersion version = RedisVersion::redis_7_0);
  explicit FakeRedis(const ServerOptions& options);  // Its `name` and `node` are replaced.
  ~FakeRedis();
  FakeRedis(const FakeRedis&) = delete;
  FakeRedis& operator=(const FakeRedis&) = delete;

  // Sends a command on a shared connection and returns the reply. Time passes only while the
  // command blocks. Returns an error reply if none arrives within one simulated minute, for example
  // because the server is crashed or paused.
  Reply call(Command command);

  // Return the environment and the connection for code that uses the lock library's interfaces.
  Env& env();
  std::shared_ptr<RedisClient> client();
  // Runs a coroutine to completion, advancing time whenever it waits. Throws std::logic_error if
  // the coroutine cannot finish.
  template <class T>
  T run(Task<T> task) {
    std::optional<T> result;
    spawn(store_result(std::move(task), result));
    run_until([&result] { return result.has_value(); });
    return std::move(*result);
  }
  void run(Task<void> task);

  // Advances time. Expiries, timers and deadlines in the interval fire in order.
  void advance(Duration by);

  // Returns the server, for injecting faults such as pause(), crash() or step_wall().
  RedisServer& server();

 private:
  template <class T>
  static Task<void> store_result(Task<T> task, std::optional<T>& result) {
    result = co_await std::move(task);
  }
  void spawn(Task<void> task);
  void run_until(const std::function<bool()>& done);

  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast::sim
