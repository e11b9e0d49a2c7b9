// Tests races during the startup and shutdown of SharedLoop.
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

// The loop is closed after a task was created but before its first step.
TEST(SharedLoop, CloseEndsCallWhoseTaskHasNotStarted) {
  struct Shared {
    SharedLoop driver;
    std::promise<void> beginning;
    std::promise<bool> ended;
  };
  // Shared with the detached caller, which outlives the test if it hangs.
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
  ASSERT_EQ(ended.wait_for(5s), std::future_status::ready) << "the caller was never woken";
  ended.get();  // Either result is valid, depending on which thread was the leader.
}

// Posts a call just as the new background thread finds no work and goes to sleep.
TEST(SharedLoop, CallDuringStartupIsNotMissed) {
  const auto ended = std::make_shared<std::promise<bool>>();
  std::thread([ended] {  // Detached, so that a hang fails the test instead of blocking it.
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
  ASSERT_EQ(result.wait_for(30s), std::future_status::ready) << "a caller was never woken";
  EXPECT_TRUE(result.get());
}

}  // namespace
}  // namespace holdfast::detail
