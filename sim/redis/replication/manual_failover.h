// Implements FAILOVER. The master pauses writes until a replica catches up, then they swap roles.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Instance;

class ManualFailover {
 public:
  ManualFailover(Instance& server, ServerProcess& process) : server_(server), process_(process) {}
  void reset();

  bool on() const { return on_; }
  struct Plan {
    const RedisServer* target = nullptr;          // Null selects the first replica to catch up.
    std::optional<std::int64_t> timeout_ms = {};  // Wall clock time; unlimited if absent.
    bool force = false;  // On timeout, promote `target` even if it is behind.
  };
  void begin(const Plan& plan);
  void abort();

 private:
  void schedule_check();
  void check();
  RedisServer* ready() const;
  void swap_roles(RedisServer& to);

  Instance& server_;
  ServerProcess& process_;
  bool on_ = false;
  Plan plan_;
  std::int64_t end_ms_ = 0;
  Timer poll_{process_.kernel(), kFailoverPoll, [this] { check(); }};
};

}  // namespace holdfast::sim::redis
