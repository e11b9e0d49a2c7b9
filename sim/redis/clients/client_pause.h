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
  void forget(SessionId session) { std::erase(held_, session); }
  std::size_t held() const { return held_.size(); }

  void clock_changed() { arm(); }
  void check();  // Ends the pause if its deadline has passed, unless the server is busy.

 private:
  void arm();

  Instance& server_;
  ServerProcess& process_;
  Kind kind_ = Kind::none;
  Duration until_{};  // The deadline on the wall clock.
  Timer timer_{process_.kernel(), kPauseEnds, [this] { check(); }};
  std::vector<SessionId> held_;  // In the order in which their commands arrived.
};

}  // namespace holdfast::sim::redis
