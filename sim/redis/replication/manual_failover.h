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

  bool on() const { return state_ != State::none; }
  // Returns true if this server is already a replica, and its PSYNC will promote the target.
  bool swaps_roles() const { return state_ == State::swapping; }
  std::string_view state_name() const;  // For INFO.
  struct Plan {
    std::optional<NodeAddress> target = {};       // If absent, the first replica to catch up.
    std::optional<std::int64_t> timeout_ms = {};  // Wall clock time; unlimited if absent.
    bool force = false;  // On timeout, promote `target` even if it is behind.
  };
  void begin(const Plan& plan);
  void end();    // Resumes writes.
  void abort();  // Also makes this server a master again.

 private:
  enum class State : std::uint8_t { none, waiting, swapping };

  void schedule_check();
  void check();
  void swap_roles(NodeAddress to);

  Instance& server_;
  ServerProcess& process_;
  State state_ = State::none;
  Plan plan_;
  std::int64_t end_ms_ = 0;
  Timer poll_{process_.kernel(), kFailoverPoll, [this] { check(); }};
};

}  // namespace holdfast::sim::redis
