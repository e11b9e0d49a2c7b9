// Estimates memory usage and enforces maxmemory.
#pragma once

#include <cstdint>

#include "sim/core/sim_time.h"
#include "sim/redis/store/databases.h"
#include "sim/redis/store/key_listener.h"
#include "sim/redis/store/key_map.h"

namespace holdfast::sim::redis {

class Instance;

class Memory {
 public:
  explicit Memory(Instance& server) : server_(server) {}
  void reset();

  void set_limit(std::int64_t bytes);  // 0 means no limit.
  bool limited() const { return limit_ > 0; }
  std::int64_t limit() const { return limit_; }
  std::int64_t used();  // Returns the estimated used_memory in bytes.
  bool is_full() { return exhausted_ || is_over_limit(); }
  // Forces OOM errors. `holdfast serve` sets this when the real machine runs low on memory.
  void set_exhausted(bool exhausted) { exhausted_ = exhausted; }
  bool exhausted() const { return exhausted_; }
  // Evicts keys according to maxmemory-policy until usage fits or no key is eligible.
  void evict_if_needed();
  std::int64_t evicted() const { return evicted_; }  // The evicted_keys field of INFO.
  void reset_evicted() { evicted_ = 0; }

  void key_modified(const Entry& entry);
  void forget() { counted_ = false; }  // Forces a recount after a bulk change.

 private:
  bool is_over_limit() { return limited() && used() > limit_; }
  void count_all();
  const Entry* victim();

  Instance& server_;
  std::int64_t limit_ = 0;
  bool exhausted_ = false;
  bool counted_ = false;  // sizes_ and keys_ are up to date.
  KeyMap<std::int64_t> sizes_;
  std::int64_t keys_ = 0;
  std::int64_t evicted_ = 0;
};

// Returns the approximate size of a key and its value, in bytes.
std::int64_t size_of(const Entry& entry);
// Returns the time to load `all`. Redis took 3.7 s for one million keys of 200 bytes.
Duration loading_time(const Databases& all);

}  // namespace holdfast::sim::redis
