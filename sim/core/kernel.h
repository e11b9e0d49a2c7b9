// The discrete-event scheduler. Events are ordered by time, then by a seeded random tie-breaker,
// then by sequence number. A running hash of the executed events is the run's fingerprint. It is
// the same for every compiler, optimisation level and number of workers.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/core/event_heap.h"
#include "sim/core/random.h"
#include "sim/core/sim_time.h"

namespace holdfast::sim {

// An event callback. `kind` is hashed into the fingerprint, so it must never be an address.
struct Action {
  void (*run)(void* self, std::uint64_t argument) = nullptr;
  void* self = nullptr;
  std::uint64_t argument = 0;
  std::uint32_t kind = 0;
};

// A handle to a pending event. It becomes stale once the event has run or been cancelled.
struct EventId {
  std::uint32_t slot = 0;
  std::uint32_t generation = 0;  // 0 means no event.
  explicit operator bool() const { return generation != 0; }
};

class MessageLog;

class Kernel {
 public:
  // If a log is set, the network and replication record their messages in it.
  void set_message_log(MessageLog* log) { message_log_ = log; }
  MessageLog* message_log() const { return message_log_; }

  // Drops all events and returns to time zero, keeping the memory. Do not call it from an event.
  void reset(std::uint64_t seed);

  SimTime now() const { return now_; }
  // Schedules `action` at `time`, or now if `time` has passed. Aborts above 2^22 pending events.
  EventId at(SimTime time, Action action) {
    const std::uint32_t slot = take_slot();
    Slot& taken = slots_[slot];
    taken.action = action;
    const EventKey key = make_key(time < now_ ? now_ : time, slot);
    if (root_consumed_) {
      root_consumed_ = false;
      heap_.replace_top(key);
    } else {
      heap_.push(key);
    }
    return {slot, taken.generation};
  }
  EventId after(Duration delay, Action action) { return at(now_ + delay, action); }
  void cancel(EventId& id);  // Cancels the event if it is still pending, and clears `id`.

  // Runs events up to and including time `until`. Returns early if none is left, stop() is called,
  // or `budget` events have run. If the result is End::until, now() has advanced to `until`.
  enum class End : std::uint8_t { idle, until, stopped, out_of_budget };
  End run(SimTime until, std::uint64_t budget);
  void stop() { stopped_ = true; }  // Makes run() return after the current event.
  // Runs the events up to `until`, and advances now() to `until` even if no event is pending.
  void advance(SimTime until);
  // Returns the time of the next event, which may be a cancelled one. Do not call it from an event.
  std::optional<SimTime> next() const {
    if (heap_.empty()) return std::nullopt;
    return time_of(heap_.top());
  }

  std::uint64_t fingerprint() const { return hash_; }
  std::uint64_t events() const { return events_; }  // Counts the events run since reset().
  std::size_t pending() const { return heap_.size() - cancelled_ - (root_consumed_ ? 1 : 0); }
  // Hashes `value` into the fingerprint. The value must be the same in every replay.
  void mix(std::uint64_t value) {
    hash_ = (hash_ ^ value) * 0x9E3779B97F4A7C15;
    hash_ ^= hash_ >> 32;
  }

 private:
  // The layout of the low 64 bits of an EventKey, from the most significant bit.
  static constexpr unsigned kTieBits = 16, kSequenceBits = 26, kSlotBits = 22;
  static_assert(kTieBits + kSequenceBits + kSlotBits == 64);

  struct Slot {
    Action action;
    // Odd while the event is pending. It is incremented afterwards, which makes old ids stale.
    std::uint32_t generation = 0;
    std::uint32_t next_free = 0;
  };
  static constexpr std::uint32_t kNoSlot = ~std::uint32_t{0};

  std::uint32_t take_slot() {
    if (free_ == kNoSlot) add_slot();
    const std::uint32_t slot = free_;
    free_ = slots_[slot].next_free;
    ++slots_[slot].generation;
    return slot;
  }
  void release_slot(std::uint32_t slot) {
    slots_[slot].next_free = free_;
    free_ = slot;
  }
  EventKey make_key(SimTime time, std::uint32_t slot) {
    const std::uint64_t tie = ties_.next() >> (64 - kTieBits);
    const std::uint64_t sequence = sequence_++ & ((std::uint64_t{1} << kSequenceBits) - 1);
    const auto nanos = static_cast<std::uint64_t>(time.time_since_epoch().count());
    return EventKey{nanos} << 64 | tie << (64 - kTieBits) | sequence << kSlotBits | slot;
  }
  static std::uint32_t slot_of(EventKey key) {
    return static_cast<std::uint32_t>(key) & ((std::uint32_t{1} << kSlotBits) - 1);
  }
  static SimTime time_of(EventKey key) {
    return SimTime(Duration(static_cast<std::int64_t>(key >> 64)));
  }
  void add_slot();
  void finish_root();
  void sweep();
  void run_one(EventKey key);

  EventHeap heap_;  // Cancelled events remain until they reach the top or sweep() runs.
  std::vector<Slot> slots_;
  std::uint32_t free_ = kNoSlot;
  std::uint32_t cancelled_ = 0;  // The number of cancelled events still in heap_.
  bool root_consumed_ = false;   // The top of heap_ is the running event, so at() may replace it.
  bool stopped_ = false;
  Random ties_;
  SimTime now_{};
  std::uint64_t hash_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t sequence_ = 0;
  MessageLog* message_log_ = nullptr;
};

}  // namespace holdfast::sim
