// The clients that are blocked in WAIT or WAITAOF.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "sim/redis/clients/wall_timeout.h"
#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Instance;

inline constexpr std::string_view kWaitaofWithoutAof =
    "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

class AckWaiters {
 public:
  AckWaiters(Instance& server, ServerProcess& process) : server_(server), process_(process) {}
  void reset();

  struct Condition {
    std::int64_t replicas = 0;  // The number of replicas that must acknowledge `offset`.
    std::int64_t offset = 0;
    bool fsynced = false;      // For WAITAOF: the replicas must also have fsynced `offset`.
    bool local_fsync = false;  // The local AOF must be fsynced up to `position`.
    std::int64_t position = 0;
    history::ActorId client = 0;
  };
  bool is_met(const Condition& condition);
  // Builds the reply from the current counts, and tells the observer whether they are enough.
  Reply conclude(const Condition& condition);
  // Blocks the session until `condition` is met or `timeout_ms` passes (wall clock; 0 is no limit).
  void add(SessionId session, const Condition& condition, std::int64_t timeout_ms);
  // Sends REPLCONF GETACK if a client has just blocked. Call it after recording the session's
  // offset, so that the client's next WAIT does not also wait for the GETACK.
  void request_acks();
  void forget(SessionId session);
  // Unblocks with `instead`, or as a timeout if it is nil. Returns false if not blocked here.
  bool end(SessionId session, const Reply& instead);
  void check();  // Unblocks the clients whose condition is met, oldest first.
  void add_overdue(Duration wall, std::vector<OverdueWait>& waits) const;
  void clock_changed();
  void on_aof_disabled();  // Fails the clients that wait for a local fsync.
  void take_all(std::vector<SessionId>& sessions);  // Forgets all sessions and appends their ids.

 private:
  struct Waiter {
    SessionId session = 0;
    Condition condition;
    std::optional<Duration> until;  // The deadline on the wall clock.
    EventId timeout;
  };
  void arm(Waiter& waiter);
  static void on_timeout(void* self, std::uint64_t generation);
  void arm_cron();
  void on_cron();

  Instance& server_;
  ServerProcess& process_;
  std::vector<Waiter> waiters_;
  bool needs_getack_ = false;
  // Armed while a client waits for a local fsync.
  Timer cron_{process_.kernel(), kWaitEnds, [this] { on_cron(); }};
};

}  // namespace holdfast::sim::redis
