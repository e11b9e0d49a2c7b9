#include <gtest/gtest.h>
#include <malloc.h>

#include <array>
#include <cstddef>
#include <thread>

#include <holdfast/detail/frame_pool.h>

namespace holdfast::detail {
namespace {

// Allocates 40 kB and frees it on a short-lived thread.
void free_on_another_thread() {
  constexpr std::size_t kBytes = 2000;
  std::array<void*, 20> blocks{};
  for (void*& block : blocks) block = FramePool::allocate(kBytes);
  std::thread([&blocks] {
    for (void* block : blocks) FramePool::deallocate(block, kBytes);
  }).join();
}

TEST(FramePool, ThreadThatOnlyFreesDoesNotLeak) {
  free_on_another_thread();
  const std::size_t before = mallinfo2().uordblks;
  for (int thread = 0; thread < 100; ++thread) free_on_another_thread();
  EXPECT_LT(mallinfo2().uordblks, before + 400'000);  // A leak would add 4 MB.
}

}  // namespace
}  // namespace holdfast::detail
