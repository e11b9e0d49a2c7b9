#include "sim/core/kernel.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <holdfast/detail/assert.h>

namespace holdfast::sim {

void Kernel::reset(std::uint64_t seed) {
  heap_.clear();
  // Keep the slot generations, so that an id from the previous run cannot cancel a new event.
  free_ = kNoSlot;
  for (std::size_t slot = slots_.size(); slot-- > 0;) {
    slots_[slot].generation += slots_[slot].generation % 2;
    release_slot(static_cast<std::uint32_t>(slot));
  }
  cancelled_ = 0;
  root_consumed_ = false;
  stopped_ = false;
  ties_ = Random(seed, Purpose::ties);
  now_ = SimTime{};
  hash_ = seed;
  events_ = 0;
  sequence_ = 0;
}

void Kernel::add_slot() {
  const std::size_t count = slots_.size();
  HOLDFAST_CHECK(count < std::size_t{1} << kSlotBits);
  slots_.emplace_back();
  release_slot(static_cast<std::uint32_t>(count));
}

void Kernel::cancel(EventId& id) {
  const EventId cancelled = std::exchange(id, {});
  if (cancelled.generation == 0 || cancelled.slot >= slots_.size()) return;
  Slot& slot = slots_[cancelled.slot];
  if (slot.generation != cancelled.generation) return;
  ++slot.generation;
  ++cancelled_;
  // Most call deadlines are cancelled long before they are due, and would otherwise fill the heap.
  if (cancelled_ > 64 && cancelled_ > heap_.size() / 2) sweep();
}

void Kernel::finish_root() {
  if (root_consumed_) heap_.pop();
  root_consumed_ = false;
}

void Kernel::sweep() {
  finish_root();
  heap_.remove_if([this](EventKey key) {
    const std::uint32_t slot = slot_of(key);
    const bool is_removed = slots_[slot].generation % 2 == 0;
    if (is_removed) release_slot(slot);
    return is_removed;
  });
  cancelled_ = 0;
}

void Kernel::run_one(EventKey key) {
  const std::uint32_t slot = slot_of(key);
  const Action action = slots_[slot].action;
  ++slots_[slot].generation;
  release_slot(slot);
  now_ = time_of(key);
  ++events_;
  mix(static_cast<std::uint64_t>(key >> 64));
  const auto tie = static_cast<std::uint64_t>(key) >> (64 - kTieBits);
  mix(tie << 32 | action.kind);
  root_consumed_ = true;
  action.run(action.self, action.argument);
  finish_root();
}

Kernel::End Kernel::run(SimTime until, std::uint64_t budget) {
  stopped_ = false;
  for (std::uint64_t ran = 0; !heap_.empty();) {
    const EventKey key = heap_.top();
    const std::uint32_t slot = slot_of(key);
    if (slots_[slot].generation % 2 == 0) {
      heap_.pop();
      release_slot(slot);
      --cancelled_;
      continue;
    }
    if (time_of(key) > until) {
      now_ = std::max(now_, until);
      return End::until;
    }
    if (ran == budget) return End::out_of_budget;
    ++ran;
    run_one(key);
    if (stopped_) return End::stopped;
  }
  return End::idle;
}

void Kernel::advance(SimTime until) {
  run(until, std::numeric_limits<std::uint64_t>::max());
  now_ = std::max(now_, until);
}

}  // namespace holdfast::sim
