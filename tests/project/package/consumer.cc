// Links the blocking API. No server is running, so try_lock() must fail with `unreachable`.
#include <chrono>
#include <cstdio>
#include <string>

#include <holdfast/lock.h>
#include <holdfast/version.h>

static_assert(HOLDFAST_VERSION_NUMBER >= 1000);

int main() {
  holdfast::Client client({.nodes = {"unix:/nowhere/redis.sock"}});
  holdfast::LockOptions options;
  options.request_timeout = std::chrono::milliseconds(20);
  holdfast::Lock lock(client, "consumer", options);
  if (lock.try_lock()) return 1;
  std::printf("holdfast %s: %s\n", HOLDFAST_VERSION, lock.last_text().c_str());
  return lock.last_outcome() == holdfast::AcquireOutcome::unreachable ? 0 : 1;
}
