// Usage: worker ADDRESS NAME. Takes a lock 200 times, and prints a line when it enters and leaves.
// It must compile with every version of the library since 0.9.0.
#include <chrono>
#include <cstdio>
#include <mutex>
#include <thread>

#include <holdfast/lock.h>

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  holdfast::Client client({.nodes = {argv[1]}});
  // Without the wake-ups of the other version, a waiter would sleep for the retry interval.
  holdfast::Lock lock(client, "job", {.retry = std::chrono::seconds(1), .fencing = true});
  for (int i = 0; i < 200; ++i) {
    const std::scoped_lock guard(lock);
    std::printf("enter %s %lld\n", argv[2], static_cast<long long>(lock.fencing_token()));
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
    std::printf("leave %s\n", argv[2]);
  }
}
