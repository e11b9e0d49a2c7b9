// Sends executed commands to the clients that have issued MONITOR.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/server.h"

namespace holdfast::sim::redis {

class Monitors {
 public:
  explicit Monitors(Instance& server) : server_(server) {}
  void reset() { sessions_.clear(); }
  bool any() const { return !sessions_.empty(); }
  void add(SessionId session) { sessions_.push_back(session); }
  void forget(SessionId session) { std::erase(sessions_, session); }

  // A script is reported before the commands that it calls. Other commands are reported afterwards.
  void begins(const Execution& run);
  void ran(const Execution& run);
  void replays(const CommandSpec* spec, const Command& command, int database);

 private:
  void notify(const Execution& run);
  void notify(int database, std::string_view source, const Command& command);

  Instance& server_;
  std::vector<SessionId> sessions_;
};

}  // namespace holdfast::sim::redis
