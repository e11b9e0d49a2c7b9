// Memory that one thread takes and another frees.
#include <gtest/gtest.h>
#include <malloc.h>

#include <array>
#include <cstddef>
#include <thread>

#include <holdfast/detail/frame_pool.h>

namespace holdfast::detail {
namespace {

// Takes forty kilobytes; a thread that does nothing else frees them and ends.
void free_on_another_thread() {
  constexpr std::size_t kBytes = 2000;
  std::array<void*, 20> blocks{};
  for (void*& block : blocks) block = FramePool::take(kBytes);
  std::thread([&blocks] {
    for (void* block : blocks) FramePool::give(block, kBytes);
  }).join();
}

TEST(FramePool, AThreadThatOnlyFreesKeepsNothingBeyondItsEnd) {
  free_on_another_thread();
  const std::size_t before = mallinfo2().uordblks;
  for (int thread = 0; thread < 100; ++thread) free_on_another_thread();
  EXPECT_LT(mallinfo2().uordblks, before + 400'000);  // of four million bytes
}

}  // namespace
}  // namespace holdfast::detail
