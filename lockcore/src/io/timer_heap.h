// TimerHeap is a min-heap of timers, ordered by time and then by insertion. Each timer's owner
// holds a handle in which the heap stores the timer's position, so cancellation takes O(log n).
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <holdfast/time.h>

namespace holdfast::detail {

// A callback for the loop. If `run` is false, the event is being discarded and must only clean up.
struct Event {
  void (*fire)(void* object, bool run) = nullptr;
  void* object = nullptr;
};

class TimerHeap {
 public:
  // Adds a timer. `handle` is nonzero while the timer is pending. Both `handle` and the event's
  // object must stay valid during that time.
  void push(Instant at, Event event, std::uint64_t& handle) {
    entries_.push_back({at, ++sequence_, event, &handle});
    sift_up(entries_.size() - 1);
  }
  // Cancels a timer. Does nothing if the timer is not pending.
  void remove(std::uint64_t& handle) noexcept {
    if (handle == 0) return;
    const auto hole = static_cast<std::size_t>(std::exchange(handle, 0) - 1);
    const Entry last = entries_.back();
    entries_.pop_back();
    if (hole == entries_.size()) return;
    put(hole, last);
    sift_up(hole);
    sift_down(static_cast<std::size_t>(*last.handle - 1));
  }
  Event pop() noexcept {
    const Event event = entries_.front().event;
    remove(*entries_.front().handle);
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
    std::uint64_t* handle;
    bool before(const Entry& other) const noexcept {
      return at != other.at ? at < other.at : sequence < other.sequence;
    }
  };
  void put(std::size_t index, const Entry& entry) noexcept {
    entries_[index] = entry;
    *entry.handle = index + 1;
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
