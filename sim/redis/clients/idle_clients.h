// Disconnects clients that exceed `maxclients` or stay idle for longer than `timeout`.
#pragma once

#include <cstdint>

#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Instance;

class IdleClients {
 public:
  IdleClients(Instance& server, ServerProcess& process) : server_(server), process_(process) {}
  void reset();

  void opened(SessionId session);
  void schedule_check();  // Call this after the configuration or the wall clock changes.

 private:
  void close_idle();
  static void on_check(void* self, std::uint64_t generation);
  static void on_too_many(void* self, std::uint64_t session);

  Instance& server_;
  ServerProcess& process_;
  Timer timer_;
  std::uint64_t generation_ = 0;
};

}  // namespace holdfast::sim::redis
