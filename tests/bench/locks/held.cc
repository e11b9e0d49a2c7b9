// Measures the CPU time, memory and round trips needed to keep 10,000 locks renewed.
#include <malloc.h>
#include <sys/resource.h>

#include <cmath>
#include <thread>

#include <holdfast/lock.h>

#include "tests/bench/locks/measure.h"

namespace holdfast::bench {

namespace {

struct Counting final : Observer {
  void on_event(const LockEvent& event) override {
    if (event.kind == LockEvent::Kind::renewed) ++renewed;
    if (event.kind == LockEvent::Kind::lost) ++lost;
  }
  std::atomic<int> renewed = 0;
  std::atomic<int> lost = 0;
};

double cpu_seconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

// Returns the server's number of socket reads, which approximates the number of round trips.
double reads_of(test::LiveServer& redis) {
  const Reply stats = test::query(redis, {"INFO", "stats"});
  const std::string field = "total_reads_processed:";
  const std::size_t at = stats.text.find(field);
  if (at == std::string::npos) throw std::runtime_error("INFO stats has no field " + field);
  return std::stod(stats.text.substr(at + field.size()));
}

}  // namespace

bool held_locks() {
  constexpr int kLocks = 10'000;
  test::LiveServer redis;
  Counting counting;
  Client client({.nodes = {redis.address()}, .observer = &counting});
  const std::size_t before = mallinfo2().uordblks;
  std::vector<std::unique_ptr<Lock>> locks;
  int failures = 0;
  for (int i = 0; i < kLocks; ++i) {
    locks.push_back(std::make_unique<Lock>(client, "held/" + std::to_string(i)));
    if (!locks.back()->try_lock()) ++failures;
  }
  const double bytes = static_cast<double>(mallinfo2().uordblks - before) / kLocks;
  std::this_thread::sleep_for(std::chrono::seconds(10));  // Wait for the first renewals.
  const int renewed = counting.renewed;
  const double reads = reads_of(redis);
  const double cpu = cpu_seconds();
  constexpr double kSeconds = 10;
  std::this_thread::sleep_for(std::chrono::duration<double>(kSeconds));
  const double busy = 100 * (cpu_seconds() - cpu) / kSeconds;
  const double rate = (counting.renewed - renewed) / kSeconds;
  const double round_trips = (reads_of(redis) - reads) / kSeconds;
  int held = 0;
  for (const auto& lock : locks) held += lock->held() ? 1 : 0;
  if (failures > 0 || held < kLocks) {
    throw std::runtime_error(text("%d not acquired, %d held", failures, held));
  }
  report("10,000 held locks, TTL 30 s: renewals/s", rate, Goal::none, 0,
         text("%.0f round trips/s, %.1f %% of one core, %.0f bytes/lock, %d lost", round_trips,
              busy, bytes, counting.lost.load()));
  return true;
}

}  // namespace holdfast::bench
