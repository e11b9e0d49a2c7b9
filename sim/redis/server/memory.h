// Memory: a plain estimate of what the data set takes, and maxmemory (FID-X14).
#pragma once

#include <cstdint>

#include "sim/core/sim_time.h"
#include "sim/redis/keys/databases.h"
#include "sim/redis/keys/key_listener.h"
#include "sim/redis/keys/key_map.h"

namespace holdfast::sim::redis {

class Instance;

class Memory {
 public:
  explicit Memory(Instance& server) : server_(server) {}
  void reset();

  void set_limit(std::int64_t bytes);  // 0: none
  bool limited() const { return limit_ > 0; }
  std::int64_t limit() const { return limit_; }
  std::int64_t used();  // bytes
  bool is_full() { return exhausted_ || is_over_limit(); }
  // The real machine has no more to give, whatever the limit is (holdfast serve).
  void set_exhausted(bool exhausted) { exhausted_ = exhausted; }
  bool exhausted() const { return exhausted_; }
  // As maxmemory-policy says, until there is room or nothing that may go is left (FID-X14).
  void evict_if_needed();
  std::int64_t evicted() const { return evicted_; }  // keys, since the start
  void reset_evicted() { evicted_ = 0; }             // CONFIG RESETSTAT

  void key_modified(const Entry& entry);
  void forget() { counted_ = false; }  // many keys changed: they are counted anew

 private:
  bool is_over_limit() { return limited() && used() > limit_; }
  void count_all();
  const Entry* victim();

  Instance& server_;
  std::int64_t limit_ = 0;
  bool exhausted_ = false;
  bool counted_ = false;  // sizes_ and keys_ are of now
  KeyMap<std::int64_t> sizes_;
  std::int64_t keys_ = 0;
  std::int64_t evicted_ = 0;
};

// Bytes that a key takes, about.
std::int64_t size_of(const Entry& entry);
// How long a server takes to load them: 3.7 s for a million keys of 200 bytes (FID-R16).
Duration loading_time(const Databases& all);

}  // namespace holdfast::sim::redis
