// Tests the ordering and cancellation of timers.
#include "lockcore/src/io/timer_heap.h"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <random>
#include <set>
#include <vector>

namespace holdfast::detail {
namespace {

struct Item {
  int number = 0;
  std::uint64_t place = 0;
};

Instant at(int microseconds) { return Instant(std::chrono::microseconds(microseconds)); }
int number_of(Event event) { return static_cast<Item*>(event.object)->number; }

TEST(TimerHeap, EqualTimesPopInInsertionOrder) {
  TimerHeap heap;
  std::array<Item, 50> items;
  for (int i = 0; i < 50; ++i) {
    items[static_cast<std::size_t>(i)].number = i;
    heap.push(at(7), {nullptr, &items[static_cast<std::size_t>(i)]},
              items[static_cast<std::size_t>(i)].place);
  }
  for (int i = 0; i < 50; ++i) EXPECT_EQ(number_of(heap.pop()), i);
  EXPECT_TRUE(heap.empty());
  EXPECT_EQ(heap.earliest(), Instant::max());
}

TEST(TimerHeap, StaysOrderedAfterRandomRemovals) {
  std::mt19937 random(1);  // NOLINT: the fixed seed is intentional.
  for (int round = 0; round < 200; ++round) {
    TimerHeap heap;
    std::vector<Item> items(64);
    std::set<std::pair<int, int>> pending;  // Pairs of time and insertion number.
    for (int i = 0; i < 64; ++i) {
      auto& item = items[static_cast<std::size_t>(i)];
      item.number = i;
      const int when = static_cast<int>(random() % 20);
      heap.push(at(when), {nullptr, &item}, item.place);
      pending.emplace(when, i);
      if (random() % 3 != 0) continue;
      auto victim = std::next(pending.begin(), static_cast<int>(random() % pending.size()));
      heap.remove(items[static_cast<std::size_t>(victim->second)].place);
      EXPECT_EQ(items[static_cast<std::size_t>(victim->second)].place, 0u);
      pending.erase(victim);
    }
    for (const auto& [when, number] : pending) {
      ASSERT_EQ(heap.earliest(), at(when));
      ASSERT_EQ(number_of(heap.pop()), number);
    }
    EXPECT_TRUE(heap.empty());
  }
}

TEST(TimerHeap, RemovingInactiveTimerDoesNothing) {
  TimerHeap heap;
  Item item;
  heap.remove(item.place);
  heap.push(at(1), {nullptr, &item}, item.place);
  heap.pop();
  EXPECT_EQ(item.place, 0u);
  heap.remove(item.place);
  EXPECT_TRUE(heap.empty());
}

}  // namespace
}  // namespace holdfast::detail
