// TimerHeap: pending timers in the order (instant, sequence). A timer is removed by its place,
// which the heap keeps up to date in the timer's owner; neither allocates. Internal to this folder.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::detail {

// Something to be done on the loop. `run` false: it will not be done, and frees what it owns.
struct Event {
  void (*fire)(void* object, bool run) = nullptr;
  void* object = nullptr;
};

class TimerHeap {
 public:
  // `place` is 0 while the timer is not pending; it and `event`'s object outlive its being so.
  void push(Instant at, Event event, std::uint64_t& place) {
    entries_.push_back({at, ++sequence_, event, &place});
    sift_up(entries_.size() - 1);
  }
  // Forgets a pending timer; harmless when it is not.
  void remove(std::uint64_t& place) noexcept {
    if (place == 0) return;
    const auto hole = static_cast<std::size_t>(std::exchange(place, 0) - 1);
    const Entry last = entries_.back();
    entries_.pop_back();
    if (hole == entries_.size()) return;
    put(hole, last);
    sift_up(hole);
    sift_down(static_cast<std::size_t>(*last.place - 1));
  }
  Event pop() noexcept {
    const Event event = entries_.front().event;
    remove(*entries_.front().place);
    return event;
  }
  bool empty() const noexcept { return entries_.empty(); }
  std::size_t size() const noexcept { return entries_.size(); }
  Instant earliest() const noexcept { return empty() ? Instant::max() : entries_.front().at; }

 private:
  struct Entry {
    Instant at;
    std::uint64_t sequence;
    Event event;
    std::uint64_t* place;
    bool before(const Entry& other) const noexcept {
      return at != other.at ? at < other.at : sequence < other.sequence;
    }
  };
  void put(std::size_t index, const Entry& entry) noexcept {
    entries_[index] = entry;
    *entry.place = index + 1;
  }
  void sift_up(std::size_t index) noexcept {
    const Entry entry = entries_[index];
    while (index > 0 && entry.before(entries_[(index - 1) / 2])) {
      put(index, entries_[(index - 1) / 2]);
      index = (index - 1) / 2;
    }
    put(index, entry);
  }
  void sift_down(std::size_t index) noexcept {
    const Entry entry = entries_[index];
    for (;;) {
      std::size_t child = 2 * index + 1;
      if (child >= entries_.size()) break;
      if (child + 1 < entries_.size() && entries_[child + 1].before(entries_[child])) ++child;
      if (!entries_[child].before(entry)) break;
      put(index, entries_[child]);
      index = child;
    }
    put(index, entry);
  }

  std::vector<Entry> entries_;
  std::uint64_t sequence_ = 0;
};

}  // namespace holdfast::detail
