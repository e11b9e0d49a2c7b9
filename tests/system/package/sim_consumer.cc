// Uses the installed simulator, including its Lua interpreter.
#include <chrono>

#include "sim/fake_redis.h"
#include "sim/world.h"

int main() {
  holdfast::sim::FakeRedis redis;
  redis.call({"EVAL", "redis.call('SET', KEYS[1], 'A', 'PX', 1000) error('stop')", "1", "lock"});
  if (redis.call({"GET", "lock"}).text != "A") return 1;
  redis.advance(std::chrono::seconds(2));
  return redis.call({"GET", "lock"}).is_nil() ? 0 : 1;
}
