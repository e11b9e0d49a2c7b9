// Monitor records the commands that a real server executes, in order, using MONITOR.
//
// Commands called by a script appear after the script's own line. MONITOR does not show replies,
// key expiry or administrative commands. The same connection subscribes to keyspace notifications,
// so that they arrive in order: each one precedes the line of the command that caused it.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <holdfast/time.h>

#include "scenarios/src/worlds/live/backends/redis/command_connection.h"
#include "scenarios/src/worlds/live/backends/redis/redis_process.h"

namespace holdfast::live {

struct KeyNotification {
  int database = 0;
  std::string key;
  std::string event;  // For example, "set", "hincrby" or "expired".
};

struct MonitorLine {
  Instant arrived{};          // Host time when the line was read. The command ran earlier.
  WallInstant server_time{};  // The server's wall clock, including any injected skew.
  int database = 0;
  std::string client;  // "127.0.0.1:5000", "unix:PATH", or "lua" for a command inside a script
  std::vector<std::string> arguments;
  std::vector<KeyNotification> notifications;  // Those received since the previous line.

  bool in_script() const noexcept { return client == "lua"; }
};

// Parses a line such as `1700000000.123456 [0 127.0.0.1:5000] "SET" "k" "v"`, given without the
// leading '+' and the CRLF. Returns nothing if the line is malformed.
std::optional<MonitorLine> parse_monitor_line(std::string_view line);

// Removes `prefix` from every argument that contains it. Returns false if no argument does.
bool strip_key_prefix(MonitorLine& line, std::string_view prefix);
bool strip_key_prefix(std::string& word, std::string_view prefix);

class Monitor {
 public:
  // Connects and waits for the server to confirm MONITOR, so every later command is recorded. Does
  // not reconnect after a restart. Throws EnvironmentFailure.
  explicit Monitor(const RedisProcess& server);
  // Monitors a shared server. Records only commands that use `key_prefix`, with the prefix removed.
  Monitor(const Endpoint& server, std::string key_prefix);

  // Waits until take() returns every command executed before this call, by sending ECHO and
  // waiting for it to appear. Returns false on timeout.
  bool catch_up(CommandConnection& server, Duration timeout);

  // Removes and returns the recorded commands, oldest first, without catch_up()'s markers.
  // Thread-safe.
  std::vector<MonitorLine> take();
  // Closes the connection and calls take(). Includes the last output of a server that was killed.
  std::vector<MonitorLine> stop();
  // Returns when the connection was closed, or nothing if it is still open.
  std::optional<Instant> ended() const;
  // Returns the first line that could not be parsed, or an empty string.
  std::string malformed() const;

 private:
  void read_all(const std::stop_token& stop);
  void store(const Reply& reply, Instant arrived);

  CommandConnection connection_;
  std::string key_prefix_;

  mutable std::mutex mutex_;  // Guards the fields of this paragraph.
  std::condition_variable changed_;
  bool subscribed_ = false;  // The server has replied to PSUBSCRIBE, possibly with an error.
  std::vector<MonitorLine> lines_;
  std::vector<KeyNotification> notifications_;  // For the next line.
  std::string last_marker_;
  std::optional<Instant> ended_;
  std::string malformed_;

  std::jthread reader_;  // Declared last, so that it ends first.
};

}  // namespace holdfast::live
