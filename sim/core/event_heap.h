// The priority queue of pending events: a 4-ary min-heap of 16-byte keys. Four siblings fill one
// cache line, so each level of a sift-down costs one cache line and three comparisons.
#pragma once

#include <cstddef>
#include <memory>
#include <new>

#include "sim/core/wide_integer.h"

namespace holdfast::sim {

// The high 64 bits hold the time. The low 64 bits hold the tie-breakers and the event's slot.
using EventKey = Unsigned128;

class EventHeap {
 public:
  bool empty() const { return end_ == kRoot; }
  std::size_t size() const { return end_ - kRoot; }
  void clear() {
    while (end_ > kRoot) keys_[--end_] = kNone;
  }

  EventKey top() const { return keys_[kRoot]; }  // The heap must not be empty.

  void push(EventKey key) {
    if (end_ == capacity_) grow();
    std::size_t hole = end_++;
    while (hole != kRoot) {
      const std::size_t parent = hole / 4 + 2;
      if (keys_[parent] < key) break;
      keys_[hole] = keys_[parent];
      hole = parent;
    }
    keys_[hole] = key;
  }

  // Does the same as pop() followed by push(key), with a single sift.
  void replace_top(EventKey key) { sift_down(kRoot, key); }

  void pop() {
    const EventKey last = keys_[--end_];
    keys_[end_] = kNone;
    if (end_ != kRoot) sift_down(kRoot, last);
  }

  template <class Predicate>
  void remove_if(Predicate is_removed) {
    std::size_t kept = kRoot;
    for (std::size_t index = kRoot; index < end_; ++index) {
      if (!is_removed(keys_[index])) keys_[kept++] = keys_[index];
    }
    while (end_ > kept) keys_[--end_] = kNone;
    if (size() < 2) return;
    for (std::size_t index = (end_ - 1) / 4 + 3; index-- > kRoot;) sift_down(index, keys_[index]);
  }

 private:
  // With the root at index 3, the children of i start at 4(i-2), on a cache line boundary.
  static constexpr std::size_t kRoot = 3;
  static constexpr std::size_t kCacheLine = 64;
  static constexpr EventKey kNone = ~EventKey{0};  // Pads unused entries; sorts after every key.

  struct Release {
    void operator()(EventKey* keys) const { ::operator delete(keys, std::align_val_t(kCacheLine)); }
  };

  void sift_down(std::size_t hole, EventKey key) {
    EventKey* const keys = keys_.get();
    const std::size_t end = end_;
    for (;;) {
      const std::size_t first = 4 * (hole - 2);
      if (first >= end) break;
      // Select the smallest sibling without branches, which the CPU could not predict.
      const std::size_t left = first + std::size_t{keys[first + 1] < keys[first]};
      const std::size_t right = first + 2 + std::size_t{keys[first + 3] < keys[first + 2]};
      const std::size_t least =
          left ^ ((left ^ right) & (0 - std::size_t{keys[right] < keys[left]}));
      if (key < keys[least]) break;
      keys[hole] = keys[least];
      hole = least;
    }
    keys[hole] = key;
  }

  void grow();

  std::unique_ptr<EventKey[], Release> keys_;
  std::size_t capacity_ = kRoot;  // A multiple of 4 after the first allocation.
  std::size_t end_ = kRoot;
};

}  // namespace holdfast::sim
