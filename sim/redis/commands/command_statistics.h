// CommandStatistics: how often each command ran, was refused and failed, and which errors were
// answered, as INFO shows them. Only a server that is told to counts: a simulated run has no use
// for it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/rate.h"

namespace holdfast::sim::redis {

class CommandStatistics {
 public:
  struct Counts {
    std::int64_t calls = 0;
    std::int64_t refused = 0;  // before it ran
    std::int64_t failed = 0;
  };

  void reset(bool counts) {
    on_ = counts;
    forget();
  }
  void forget();  // CONFIG RESETSTAT
  bool on() const { return on_; }

  void ran(SimTime now, const CommandSpec& spec, const Reply& answer);
  void refused(const CommandSpec* spec, std::string_view error);  // null: there is no such command
  // The error that the next command answers is one that was counted when it came up: a script hands
  // on what a command that it called has answered.
  void counted_already() { is_counted_ = true; }

  // What clients have sent and taken, and connections beyond maxclients: only the host knows.
  struct Traffic {
    std::int64_t bytes = 0;
    Rate rate = {};
  };
  void received(SimTime now, std::int64_t bytes) { count_bytes(received_, now, bytes); }
  void sent(SimTime now, std::int64_t bytes) { count_bytes(sent_, now, bytes); }
  void rejected() { ++rejected_; }
  Traffic& received() { return received_; }
  Traffic& sent() { return sent_; }
  std::int64_t rejections() const { return rejected_; }
  Rate& run_rate() { return run_rate_; }

  const std::map<std::string_view, Counts>& commands() const { return commands_; }
  const std::map<std::string, std::int64_t, std::less<>>& errors() const { return errors_; }
  std::int64_t runs() const { return runs_; }
  std::int64_t all_errors() const { return all_errors_; }

 private:
  static void count_bytes(Traffic& traffic, SimTime now, std::int64_t bytes) {
    traffic.bytes += bytes;
    traffic.rate.add(now, bytes);
  }
  void count_error(std::string_view error);

  bool on_ = false;
  bool is_counted_ = false;
  std::map<std::string_view, Counts> commands_;              // by name
  std::map<std::string, std::int64_t, std::less<>> errors_;  // by code
  std::int64_t runs_ = 0;
  std::int64_t all_errors_ = 0;
  Rate run_rate_;
  Traffic received_;
  Traffic sent_;
  std::int64_t rejected_ = 0;
};

}  // namespace holdfast::sim::redis
