// Graceful shutdown. If replicas lag, the server pauses writes and waits up to shutdown-timeout.
#pragma once

#include <cstdint>

#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Instance;

class Shutdown {
 public:
  enum class Saves : std::uint8_t { when_configured, yes, no };
  struct Plan {
    Saves saves = Saves::when_configured;
    bool now = false;    // Do not wait for replicas.
    bool force = false;  // Exit even if the save fails.
  };

  Shutdown(Instance& server, ServerProcess& process) : server_(server), process_(process) {}
  void reset();

  // Starts a shutdown for `session` (0 for SIGTERM). Returns false if a failed save prevents it.
  bool begin(SessionId session, const Plan& plan);
  bool abort();  // Returns false if no shutdown is in progress.
  void forget(SessionId session);

 private:
  bool replicas_caught_up() const;
  bool finish();
  void arm();
  void cancel_wait();
  void on_tick();

  Instance& server_;
  ServerProcess& process_;
  Plan plan_;
  bool pending_ = false;
  SessionId session_ = 0;
  Duration until_{};  // The deadline on the wall clock.
  Timer tick_{process_.kernel(), kShutdownTick, [this] { on_tick(); }};
};

}  // namespace holdfast::sim::redis
