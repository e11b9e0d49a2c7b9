// Estimates memory usage and enforces maxmemory.
#pragma once

#include <cstdint>

#include "sim/redis/clients/sessions.h"
#include "sim/redis/server/configuration.h"
#include "sim/redis/store/dataset.h"

namespace holdfast::sim::redis {

class Memory {
 public:
  Memory(const Configuration& config, Dataset& data, const Sessions& sessions)
      : config_(config), data_(data), sessions_(sessions) {}
  void reset();

  void set_limit(std::int64_t bytes);  // 0 means no limit.
  bool limited() const { return limit_ > 0; }
  std::int64_t limit() const { return limit_; }
  std::int64_t used();  // Returns the estimated used_memory in bytes.
  bool is_full() { return exhausted_ || is_over_limit(); }
  // Forces OOM errors.
  void set_exhausted(bool exhausted) { exhausted_ = exhausted; }
  bool exhausted() const { return exhausted_; }
  // Returns the key that the caller must evict next according to maxmemory-policy, and counts it.
  // Returns null if the usage fits the limit or no key is eligible.
  const Entry* choose_victim();
  std::int64_t evicted() const { return evicted_; }  // The evicted_keys field of INFO.
  void reset_evicted() { evicted_ = 0; }

  void key_modified(const Entry& entry);
  void forget() { counted_ = false; }  // Forces a recount after a bulk change.

 private:
  bool is_over_limit() { return limited() && used() > limit_; }
  void count_all();

  const Configuration& config_;
  Dataset& data_;
  const Sessions& sessions_;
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
