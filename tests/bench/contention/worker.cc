// One process of the contention benchmark. run.py describes the arguments and the output.
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include <holdfast/lock.h>

namespace {

using Seconds = std::chrono::duration<double>;

double now() { return Seconds(std::chrono::steady_clock::now().time_since_epoch()).count(); }
void sleep_seconds(double seconds) { std::this_thread::sleep_for(Seconds(seconds)); }

}  // namespace

int main(int count, char** arguments) {
  if (count != 7) return 2;
  holdfast::Client client({.nodes = {std::string("127.0.0.1:") + arguments[1]}});
  const double work = std::stod(arguments[3]), rest = std::stod(arguments[4]);
  const double start = std::stod(arguments[5]), end = std::stod(arguments[6]);

  const auto compete = [&](int thread) {
    holdfast::Lock lock(client, "job");
    sleep_seconds(start - now());
    while (now() < end) {
      const double asked = now();
      lock.lock();
      const double granted = now();
      if (granted < end) sleep_seconds(work);
      const double done = now();
      lock.unlock();
      std::printf("%d %f %f %f\n", thread, asked, granted, done);
      sleep_seconds(rest);
    }
  };
  std::vector<std::jthread> threads;
  for (int thread = 0; thread < std::stoi(arguments[2]); ++thread)
    threads.emplace_back(compete, thread);
}
