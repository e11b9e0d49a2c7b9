#include <gtest/gtest.h>

#include <vector>

#include <holdfast/scope.h>

#include "tests/lockcore/manual_env.h"

namespace holdfast {
namespace {

using test::ManualEnv;
using test::milliseconds;

Task<void> note(std::vector<int>& notes, int number) {
  notes.push_back(number);
  co_return;
}

Task<void> spawn_and_note(Env& env, std::vector<int>& notes) {
  env.spawn(note(notes, 2), ThreadRole::caller);
  notes.push_back(1);
  co_return;
}

Task<void> note_thread(ManualEnv& env, std::vector<ThreadRole>& threads) {
  threads.push_back(env.thread());
  const Instant until = env.now() + milliseconds(1);
  co_await Sleep(env, until);
  threads.push_back(env.thread());
}

Task<void> sleep_for_ever(Env& env, std::shared_ptr<int> held) {
  for (;;) {
    const Instant until = env.now() + milliseconds(1);
    co_await Sleep(env, until);
    ++*held;
  }
}

TEST(Scope, StartsTaskAfterSpawnerSuspends) {
  ManualEnv env;
  std::vector<int> notes;
  env.spawn(spawn_and_note(env, notes), ThreadRole::caller);
  EXPECT_TRUE(notes.empty());
  env.settle();
  EXPECT_EQ(notes, (std::vector<int>{1, 2}));
}

TEST(Scope, FreesARootThatHasReturned) {
  ManualEnv env;
  std::vector<int> notes;
  for (int number = 0; number < 3; ++number) env.spawn(note(notes, number), ThreadRole::caller);
  EXPECT_EQ(env.scope().size(), 3u);
  env.settle();
  EXPECT_EQ(env.scope().size(), 0u);
  EXPECT_EQ(notes, (std::vector<int>{0, 1, 2}));
}

TEST(Scope, RunsTaskOnRequestedThread) {
  ManualEnv env;
  std::vector<ThreadRole> threads;
  env.run_in(ThreadRole::caller);
  env.spawn(note_thread(env, threads), ThreadRole::watchdog);
  env.run_until(test::at(milliseconds(2)));
  EXPECT_EQ(threads, (std::vector<ThreadRole>{ThreadRole::watchdog, ThreadRole::watchdog}));
}

TEST(Scope, ClearDestroysStartedAndUnstartedRoots) {
  ManualEnv env;
  auto held = std::make_shared<int>(0);
  env.spawn(sleep_for_ever(env, held), ThreadRole::caller);
  env.run_until(test::at(milliseconds(3)));
  env.spawn(sleep_for_ever(env, held), ThreadRole::watchdog);
  EXPECT_EQ(held.use_count(), 3);
  env.scope().clear();
  EXPECT_EQ(held.use_count(), 1);
  EXPECT_EQ(env.pending_timers(), 0u);
  const int before = *held;
  env.run_until(test::at(milliseconds(9)));
  EXPECT_EQ(*held, before);
}

TEST(Scope, IsUsableAgainAfterClear) {
  ManualEnv env;
  env.spawn(sleep_for_ever(env, std::make_shared<int>(0)), ThreadRole::caller);
  env.settle();
  env.scope().clear();
  std::vector<int> notes;
  env.spawn(note(notes, 7), ThreadRole::caller);
  env.settle();
  EXPECT_EQ(notes, std::vector<int>{7});
}

}  // namespace
}  // namespace holdfast
