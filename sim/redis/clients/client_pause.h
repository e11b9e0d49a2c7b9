// Implements CLIENT PAUSE, which postpones commands until a deadline on the wall clock.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/redis/server/server_process.h"

namespace holdfast::sim::redis {

class Instance;

class ClientPause {
 public:
  enum class Kind : std::uint8_t { none, writes, all };

  ClientPause(Instance& server, ServerProcess& process) : server_(server), process_(process) {}
  void reset();

  Kind kind() const { return kind_; }
  // Starts a pause. Overlapping pauses combine into the stricter kind and the later deadline.
  void begin(Kind kind, std::int64_t for_ms);
  void end();
  void hold(SessionId session);  // Blocks the session until the pause ends.
  void forget(SessionId session);
  std::size_t held() const { return held_.size(); }

  void clock_changed() { arm(); }
  void check();  // Ends the pause if its deadline has passed.

 private:
  void arm();
  static void on_end(void* self, std::uint64_t generation);

  Instance& server_;
  ServerProcess& process_;
  Kind kind_ = Kind::none;
  Duration until_{};  // The deadline on the wall clock.
  EventId timer_;
  std::vector<SessionId> held_;  // In the order in which their commands arrived.
  std::uint64_t generation_ = 0;
};

}  // namespace holdfast::sim::redis
