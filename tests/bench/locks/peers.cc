// Compares Holdfast with other lock libraries at equal concurrency: npm's redlock with 64
// operations in flight, and redis-py's Lock with 8 threads. Rounds alternate to even out noise.
#include <cstdlib>

#include "tests/bench/locks/measure.h"

namespace holdfast::bench {

namespace {

const std::string kScripts = std::string(HOLDFAST_SOURCE_DIR) + "/tests/bench/locks/";

double their_pairs(const std::string& command) {
  const std::string output = output_of(command + " 2>&1");
  char* end = nullptr;
  const double pairs = std::strtod(output.c_str(), &end);
  if (end == output.c_str() || pairs <= 0) throw std::runtime_error(command + ": " + output);
  return pairs;
}

}  // namespace

bool peers() {
  constexpr int kRounds = 3;
  test::LiveServer redis;
  const std::string port = std::to_string(redis.by_port().port);
  const std::string npm_redlock = "bash " + kScripts + "npm_redlock.sh " + port + " 64 1";
  const std::string python_lock =
      "/usr/bin/python3 -B " + kScripts + "python_lock.py " + port + " 8 1";
  double coroutines64 = 0, node = 0, threads8 = 0, python = 0;
  for (int round = 0; round < kRounds; ++round) {
    coroutines64 += coroutine_pairs(redis, 64, 1000) / kRounds;
    node += their_pairs(npm_redlock) / kRounds;
    threads8 += thread_pairs(redis, 8, 2000) / kRounds;
    python += their_pairs(python_lock) / kRounds;
  }
  bool met = report("64 in flight, pairs/s / npm redlock on ioredis", coroutines64 / node,
                    Goal::at_least, 5, text("%.0f pairs/s against %.0f", coroutines64, node));
  met = report("8 threads, pairs/s / python3-redis Lock", threads8 / python, Goal::at_least, 5,
               text("%.0f pairs/s against %.0f", threads8, python)) &&
        met;
  return met;
}

}  // namespace holdfast::bench
