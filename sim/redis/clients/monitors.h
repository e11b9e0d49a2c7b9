// Sends executed commands to the clients that have issued MONITOR.
#pragma once

#include <string_view>
#include <vector>

#include "sim/redis/clients/replies.h"
#include "sim/redis/commands/command.h"

namespace holdfast::sim::redis {

class Monitors {
 public:
  Monitors(const Dataset& data, Sessions& sessions, Replies& replies)
      : data_(data), sessions_(sessions), replies_(replies) {}
  void reset() { monitors_.clear(); }
  bool any() const { return !monitors_.empty(); }
  void add(SessionId session) { monitors_.push_back(session); }
  void forget(SessionId session) { std::erase(monitors_, session); }

  // A script is reported before the commands that it calls. Other commands are reported afterwards.
  void begins(const Execution& run);
  void ran(const Execution& run);
  // Reports a command from `source`, which is an address or "lua".
  void notify(int database, std::string_view source, const Command& command);

 private:
  void notify(const Execution& run);

  const Dataset& data_;
  Sessions& sessions_;
  Replies& replies_;
  std::vector<SessionId> monitors_;
};

}  // namespace holdfast::sim::redis
