// Waiting: the clients that WAIT for replicas (FID-W1 to W6), or by WAITAOF for fsyncs (FID-W7).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "sim/core/kernel.h"
#include "sim/redis/clients/wall_timeout.h"
#include "sim/redis/server.h"
#include "sim/redis/server/timer.h"

namespace holdfast::sim::redis {

class Instance;

inline constexpr std::string_view kWaitaofWithoutAof =
    "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

class AckWaiters {
 public:
  explicit AckWaiters(Instance& server) : server_(server) {}
  void reset();

  // What a session waits for.
  struct Condition {
    std::int64_t replicas = 0;  // that have acknowledged ...
    std::int64_t offset = 0;    // ... this; with `fsynced`: that it is in their append-only files
    bool fsynced = false;
    bool local_fsync = false;   // and that ours is fsynced ...
    std::int64_t position = 0;  // ... up to here
  };
  bool is_met(const Condition& condition);
  Reply make_reply(const Condition& condition);  // as it is now
  // The session's reply comes when its aim is met, or when the wall clock has gained `timeout_ms`
  // (0: never), with the numbers there are then.
  void add(SessionId session, const Condition& condition, std::int64_t timeout_ms);
  // Asks replicas how far they are, if somebody has begun to wait for that. Only when his command
  // is over: the question is behind the offset that his next WAIT is about.
  void request_acks();
  void forget(SessionId session);
  // CLIENT UNBLOCK; nil: the answer is that of the timeout. False: it does not wait here.
  bool end(SessionId session, const Reply& instead);
  void check();  // a replica has told of more
  void add_overdue(Duration wall, std::vector<OverdueWait>& waits) const;
  void clock_changed();
  void on_aof_disabled();  // appendonly no: who waits for it gets an error
  void disconnect_all();   // the server becomes a replica (R13)

 private:
  struct Waiter {
    SessionId session = 0;
    Condition condition;
    Duration until{};  // reading of the wall clock (E3)
    bool timed = false;
    EventId timeout;
  };
  void arm(Waiter& waiter);
  static void on_timeout(void* self, std::uint64_t generation);
  void arm_cron();
  static void on_cron(void* self, std::uint64_t generation);

  Instance& server_;
  std::vector<Waiter> waiters_;
  bool needs_getack_ = false;
  Timer cron_;  // while somebody waits for our own file
  std::uint64_t generation_ = 0;
};

}  // namespace holdfast::sim::redis
