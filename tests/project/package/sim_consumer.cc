// Uses the installed simulator, including its Lua interpreter and the blocking Lock.
#include <chrono>

#include <holdfast/lock.h>

#include "sim/fake_redis.h"
#include "sim/world.h"

int main() {
  holdfast::sim::FakeRedis redis;
  redis.call({"EVAL", "redis.call('SET', KEYS[1], 'A', 'PX', 1000) error('stop')", "1", "lock"});
  if (redis.call({"GET", "lock"}).text != "A") return 1;
  holdfast::Client client = redis.make_client();
  holdfast::Lock lock(client, "lock");
  return !lock.try_lock() && lock.try_lock_for(std::chrono::seconds(2)) ? 0 : 1;
}
