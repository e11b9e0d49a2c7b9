// Disconnects clients that exceed `maxclients` or stay idle for longer than `timeout`.
#pragma once

#include <cstdint>

#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Instance;

class IdleClients {
 public:
  IdleClients(Instance& server, ServerProcess& process) : server_(server), process_(process) {}
  void reset() { timer_.forget(); }

  void opened(SessionId session);
  void schedule_check();  // Call this after the configuration or the wall clock changes.

 private:
  void close_idle();
  void on_check();
  static void on_too_many(void* self, std::uint64_t session);

  Instance& server_;
  ServerProcess& process_;
  Timer timer_{process_.kernel(), kIdleClients, [this] { on_check(); }};
};

}  // namespace holdfast::sim::redis
