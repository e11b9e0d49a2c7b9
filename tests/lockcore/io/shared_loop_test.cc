// The loop that threads share, at its beginning and its end.
#include "lockcore/src/io/shared_loop.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <thread>

namespace holdfast::detail {
namespace {

using namespace std::chrono_literals;

Task<void> nothing() { co_return; }

// What runs when the driver closes has begun a task that has not taken its first step.
TEST(SharedLoop, ACallWhoseTaskHasNotBegunEndsWithTheDriver) {
  struct Shared {
    SharedLoop driver;
    std::promise<void> beginning;
    std::promise<bool> ended;
  };
  // Also of the caller, which would wait for ever.
  const auto shared = std::make_shared<Shared>();
  std::thread([shared] {
    const bool ran = shared->driver.run([shared] {
      shared->beginning.set_value();
      while (!shared->driver.closed()) std::this_thread::sleep_for(1ms);
      return nothing();
    });
    shared->ended.set_value(ran);
  }).detach();
  shared->beginning.get_future().wait();
  shared->driver.close();
  shared->driver.end();
  auto ended = shared->ended.get_future();
  ASSERT_EQ(ended.wait_for(5s), std::future_status::ready) << "the caller sleeps on";
  ended.get();  // true when the loop's own thread led, which ends its turn first
}

// A call is handed over to the loop's thread while that finds nothing to do and goes to watch. It
// begins so in each driver anew.
TEST(SharedLoop, ACallThatMeetsTheLoopsThreadAtItsBeginningIsNotSleptOver) {
  const auto ended = std::make_shared<std::promise<bool>>();
  std::thread([ended] {  // it would wait for ever
    bool all = true;
    for (int i = 0; i < 1'000; ++i) {
      SharedLoop driver;
      const auto moment = std::chrono::steady_clock::now() + i % 200 * 1us;
      while (std::chrono::steady_clock::now() < moment) {
      }
      all = driver.run(nothing) && all;
      driver.close();
      driver.end();
    }
    ended->set_value(all);
  })
      .detach();
  auto result = ended->get_future();
  ASSERT_EQ(result.wait_for(30s), std::future_status::ready) << "a caller sleeps on";
  EXPECT_TRUE(result.get());
}

}  // namespace
}  // namespace holdfast::detail
